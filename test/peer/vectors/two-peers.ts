// What a contribution and a shared step cost two real peers. Their steps cost almost nothing, as the context is 8 and the
// batch 2. The machine must have nothing else to do.
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { cpus } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { mean, sum } from '../../../src/base/statistics.js'
import { type RunRecord, recordsOf } from '../../../src/protocol/records.js'
import { withFolder } from '../store/folders.js'

/** Of the whole machine, so that it includes the system's work on files. */
const processorMs = () => sum(cpus().map(({ times }) => times.user + times.nice + times.sys + times.irq))

/** @param checkout has been built */
export async function train(
  checkout: string,
  width: number,
  layers: number,
  settings: object,
  engine = 'auto',
) {
  const run = {
    model: {
      kind: 'llama',
      width,
      layers,
      heads: width / 64,
      keyHeads: width / 64,
      hidden: 2.75 * width,
      context: 8,
    },
    validation: { everyVersions: 1_000, batches: 1 },
    startPeers: 2,
    ...settings,
  }
  const peers = ['a', 'b'].map((name) => ({ name, cluster: 'lab' }))
  const [records, msAtVersion]: [RunRecord[], number[]] = [[], []]
  await withFolder(async (cwd) => {
    writeFileSync(
      join(cwd, 'two.json'),
      JSON.stringify({ name: 'two', run, clusters: [{ name: 'lab' }], peers }),
    )
    const command = [
      join(checkout, 'dist/bin/main.js'),
      'up',
      'two.json',
      '--out',
      'run',
      '--json',
      '--engine',
      engine,
    ]
    const { stdout } = spawn(process.execPath, command, { cwd, stdio: ['ignore', 'pipe', 'inherit'] })
    for await (const line of createInterface(stdout)) {
      const record: RunRecord = JSON.parse(line)
      if (record.type === 'applied') msAtVersion[record.version] = processorMs()
      records.push(record)
    }
  })
  return { records, msAtVersion, parameters: recordsOf(records, 'run-started')[0].parameters }
}

/**
 * In ns of processor time per parameter, for the worker and both replicas, once the run has settled. It includes one
 * step, and its share of the snapshots and checkpoints.
 */
export async function contributionNs(checkout: string, width: number, layers: number): Promise<number> {
  const [first, last] = [30, 54]
  const { msAtVersion, parameters } = await train(checkout, width, layers, {
    ...{ outer: { method: 'delayed-nesterov' }, localSteps: 1, dylu: false, stop: { versions: last } },
    ...{ inner: { batch: 2 }, compression: { codec: 'int2' } },
  })
  return (1e6 * (msAtVersion[last] - msAtVersion[first])) / (last - first) / parameters
}

/** In ns per parameter: the interquartile mean of the time of a step in the second half of a run, when both peers have caught up. */
export async function stepNs(
  checkout: string,
  width: number,
  layers: number,
  shareSteps: boolean,
  engine?: string,
): Promise<number> {
  const { records, parameters } = await train(
    checkout,
    width,
    layers,
    {
      ...{ recipe: 'auto', localSteps: 20, stop: { minutes: 0.25 + (width * layers) / 5_000 } },
      inner: { batch: 2, method: 'adamw', overlap: false, shareSteps },
    },
    engine,
  )
  const ofTeams = recordsOf(records, 'applied').flatMap((one) => (one.parts ? [one, ...one.parts] : []))
  const steps = recordsOf(records, 'step-loss').filter(
    ({ peer, assignment }) =>
      peer === 'a' && (!shareSteps || ofTeams.some((one) => one.assignment === assignment)),
  )
  const gaps = steps.flatMap(({ time, step }, i) =>
    step > 2 ? Date.parse(time) - Date.parse(steps[i - 1].time) : [],
  )
  assert.ok(gaps.length > 0, 'no round was shared')
  return (
    (1e6 *
      mean(
        gaps
          .slice(gaps.length / 2)
          .sort((a, b) => a - b)
          .slice(gaps.length / 8, -gaps.length / 8),
      )) /
    parameters
  )
}
