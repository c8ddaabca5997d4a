// The follower's side of log replication (Raft, section 5.3).
//
// A replica accepts entries that continue its log, replaces uncommitted entries that conflict with them, and commits as
// far as the leader has. Unlike in plain Raft, an entry names its payloads only by hash, and they travel separately. An
// entry is appended and acknowledged only once its payloads are durable here, and all later entries wait behind it. So
// a majority of the voters has the payloads of every committed entry, and any new leader can apply it.

import type { Hash, Index, PeerId } from '../../../base/ids.js'
import { type Entry, payloadsOf } from '../ledger/entries.js'
import { configurationOf, entriesFrom, entryAt, lastPoint, termAt, withEntries } from '../ledger/log.js'
import type { Append, Appended } from '../messages.js'
import type { PeerState, Replica } from '../state.js'
import { change, changeReplica, emit, type StepContext, send } from '../step-context.js'
import { donorsOf } from './donors.js'
import { abandonReplica, commitToReplica } from './replica.js'

/** The maximum number of entries that wait for one payload. The leader resends later entries once it has arrived. */
const maxWaiting = 1_000

/** Handles Raft's AppendEntries. Returns the entries that became committed on this peer. */
export function onAppend(ctx: StepContext, from: PeerId, append: Append): readonly Entry[] {
  const { replica } = ctx.state
  if (replica === null) return []
  const { prev, entries, commit } = append
  const { waiting } = replica
  const lastWaiting = waiting?.entries.at(-1)
  if (waiting !== null && lastWaiting?.index === prev.index && lastWaiting.term === prev.term) {
    holdBack(ctx, [...waiting.entries, ...entries])
    return commitUpTo(ctx, commit)
  }
  if (prev.index > replica.base.index && termAt(replica, prev.index) !== prev.term) {
    const index = Math.min(lastPoint(replica).index, prev.index - 1)
    send(ctx, from, acknowledgement(ctx, false, index))
    return []
  }
  if (!acceptEntries(ctx, from, prev.index, entries)) return []
  return commitUpTo(ctx, commit)
}

/** Accepts entries that continue the log from `prev`. Returns false if they contradict committed ones. */
function acceptEntries(ctx: StepContext, from: PeerId, prev: Index, entries: readonly Entry[]): boolean {
  const { replica } = ctx.state
  if (replica === null) return false
  const first = entries.findIndex(
    ({ index, term }) => index > replica.base.index && termAt(replica, index) !== term,
  )
  const newEntries = first < 0 ? [] : entries.slice(first)
  if (newEntries.length > 0 && newEntries[0].index <= replica.ledger.index) {
    abandonReplica(ctx, `entry ${newEntries[0].index} is committed here, and the leader has another`)
    return false
  }
  const known = (entries.at(-1)?.index ?? prev) - newEntries.length
  changeReplica(ctx, { matched: Math.max(matchedBefore(replica, newEntries[0]), known), waiting: null })
  persistEntries(ctx, from, newEntries, known)
  return true
}

/** The matched index that remains valid if the log is overwritten from the entry `first` on. */
const matchedBefore = ({ matched }: Replica, first: Entry | undefined): Index =>
  first === undefined ? matched : Math.min(matched, first.index - 1)

/**
 * Appends entries up to the first that lacks a payload, and acknowledges them once they are durable. The rest is held
 * back.
 *
 * @param known the index up to which the log matches the leader's without these entries
 */
function persistEntries(ctx: StepContext, from: PeerId, entries: readonly Entry[], known: Index): void {
  const { replica } = ctx.state
  if (replica === null) return
  const missing = entries.findIndex((entry) => missingPayload(replica, entry) !== undefined)
  const taken = missing < 0 ? entries : entries.slice(0, missing)
  const longer = withEntries(replica, taken)
  const matched = taken.at(-1)?.index ?? known
  const configuration = taken.length > 0 ? configurationOf(longer, replica.ledger) : replica.configuration
  change(ctx, { replica: { ...longer, configuration, matched: Math.max(replica.matched, matched) } })
  const thenSend = [{ to: from, message: acknowledgement(ctx, true, matched) }]
  // Even without new entries, the acknowledgement has to wait for earlier writes that may still be in progress.
  emit(ctx, { type: 'persist', hard: null, entries: taken, thenSend })
  if (missing >= 0) holdBack(ctx, entries.slice(missing))
}

/**
 * Keeps entries out of the log until the payload that the first of them lacks is durable, and requests that payload.
 */
function holdBack(ctx: StepContext, entries: readonly Entry[]): void {
  const { replica } = ctx.state
  const [first] = entries
  const payload = replica === null || first === undefined ? undefined : missingPayload(replica, first)
  if (replica === null || payload === undefined) return
  const isRequested = replica.waiting?.payload === payload
  changeReplica(ctx, { waiting: { entries: entries.slice(0, maxWaiting), payload } })
  const worker = first.kind === 'apply' ? first.worker : null
  if (isRequested) return
  // A contribution that is more than a round stale probably comes over a slow link. Waiting for it to arrive by gossip
  // would delay everyone's next round, so it is fetched from the donors at once.
  const isLate =
    first.kind === 'apply' && first.staleness > (replica.ledger.tuned?.tuning.bufferSize ?? Infinity)
  emit(ctx, {
    type: 'hold-payload',
    payload,
    donors: donorsOf(ctx, worker),
    ...(isLate && !sharesLinkWithLeader(ctx.state, first.worker) && { atOnce: true }),
  })
}

/** Whether the worker and the leader are in the same remote cluster, so that fetching from the leader is no faster. */
function sharesLinkWithLeader({ replica, leader, setup }: PeerState, worker: PeerId): boolean {
  if (!setup.run.outer.aggregate || leader === null) return false
  const [workerCluster, leaderCluster] = [worker, leader].map(
    (id) => replica?.ledger.members.get(id)?.cluster,
  )
  return workerCluster === leaderCluster && leaderCluster !== setup.self.cluster
}

/** The first payload named by an entry that this replica does not hold. */
const missingPayload = ({ payloads }: Replica, entry: Entry): Hash | undefined =>
  payloadsOf(entry).find((payload) => !payloads.includes(payload))

/** Records that a payload is durable, and accepts the entries that waited for it. */
export function onPayloadHeld(ctx: StepContext, payload: Hash): void {
  const { replica, leader } = ctx.state
  if (replica === null) return
  if (!replica.payloads.includes(payload)) changeReplica(ctx, { payloads: [...replica.payloads, payload] })
  const { waiting } = replica
  if (waiting?.payload !== payload) return
  changeReplica(ctx, { waiting: null })
  const before = waiting.entries[0].index - 1
  // The log extends beyond `before` if these entries replace entries of an earlier leader.
  if (leader !== null && lastPoint(replica).index >= before)
    acceptEntries(ctx, leader, before, waiting.entries)
}

/** Discards the entries that waited for a failed download. The leader sends them again after the next heartbeat. */
export function onPayloadFailed(ctx: StepContext, payload: Hash): void {
  if (ctx.state.replica?.waiting?.payload === payload) changeReplica(ctx, { waiting: null })
}

/**
 * Commits up to the leader's commit index, as far as the log is known to match. Returns the newly committed entries.
 */
export function commitUpTo(ctx: StepContext, commit: Index): readonly Entry[] {
  const { replica } = ctx.state
  if (replica === null) return []
  const end = Math.min(commit, replica.matched)
  const committed = entriesFrom(replica, replica.ledger.index + 1, end - replica.ledger.index)
  for (const entry of committed) {
    if (ctx.state.replica === null || entryAt(ctx.state.replica, entry.index) === undefined) break
    commitToReplica(ctx, entry)
  }
  return committed
}

function acknowledgement({ state }: StepContext, ok: boolean, index: Index): Appended {
  return { type: 'appended', epoch: state.generation, term: state.term, ok, index }
}
