// The leader's basic operations: it checks its lease, appends entries to its log, and sends entries to a single peer.

import type { PeerId } from '../../../../base/ids.js'
import { leaseMs } from '../../deadlines.js'
import { applyEntry } from '../../ledger/apply-entry.js'
import { quorumValue } from '../../ledger/configuration.js'
import { type Entry, type EntryBody, isVerdict, verdictsOf } from '../../ledger/entries.js'
import { type LedgerState, openAssignmentsOf } from '../../ledger/ledger.js'
import { configurationOf, lastPoint, withEntries } from '../../ledger/log.js'
import {
  change,
  changeLead,
  changeReplica,
  changeRounds,
  changeTimes,
  emit,
  type StepContext,
  send,
} from '../../step-context.js'

/**
 * Whether this leader may append to the ledger, because a majority answered its recent heartbeats. A leader
 * that was cut off or stalled may already have been replaced.
 */
export function holdsLease(ctx: Pick<StepContext, 'state' | 'at'>, forMs: number = leaseMs): boolean {
  const { lead, replica, setup } = ctx.state
  if (lead === null || replica === null) return false
  const answeredAt = quorumValue(replica.configuration, (voter) =>
    voter === setup.self.id ? ctx.at : (lead.progress[voter]?.answeredBeatAt ?? Number.NEGATIVE_INFINITY),
  )
  return ctx.at - answeredAt <= forMs
}

/** Whether this peer is the established leader of a run that is still in progress. */
export function mayPropose(ctx: StepContext): boolean {
  const { lead } = ctx.state
  return lead?.ready === true && lead.proposed.finished === null && holdsLease(ctx)
}

/**
 * Appends an entry to the leader's log and applies it to the proposed ledger. The entry takes effect once it is durable
 * on a majority of the voters. Checking the lease is up to the caller.
 */
export function propose(ctx: StepContext, body: EntryBody): void {
  const { lead, replica } = ctx.state
  if (lead === null || replica === null) return
  const entry: Entry = { ...withElapsedTime(ctx, body), index: lastPoint(replica).index + 1, term: lead.term }
  const proposed = applyEntry(lead.proposed, entry)
  changeLead(ctx, { proposed })
  if (isVerdict(entry)) {
    const settled = verdictsOf(entry).map(({ assignment }) => assignment)
    // A pull may still be running when its round is settled, but its result is no longer needed.
    changeRounds(ctx, { pulling: lead.rounds.pulling.filter((id) => !settled.includes(id)) })
    changeTimes(ctx, { assignedAt: lead.times.assignedAt.deleteAll(settled) })
  }
  const extended = withEntries(replica, [entry])
  const configuration =
    entry.kind === 'configure' ? configurationOf(extended, replica.ledger) : replica.configuration
  change(ctx, { replica: { ...extended, configuration } })
  changeReplica(ctx, { matched: entry.index })
  emit(ctx, { type: 'persist', hard: null, entries: [entry], thenSend: [] })
}

/**
 * Adds the elapsed time to `apply` and `finish` entries if there is a time limit, so that a resumed run keeps counting.
 */
function withElapsedTime({ state: { lead, setup, beganAt }, at }: StepContext, body: EntryBody): EntryBody {
  if (body.kind !== 'apply' && body.kind !== 'finish') return body
  const { minutes, until } = lead?.proposed.stop ?? setup.stop
  return (minutes ?? until) === undefined ? body : { ...body, elapsedMs: Math.ceil(at - beganAt) }
}

/** Expires a worker's rounds that are open in this ledger. A turn to merge stays open. */
export function expireRounds(ctx: StepContext, ledger: LedgerState, worker: PeerId, reason: string): void {
  for (const { id, merge } of openAssignmentsOf(ledger, worker))
    if (merge === undefined) propose(ctx, { kind: 'expire', assignment: id, worker, reason })
}

/** Sends a peer committed entries that concern it. */
export function sendEntries(ctx: StepContext, to: PeerId, entries: readonly Entry[]): void {
  const { lead, setup, generation } = ctx.state
  if (lead === null || to === setup.self.id) return
  send(ctx, to, { type: 'entries', epoch: generation, term: lead.term, entries })
}

export function nameOf({ state }: StepContext, peer: PeerId): string {
  const members = state.lead?.proposed.members ?? state.replica?.ledger.members
  return members?.get(peer)?.name ?? (peer === state.setup.self.id ? state.setup.self.name : peer)
}
