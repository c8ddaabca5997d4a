// Two real peers with the engine `torch`, against gloo alone and against a plain loop under DistributedDataParallel.
// The machine must have two cores with nothing else to do.
import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { mean, median, sum } from '../../../src/base/statistics.js'
import { torchCommand } from '../../../src/lab/bench/engine/commands.js'
import { parseSize } from '../../../src/lab/bench/engine/sizes.js'
import { recordsOf, roundsIn, timeOf } from '../../../src/protocol/records.js'
import { stepNs, train } from '../../peer/vectors/two-peers.js'
import { fileOf } from './python.js'
import './torch-python.js'

const [checkout, python] = [fileURLToPath(packageRoot), process.env.SKEIN_PYTHON!]
const turns = Number(process.env.SKEIN_TURNS ?? 3)
delete process.env.SKEIN_TORCH_PRECISION

/** The last line that rank 0 prints. */
async function onTwoRanks(args: readonly string[], input = '', env = {}): Promise<string> {
  const group = { WORLD_SIZE: '2', MASTER_ADDR: '127.0.0.1', MASTER_PORT: '29571', GLOO_SOCKET_IFNAME: 'lo' }
  const ranks = ['0', '1'].map((RANK) => {
    const ended = promisify(execFile)(python, args, {
      env: { ...process.env, ...group, ...env, RANK, OMP_NUM_THREADS: '1' },
    })
    ended.child.stdin!.end(input)
    return ended
  })
  return (await Promise.all(ranks))[0].stdout.trim().split('\n').at(-1)!
}

async function inTurns(unit: string, sides: Record<string, () => Promise<number>>): Promise<void> {
  const figures = Object.values(sides).map((): number[] => [])
  for (let turn = 0; turn < turns; turn++)
    for (const [i, measure] of Object.values(sides).entries()) figures[i].push(await measure())
  for (const [i, name] of Object.keys(sides).entries())
    console.log(
      `      ${name}: ${median(figures[i]).toPrecision(4)} ${unit} (${figures[i].map((one) => one.toPrecision(4))})`,
    )
}

describe('Two peers with the engine torch', function () {
  this.timeout(0)

  it('share a step of 26M parameters', () =>
    inTurns('ns per parameter', {
      'a shared step': () => stepNs(checkout, 1024, 2, true, 'torch'),
      'a step alone': () => stepNs(checkout, 1024, 2, false, 'torch'),
      "gloo's all-reduce": async () => Number(await onTwoRanks([fileOf('all_reduce.py'), '26000000'])),
    }))

  it('train a whole run', () => {
    const size = parseSize('llama-b')
    const { width, layers, heads, context } = size.model
    const tokens = size.batch * context
    return inTurns('tokens/s', {
      'skein, from its first round to its end': async () => {
        const model = { kind: 'llama', width, layers, heads, context, ...size.llama }
        const inner = { batch: size.batch, method: 'adamw' }
        const { records } = await train(
          checkout,
          0,
          0,
          { model, inner, recipe: 'auto', stop: { steps: 200 } },
          'torch',
        )
        const applied = new Map(recordsOf(records, 'applied').map((one) => [one.version, one]))
        const batches = sum(
          [...applied.values()].flatMap(roundsIn).map(({ steps, batchShare = 1 }) => steps * batchShare),
        )
        const [[first], [end]] = [recordsOf(records, 'assigned'), recordsOf(records, 'run-finished')]
        return (1000 * batches * tokens) / (timeOf(end) - timeOf(first))
      },
      'DDP, after its compilation': async () => {
        const withBytes = { ...size, model: { ...size.model, vocabulary: 256 } }
        const { arguments: args, environment } = torchCommand(python, withBytes, 1, 'cpu', null)
        const { ms } = JSON.parse(await onTwoRanks(args, '{"run": "steps", "count": 22}\n', environment))
        return (1000 * 2 * tokens) / mean(ms.slice(2))
      },
    })
  })
})
