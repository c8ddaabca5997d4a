// Runs features together in virtual time, with the toy task or with real gradients.
import assert from 'node:assert/strict'
import { quietNetwork } from '../../../src/lab/simulator/network.js'
import type { SimulatedReport } from '../../../src/lab/simulator/options.js'
import type { Device } from '../../../src/lab/simulator/peer.js'
import { RealTask } from '../../../src/lab/simulator/real-task.js'
import { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import type { SimulatedTask, SwarmFigures } from '../../../src/lab/simulator/task.js'
import type { FittedText } from '../../../src/peer/dataset/fitted-run.js'
import { declared } from '../../../src/peer/dataset/site-dataset.js'
import { examplesOf, type RunFigures } from '../../../src/peer/setup.js'
import type { Trainer } from '../../../src/protocol/ports/trainer.js'
import type { RunConfig } from '../../../src/protocol/swarmfile/run-schema.js'
import { nonsense, withCorruptUpdates } from '../../protocol/swarm/nonsense.js'
import type { Evidence } from './evidence.js'

interface Parts {
  readonly run: RunConfig
  readonly task: SimulatedTask
  readonly figures: SwarmFigures
  /** What the sites of a federated run declare. They all have the same dataset, so that one engine serves them. */
  readonly text: NonNullable<Device['siteData']>['text']
}

export async function simulate({ run, figures, text, ...parts }: Parts, evidence: Evidence): Promise<void> {
  const { has, reports } = evidence
  const task = withCorruptUpdates(parts.task, (id) => id === 'id-faulty', nonsense['its negative'])
  const usual = { cluster: 'north', secondsPerStep: 1 }
  const trains = { ...usual, ...(has('private') && { siteData: { text, task } }) }
  // Only a cluster without a replica needs the downlink.
  const isRemote = has('aggregate', 'sharedSteps') && has('downlink')
  const sharesSite = has('aggregate', 'sharedSteps') && has('private')
  const worker = { ...trains, role: 'worker', ...(isRemote && { cluster: 'east' }) } as const
  const devices: Device[] = [
    { ...trains, name: 'anser' },
    ...(has('holders') ? [{ ...usual, name: 'holder', role: 'holder' } as const] : []),
    { ...worker, name: 'worker', ...(sharesSite && { site: 'anser' }) },
    ...(isRemote || sharesSite ? [{ ...worker, name: 'zeta' }] : []),
    { ...trains, name: 'chen' },
    { ...trains, name: 'branta', cluster: 'south' },
    ...(has('probes') ? [{ ...trains, name: 'faulty' }] : []),
  ]
  // Transfers take long enough to train meanwhile.
  const network = { ...quietNetwork, latencyMs: 50, betweenMs: 50 }
  const options = {
    run,
    devices,
    task,
    figures,
    network,
    report: (one: SimulatedReport) => void reports.push(one),
  }
  const swarm = new SimulatedSwarm(options).startAll()
  if (has('apart')) {
    swarm.clock.after(8_000, () => swarm.cut('branta'))
    swarm.clock.after(42_000, () => swarm.mend('branta'))
  }
  await swarm.run()
  const ends = reports.filter((one) => one.type === 'run-finished')
  assert.ok(ends.length > 0 && ends.every(({ ok }) => ok), JSON.stringify(ends))
  assert.ok(
    ends.some(({ loss, lossBefore }) => loss !== null && loss < (lossBefore ?? 0)),
    JSON.stringify(ends),
  )
  // A probe may reject an honest contribution now and then, but nothing else may.
  const faulty = evidence.idOf('faulty')
  for (const { worker, reason } of evidence.entries('refuse'))
    if (worker !== faulty) assert.match(reason, /differs from the others/)
  for (const { who } of evidence.entries('revoke')) assert.equal(who, faulty)
}

export function simulateWith(
  trainer: Trainer,
  theta: Float32Array,
  { run, dataset }: FittedText,
  figures: RunFigures,
  evidence: Evidence,
): Promise<void> {
  Object.assign(evidence, { engine: trainer.info.reason, parameters: theta.length })
  const task = new RealTask(trainer, theta, run.validation.batches)
  const examples = examplesOf({ run, data: dataset.manifest }, figures)
  const text = declared({ run, dataset }, figures, new Uint8Array(1))
  return simulate({ run, task, figures: { ...figures, examples }, text }, evidence)
}

export const oneThread = { engine: 'onnx-cpu', device: null, threads: 1, slowdown: 1, microBatch: null }
