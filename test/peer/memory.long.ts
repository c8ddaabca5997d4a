// Compares the memory that a peer plans for with what all processes of its command really take.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { byteTokenizer } from '../../src/data/tokenizers/byte.js'
import { watchMemory } from '../../src/lab/bench/peak-memory.js'
import { writePretrained } from '../../src/peer/pretrained/pretrained.js'
import { isLarge } from '../../src/protocol/outer/memory.js'
import { type RunRecord, recordsOf } from '../../src/protocol/records.js'
import { modelSchema } from '../../src/protocol/swarmfile/model-schema.js'
import { architectureOf } from '../../src/training/model/kinds.js'
import { Workplace } from '../cli/processes.js'
import { withOwnCache } from '../support/own-cache.js'
import { wholeModel } from './pretrained/model-folder.js'

describe('The peak memory of a peer', () => {
  const place = new Workplace()
  withOwnCache()
  after(() => place.leave())
  let runs = 0

  before(async function () {
    if (process.platform !== 'linux') this.skip()
    const sizes = { width: 384, heads: 6, keyHeads: 2, headSize: 64, hidden: 1024, layers: 12, context: 512 }
    const model = modelSchema.parse({ kind: 'llama', preset: 'nano', ...sizes })
    const { vocabulary } = byteTokenizer
    const whole = wholeModel(model, vocabulary, architectureOf(model, { vocabulary }).initial(1))
    await writePretrained(join(place.folder, 'model'), whole, { tokenizer: byteTokenizer })
  })

  async function measured(...args: readonly string[]) {
    const short = ['localSteps=1', 'inner.batch=2', 'validation.batches=1', 'stop.versions=4']
    const { process: child, ended } = place.start(
      ...['up', ...args, '--from', 'model', '--corpus', place.text(), '--out', `run-${runs++}`],
      ...['--engine', 'onnx-cpu', '--threads', '1', '--json'],
      ...short.flatMap((setting) => ['--set', `run.${setting}`]),
    )
    const watch = watchMemory(child.pid!)
    const { code, stdout, stderr } = await ended
    const peak = watch()!
    assert.equal(code, 0, stderr)
    const lines = stdout.trim().split('\n')
    const records: RunRecord[] = lines.map((line) => JSON.parse(line))
    const plan = recordsOf(records, 'engine')[0].memory ?? assert.fail('there is no plan')
    const figures = `${Math.round(peak / 1e6)} MB, ${Math.round(plan.total / 1e6)} planned`
    console.log(`      ${figures}`)
    assert.ok(Math.abs(plan.total - peak) <= 0.15 * peak, figures)
    return { plan, peak, parameters: recordsOf(records, 'run-started')[0].parameters }
  }

  it('is within 15 % of its plan with all weights', async () => {
    assert.ok(isLarge((await measured('solo')).parameters))
  })

  it('is within 15 % of its plan with adapters, and keeps below a limit', async () => {
    const adapters = ['finetune', '--set', 'run.adapter.rank=64']
    const { plan, parameters } = await measured(...adapters)
    assert.ok(isLarge(parameters))
    const most = plan.total - plan.activations / 4
    const limited = await measured(...adapters, '--max-memory', String(most / 1e9))
    assert.ok(limited.plan.recomputes && limited.peak < most, `${limited.peak} bytes`)
  })
})
