// A member admitted by a leader, and that leader's messages to it.

import { assignmentId } from '../../../src/base/ids.js'
import type { Assignment, Entry } from '../../../src/protocol/core/ledger/entries.js'
import type { Heartbeat, Welcome } from '../../../src/protocol/core/messages.js'
import {
  Driven,
  digestOf,
  founder,
  ledgerOf,
  manifestOf,
  other,
  payloadOf,
  setupOf,
  third,
} from './driven.js'

/** The ledger of the run that the member joins. The founder leads term 1, and is the only voter of three replicas. */
export const ledger = ledgerOf([founder, third, other], [founder])
export const start = ledger.index

export const round: Assignment = {
  id: assignmentId(start + 1),
  worker: other,
  after: null,
  base: 0,
  baseDigest: digestOf(0),
  shard: 0,
  position: 0,
  steps: 10,
  deadlineMs: 60_000,
}
export const assign = (assignment: Assignment, index: number): Entry => ({
  kind: 'assign',
  assignment,
  speed: null,
  fastest: null,
  window: 1,
  index,
  term: 1,
})
export const apply = (index: number, assignment = assignmentId(index), version = 1): Entry => ({
  kind: 'apply',
  codec: 'fp32',
  assignment,
  worker: founder,
  payload: payloadOf(assignment),
  version,
  staleness: 0,
  weight: 1,
  steps: 10,
  speed: 10,
  loss: 1,
  index,
  term: 1,
})

/** The recovery generation and the term that this leader's messages carry. */
export const fenced = { epoch: 0, term: 1 }
/** The message that lets a member exit after the summary of the run. */
export const dismiss = { type: 'dismiss', ...fenced } as const
export const welcome = (changes: Partial<Welcome> = {}): Welcome => ({
  type: 'welcome',
  ...fenced,
  replica: false,
  replicas: [founder, third].map((peer) => ({ peer, addresses: [] })),
  replicasAt: start,
  revoked: [],
  snapshot: null,
  ...changes,
})
export const asReplica = { replica: true, snapshot: { version: 0, stateDigest: digestOf(0) } }
export const heartbeat = (changes: Partial<Heartbeat> = {}): Heartbeat => ({
  type: 'heartbeat',
  ...fenced,
  index: 0,
  version: 0,
  beat: 0,
  elapsedMs: 0,
  replicasAt: start,
  ...changes,
})
export const installed = {
  type: 'snapshot-installed',
  ledger,
  digest: digestOf(0),
  stateDigest: digestOf(0),
} as const

/** A member admitted by the founder: a replica that has its snapshot, or a plain worker. */
export function member(replica: boolean): Driven {
  const driven = new Driven(setupOf(other)).start(founder, third)
  driven.from(founder, welcome(replica ? asReplica : {}))
  if (replica) driven.event(installed)
  return driven.clear()
}

/** Delivers committed entries in the message that workers get. */
export const entries = (driven: Driven, ...list: Entry[]) =>
  driven.from(founder, { type: 'entries', ...fenced, entries: list })

/** Appends entries to a replica's log, and commits them with a heartbeat. */
export function append(driven: Driven, list: readonly Entry[], term = 1): Driven {
  const [{ index }] = list
  const prev = { index: index - 1, term: 1 }
  const commit = index + list.length - 1
  driven.from(founder, { type: 'append', epoch: 0, term, prev, entries: list, commit: 0 })
  return driven.from(founder, heartbeat({ term, index: commit }))
}

/** Delivers the founder's contribution to a round as if by gossip, before any entry names it. */
export const gossiped = (driven: Driven, id: Assignment['id']): Driven =>
  driven.event({ type: 'contribution', from: founder, manifest: manifestOf({ ...round, id }), problem: null })
