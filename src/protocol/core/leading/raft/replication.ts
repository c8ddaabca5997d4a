// Replicates the leader's log, and decides what is committed (Raft, sections 5.3 and 5.4.2).
//
// An entry is committed once it and the payloads that it names are durable on a majority of the voters. The leader
// sends entries without waiting for answers, and advances a follower's `next` as it sends. If the follower rejects
// them, or its pulse shows that some were lost, `next` moves back, but stays above `match`. A follower that needs
// entries from before the start of the log is offered a snapshot with the next heartbeat.

import type { Index, PeerId, Term } from '../../../../base/ids.js'
import { heartbeatMs, unresponsiveMs } from '../../deadlines.js'
import type { LeaderState, ReplicaProgress } from '../../leader-state.js'
import { allVoters, isVoter, quorumValue } from '../../ledger/configuration.js'
import { payloadsOf } from '../../ledger/entries.js'
import { presentReplicas } from '../../ledger/ledger.js'
import { entriesFrom, lastPoint, termAt } from '../../ledger/log.js'
import { receiverOf } from '../../ledger/receivers.js'
import type { Appended, Pulse } from '../../messages.js'
import { changeLead, type StepContext, send } from '../../step-context.js'
import { transferDeadlineMs } from '../scheduling/waiting.js'

/** Entries per message: 100 of them stay well below the 64 KiB limit of a control message. */
export const entriesPerMessage = 100
/** The maximum number of messages that one call of `sendMissing` sends to a replica that is far behind. */
const maxMessagesAtOnce = 10

/** Everyone who follows the ledger besides the leader: all voters, present or not, and all present replicas. */
export function followers(ctx: StepContext): readonly PeerId[] {
  const { lead, replica, setup } = ctx.state
  if (lead === null || replica === null) return []
  const all = allVoters(replica.configuration).filter((id) => id !== setup.self.id)
  for (const { id } of presentReplicas(lead.proposed))
    if (id !== setup.self.id && !all.includes(id)) all.push(id)
  return all
}

export function progressOf(ctx: StepContext, peer: PeerId): ReplicaProgress {
  return ctx.state.lead?.progress[peer] ?? initialProgress(ctx)
}

const lastIndex = ({ state: { replica } }: StepContext): Index =>
  replica === null ? 0 : lastPoint(replica).index

/**
 * Initial progress of a replica that this leader has not heard from. It is assumed to have everything until
 * it says otherwise.
 */
export function initialProgress(ctx: StepContext): ReplicaProgress {
  const unheard = {
    sentAt: -1,
    answeredBeatAt: Number.NEGATIVE_INFINITY,
    steadySince: ctx.at,
    versionsBehind: null,
  }
  return { next: lastIndex(ctx) + 1, match: 0, ...unheard, catchingUp: null }
}

export function changeProgress(ctx: StepContext, peer: PeerId, changes: Partial<ReplicaProgress>): void {
  const { lead } = ctx.state
  if (lead === null) return
  const progress = { ...lead.progress }
  progress[peer] = Object.assign({}, progressOf(ctx, peer), changes)
  changeLead(ctx, { progress })
}

/**
 * Sends a replica the entries it lacks. Entries count as received until an answer says otherwise.
 *
 * @param evenIfNone also send a message without entries, to say how far the ledger is committed
 */
export function sendMissing(ctx: StepContext, peer: PeerId, evenIfNone: boolean): void {
  const { lead, replica, generation } = ctx.state
  if (lead === null || replica === null || !ctx.state.connected.includes(peer)) return
  const { next, awaited } = progressOf(ctx, peer)
  const last = (firstWithheldIndex(ctx, peer) ?? lastPoint(replica).index + 1) - 1
  if (next <= replica.base.index || (next > last && !evenIfNone)) return
  let from = next
  for (let message = 0; message < maxMessagesAtOnce; message++) {
    const entries = entriesFrom(replica, from, entriesPerMessage).filter(({ index }) => index <= last)
    const prev = { index: from - 1, term: termAt(replica, from - 1) ?? 0 }
    const commit = replica.ledger.index
    send(ctx, peer, { type: 'append', epoch: generation, term: lead.term, prev, entries, commit })
    from += entries.length
    if (from > last) break
  }
  changeProgress(ctx, peer, {
    next: from,
    ...(from > next && { sentAt: ctx.at, awaited: awaited ?? { index: from - 1, since: ctx.at } }),
  })
}

/**
 * The index of the first entry to withhold from a replica, because its payload has not reached the receiver of the
 * replica's cluster yet. Otherwise the replica would fetch a second copy over the slow link. Nothing is withheld if the
 * receiver is silent, needs a snapshot, or takes longer to store an entry than the replica's own transfers may take.
 */
function firstWithheldIndex(ctx: StepContext, peer: PeerId): Index | undefined {
  const { lead, replica, setup, connected } = ctx.state
  if (lead === null || replica === null || !setup.run.outer.aggregate) return undefined
  if (progressOf(ctx, peer).next > lastIndex(ctx)) return undefined
  const member = lead.proposed.members.get(peer)
  const receiver = member && receiverOf(lead.proposed, member)
  if (receiver === undefined || receiver === peer || !connected.includes(receiver)) return undefined
  const { match, answeredBeatAt, versionsBehind, awaited } = progressOf(ctx, receiver)
  if (ctx.at - answeredBeatAt >= unresponsiveMs || versionsBehind === null || match < replica.base.index)
    return undefined
  if (awaited !== undefined && ctx.at - awaited.since > transferDeadlineMs(lead, setup, peer))
    return undefined
  const unsent = entriesFrom(replica, Math.max(match + 1, progressOf(ctx, peer).next))
  return unsent.find((entry) => payloadsOf(entry).length > 0)?.index
}

/**
 * Handles a replica's answer to `append`, which acknowledges entries as durable or says where to resume. Returns
 * whether `match` has advanced, so that more entries may be committed.
 */
export function onAppended(ctx: StepContext, from: PeerId, { ok, index }: Appended): boolean {
  // A plain worker's claim is not recorded, because it would still count after the worker's promotion.
  if (!followers(ctx).includes(from)) return false
  const { match, next, awaited } = progressOf(ctx, from)
  if (!ok) {
    rewind(ctx, from, Math.max(match, Math.min(index, lastIndex(ctx))) + 1)
    return false
  }
  changeProgress(ctx, from, { catchingUp: null })
  if (awaited !== undefined && index >= awaited.index)
    changeProgress(ctx, from, { awaited: index < next - 1 ? { index: next - 1, since: ctx.at } : undefined })
  if (index <= match) return false
  changeProgress(ctx, from, { match: index, next: Math.max(next, index + 1) })
  return true
}

/**
 * Moves `next` back after a rejection, unless those entries are already on their way again. A replica rejects every
 * message in transit after a gap, and resending the backlog for each would fill a slow link and hold up the heartbeats.
 */
function rewind(ctx: StepContext, peer: PeerId, to: Index): void {
  const { next, rewound, answeredBeatAt } = progressOf(ctx, peer)
  const isResent = rewound !== undefined && answeredBeatAt <= rewound.at && rewound.to <= to && to < next
  if (!isResent) changeProgress(ctx, peer, { next: to, rewound: { to, at: ctx.at } })
}

/** Resends what a replica's pulse shows to be lost. Anything sent before a heartbeat arrives before it. */
export function resendLost(ctx: StepContext, from: PeerId, { beat, index, held }: Pulse): void {
  const { replica } = ctx.state
  const { next, sentAt, match } = progressOf(ctx, from)
  if (replica === null || sentAt >= beat) return
  const last = Math.max(match, index)
  // A new replica discards entries until it has its snapshot, and then says where its log ends.
  if (held === null && last >= replica.base.index && !isVoter(replica.configuration, from)) return
  if (last + 1 < next) return changeProgress(ctx, from, { next: last + 1 })
  // The replica has all entries. But its acknowledgement may have been lost, or it has restarted and no longer knows
  // that they match the leader's, so that it cannot commit them. An empty `append` settles both.
  if (Math.min(match, index) + 1 < next) sendMissing(ctx, from, true)
}

/** Records that a replica has answered a heartbeat. The lease counts from when that heartbeat was sent. */
export function notePulse(ctx: StepContext, from: PeerId, { beat, held }: Pulse): void {
  const { lead } = ctx.state
  const known = progressOf(ctx, from)
  // An answer to a heartbeat that was not sent yet cannot be genuine.
  if (lead === null || beat > ctx.at || beat <= known.answeredBeatAt) return
  const hasMissedBeats = beat - known.answeredBeatAt > 3 * heartbeatMs
  changeProgress(ctx, from, {
    answeredBeatAt: beat,
    roundTripMs: Math.min(known.roundTripMs ?? Infinity, ctx.at - beat),
    latestTripMs: ctx.at - beat,
    versionsBehind: held === null ? null : lead.proposed.version - held.version,
    ...(hasMissedBeats && { steadySince: ctx.at }),
  })
}

/** The highest index that can be committed. Entries of earlier terms are only committed with one of this term. */
export function committableIndex(ctx: StepContext): Index {
  const { lead, replica, setup } = ctx.state
  if (lead === null || replica === null) return 0
  const reached = quorumValue(replica.configuration, (voter) => durableIndex(lead, voter, setup.self.id))
  return termAt(replica, reached) === lead.term ? reached : replica.ledger.index
}

function durableIndex(lead: LeaderState, voter: PeerId, self: PeerId): Index {
  return voter === self ? lead.durable : (lead.progress[voter]?.match ?? 0)
}

/** Records that the leader's log is durable up to this entry, unless another entry has replaced it meanwhile. */
export function noteDurable(ctx: StepContext, index: Index, term: Term): void {
  const { lead, replica } = ctx.state
  if (lead === null || replica === null || termAt(replica, index) !== term) return
  if (index > lead.durable) changeLead(ctx, { durable: index })
}
