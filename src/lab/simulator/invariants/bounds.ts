// Invariant: the state that a peer keeps in the core is bounded, whatever happens around it.

import type { LeaderState } from '../../../protocol/core/leader-state.js'
import { payloadsOf } from '../../../protocol/core/ledger/entries.js'
import type { PeerState, Replica } from '../../../protocol/core/state.js'
import { violated } from './invariant-violation.js'

/** Maximum length of a queue. */
const queueBound = 1_000
/** Allowed excess of records per peer or assignment, because they are cleaned up only once per heartbeat. */
const slack = 1_000
/** Allowed number of payloads that no entry refers to yet, or any longer. */
const spare = 16

export function checkPeerBounds(name: string, { connected, announced }: PeerState): void {
  if (connected.length > queueBound) violated(`${name} keeps ${connected.length} connections`)
  if (announced.length > queueBound) violated(`${name} keeps ${announced.length} digests`)
}

export function checkReplicaBounds(name: string, replica: Replica, before: Replica | null): void {
  const { queue, arrived, log, payloads } = replica
  if (queue.length > queueBound) violated(`${name} queues ${queue.length} outer steps`)
  if (arrived !== before?.arrived && arrived.size > queueBound + 1)
    violated(`${name} keeps too many contributions`)
  const [held, named] = [payloads.length, log.length + queue.length + arrived.size]
  if (held > named + spare) violated(`${name} keeps ${held} payloads, but at most ${named} are referred to`)
  if (payloads === before?.payloads || held <= spare) return
  const orphans = orphansOf(replica)
  if (orphans > spare) violated(`${name} keeps ${orphans} payloads that nothing refers to`)
}

/** Does not use the core's own function, which could be wrong. */
function orphansOf({ queue, arrived, log, waiting, payloads }: Replica): number {
  const orphans = new Set(payloads)
  for (const entry of [...log, ...queue.map((step) => step.entry), ...(waiting?.entries ?? [])])
    for (const payload of payloadsOf(entry)) orphans.delete(payload)
  for (const { manifest } of arrived.values()) orphans.delete(manifest.payload)
  return orphans.size
}

export function checkLeadBounds(name: string, lead: LeaderState): void {
  const peers = lead.proposed.members.size
  const bounds: [string, number, number][] = [
    ['idle workers', lead.rounds.idle.length, peers],
    ['pulls', lead.rounds.pulling.length, peers + lead.proposed.open.size],
    ['overheads', lead.times.overheads.length, queueBound],
    ['workers with overheads', lead.times.overheadsByWorker.size, peers + slack],
    ['times of contact', lead.heardAt.size, peers + slack],
    ['assignment times', lead.times.assignedAt.size, lead.proposed.open.size + slack],
    ['resting workers', Object.keys(lead.rounds.backoffUntil).length, peers],
    ['farewells', lead.ending.finalStats.size, peers],
  ]
  for (const [what, count, bound] of bounds)
    if (count > bound) violated(`${name} keeps ${count} ${what}, more than ${bound}`)
}
