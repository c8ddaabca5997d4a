// Completes the records of runs that are only partly known: a run in progress has no final reports yet, and a machine
// that joined a run only has records of its own rounds.

import { sum } from '../../base/statistics.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import { batchesIn, recordsOf, timeOf, trainingLossOf } from '../../protocol/records.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { tokensAfter } from '../../protocol/swarmfile/schedule.js'
import { isUnvalidated } from '../../views/state/held-out.js'
import { type End, firstOf } from '../experiments/measures.js'
import { maximum } from '../experiments/statistics.js'
import { topologyOf } from './topology.js'

export interface CompletedRecords {
  /** All records, plus those that a complete run would also have, if they can be derived. */
  readonly records: readonly EventRecord[]
  /** The progress of the run; absent if it has finished. */
  readonly end?: End
  /** The local peers, if the leader was on another machine and the records are only their own. */
  readonly alone: readonly string[]
}

/** Null if the run has no results yet. */
export function completeRecords(written: readonly EventRecord[]): CompletedRecords | null {
  const records = holdsNothingOut(written) ? [...written, ...trainingLosses(written)] : written
  const ended = recordsOf(records, 'run-finished')
  const applied = recordsOf(records, 'applied')
  // A finished run may have been resumed with another stop rule.
  const last = maximum(ended.map(({ versions }) => versions))
  if (ended.length > 0 && applied.every(({ version }) => version <= last)) return { records, alone: [] }
  const own = applied.length > 0 ? [] : ownRounds(records)
  if (applied.length + own.length === 0) return null
  const all = [...records, ...own, ...accountsSoFar(records)]
  return { records: all, end: endSoFar(all), alone: [...new Set(own.map(({ peer }) => peer))] }
}

export const holdsNothingOut = (records: readonly EventRecord[]): boolean =>
  recordsOf(records, 'run-started').some(({ config }) => isUnvalidated(config as RunConfig))

/** They stand in for validations. A merge has none, so it keeps the previous one. */
function trainingLosses(records: readonly EventRecord[]): readonly EventRecord[] {
  let loss = 0
  return recordsOf(records, 'applied').map((record) => {
    const { time, peer, version } = record
    loss = trainingLossOf(record) || loss
    return { time, peer, type: 'validated', version, loss, perplexity: Math.exp(loss) }
  })
}

/**
 * Rounds in the form that a leader would report them, but without shards and staleness, which only the leader knows.
 */
function ownRounds(records: readonly EventRecord[]): readonly EventRecord[] {
  const steps = recordsOf(records, 'step-loss').toReversed()
  const firstSteps = new Map(steps.map((record) => [record.assignment, record]))
  // A round that ends at a time may take more or fewer steps than it was assigned.
  const taken = new Map(steps.toReversed().map(({ assignment, step }) => [assignment, step]))
  return recordsOf(records, 'contributed').flatMap((sent, at): EventRecord[] => {
    const first = firstSteps.get(sent.assignment)
    if (first === undefined) return []
    const { time, peer, assignment, loss } = sent
    const round = { peer, assignment, worker: peer, steps: taken.get(assignment) ?? first.steps }
    const version = at + 1
    const unknown = { shard: 0, position: 0, speed: null, maxSpeed: null, learningRate: 0, window: 0 }
    const began = new Date(timeOf(first) - first.ms).toISOString()
    return [
      { ...round, ...unknown, time: began, type: 'assigned', version: first.version },
      { ...round, time, type: 'applied', version, term: 0, index: 0, staleness: 0, loss, speed: 0 },
      { time, peer, type: 'validated', version, loss, perplexity: Math.exp(loss) },
    ]
  })
}

/** Final reports for peers that are still running, from their latest status. */
function accountsSoFar(records: readonly EventRecord[]): readonly EventRecord[] {
  const latest = new Map(recordsOf(records, 'status').map((record) => [record.peer, record]))
  for (const { peer, time } of recordsOf(records, 'peer-finished'))
    if (time >= (latest.get(peer)?.time ?? '')) latest.delete(peer)
  const steps = recordsOf(records, 'step-loss')
  const accounts = recordsOf(records, 'peer-finished')
  return [...latest.values()].map(({ time, peer, bytesSent, bytesReceived }) => ({
    time,
    peer,
    type: 'peer-finished',
    steps:
      steps.filter((step) => step.peer === peer).length -
      sum(accounts.map((one) => (one.peer === peer ? one.steps : 0))),
    utilisation: 0,
    emulated: 0,
    eventLoopP99Ms: 0,
    bytesSent,
    bytesReceived,
    interClusterBytes: 0,
  }))
}

function endSoFar(records: readonly EventRecord[]): End {
  const versions = (type: 'applied' | 'validated') =>
    maximum([0, ...recordsOf(records, type).map(({ version }) => version)])
  const steps = sum(firstOf(recordsOf(records, 'applied'), ({ version }) => version).map(batchesIn))
  return {
    ok: true,
    versions: versions('applied'),
    judged: versions('validated'),
    steps,
    tokens: Math.round(tokensAfter(steps, recordsOf(records, 'run-started').at(-1) ?? { tokensPerStep: 0 })),
    interClusterBytes: sum(topologyOf(records).clusters.map(({ bytes }) => bytes)),
  }
}
