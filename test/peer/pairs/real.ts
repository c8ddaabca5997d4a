// Runs features together with real peers, until all of them have acted.

import { copyOf } from '../../../src/base/vectors.js'
import { allStop, type PeerOptions } from '../../../src/peer/options/peer-options.js'
import type { RecordOf } from '../../../src/protocol/records.js'
import type { SwarmFile } from '../../../src/protocol/swarmfile/schema.js'
import { type OpenTrainer, openTrainer } from '../../../src/training/engine/threads/thread-trainer.js'
import { endless, type Nest, type RunningPeer, ticketOf } from '../peers.js'
import type { Evidence } from './evidence.js'

/** A feature that has not acted after so many of the worker's rounds fails its test. */
const mostRounds = 150

const openFaulty: OpenTrainer = async (...asked) => {
  const trainer = await openTrainer(...asked)
  const train = trainer.train.bind(trainer)
  trainer.train = async (...round) => {
    const result = await train(...round)
    return { ...result, gradient: (await copyOf(result.gradient)).map((value) => -value) }
  }
  return trainer
}

/** @param startWorker resolves to the worker's records, which go on growing */
export async function runReal(
  file: SwarmFile,
  evidence: Evidence,
  nest: Nest,
  optionsOf: (name: string) => Partial<PeerOptions>,
  startWorker: (founder: RunningPeer) => Promise<Pick<RunningPeer, 'records'>>,
): Promise<void> {
  const { has } = evidence
  const others = [
    ...(has('apart', 'aggregate') ? ['branta'] : []),
    // A tab joins no team, so the founder needs another mate.
    ...(has('aggregate') && has('tabs') ? ['chen'] : []),
    ...(has('probes') ? ['faulty'] : []),
  ]
  // With two replicas, the founder is the only voter.
  const run = { ...file.run, stop: endless.stop, replicas: 2, startPeers: 2 + others.length }
  const founding = { name: 'anser', founder: true, swarm: { ...file, run }, ...optionsOf('anser') }
  let founder = nest.start(founding)
  const ticket = await ticketOf(founder)
  const peers = [founder]
  if (has('holders')) {
    peers.push(nest.start({ name: 'holder', role: 'holder', corpus: null, engine: 'auto', ...ticket }))
    await peers[1].next('digest')
  }
  const joined = others.map((name) => {
    const options = { name, cluster: name === 'branta' ? 'south' : 'north', ...ticket, ...optionsOf(name) }
    return nest.start(options, undefined, name === 'faulty' ? openFaulty : openTrainer)
  })
  const worker = await startWorker(founder)
  const isWorkers = (record: RecordOf<'applied'>) =>
    [record, ...(record.parts ?? [])].some((one) => one.worker === 'worker')
  if (has('apart')) {
    await founder.next('applied', isWorkers)
    await founder.stop(allStop)
    await joined[0].next('apart', ({ rounds }) => rounds >= 5)
    founder = nest.start({ ...founding, resume: true })
    peers.push(founder)
  }
  evidence.parameters = (await founder.next('run-started')).parameters
  const seen = new Set(founder.records)
  for (let round = 0; round < mostRounds; round++) {
    seen.add(await founder.next('applied', (record) => isWorkers(record) && !seen.has(record)))
    evidence.reports = [...peers, ...joined, worker].flatMap(({ records }) => records)
    for (const record of worker.records) {
      if (record.type === 'engine') evidence.engine = `${record.engine} ${record.reason}`
      if (record.type === 'replay') evidence.hasReplayed = record.conversations > 0
    }
    // What is off gets the time in which it would have acted.
    if ((round >= 12 || !evidence.ids.some(evidence.isOff)) && evidence.lacking().length === 0) return
  }
}
