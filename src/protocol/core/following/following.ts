// A replica follows the leader's log: it accepts entries that continue its own log, once their payloads are
// durable, and commits as far as the leader says (Raft, section 5.3).

import type { Hash, Index, PeerId } from '../../../base/ids.js'
import { type Entry, payloadsOf } from '../ledger/entries.js'
import { configurationOf, entriesFrom, entryAt, lastPoint, termAt, withEntries } from '../ledger/log.js'
import type { Append, Appended } from '../messages.js'
import type { PeerState, Replica } from '../state.js'
import { change, changeReplica, emit, type StepContext, send } from '../step-context.js'
import { donorsOf } from './donors.js'
import { abandonReplica, commitToReplica } from './replica.js'

/** Most entries that may wait for one payload. Later ones are sent again once it has arrived. */
const maxWaiting = 1_000

/** Handles entries from the leader. Returns those that became committed on this peer. */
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
  const news = first < 0 ? [] : entries.slice(first)
  if (news.length > 0 && news[0].index <= replica.ledger.index) {
    abandonReplica(ctx, `entry ${news[0].index} is committed here, and the leader has another`)
    return false
  }
  const known = (entries.at(-1)?.index ?? prev) - news.length
  changeReplica(ctx, { matched: Math.max(matchedBefore(replica, news[0]), known), waiting: null })
  persistEntries(ctx, from, news, known)
  return true
}

/** Once entries are replaced, the log only matches the leader's up to the first of them. */
const matchedBefore = ({ matched }: Replica, first: Entry | undefined): Index =>
  first === undefined ? matched : Math.min(matched, first.index - 1)

/** Makes entries durable whose payloads are held. The rest waits for the first missing payload. */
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
  // Also needed without new entries, as earlier ones may still be on their way to the disk.
  emit(ctx, { type: 'persist', hard: null, entries: taken, thenSend })
  if (missing >= 0) holdBack(ctx, entries.slice(missing))
}

/** Holds entries back until the payload named by the first of them is durable. They do not count before that. */
function holdBack(ctx: StepContext, entries: readonly Entry[]): void {
  const { replica } = ctx.state
  const [first] = entries
  const payload = replica === null || first === undefined ? undefined : missingPayload(replica, first)
  if (replica === null || payload === undefined) return
  const asked = replica.waiting?.payload === payload
  changeReplica(ctx, { waiting: { entries: entries.slice(0, maxWaiting), payload } })
  const worker = first.kind === 'apply' ? first.worker : null
  if (asked) return
  // One that is rounds late comes over a slow link. Waiting for its copy would hold up everyone's next round.
  const isLate =
    first.kind === 'apply' && first.staleness > (replica.ledger.tuned?.tuning.bufferSize ?? Infinity)
  emit(ctx, {
    type: 'hold-payload',
    payload,
    donors: donorsOf(ctx, worker),
    ...(isLate && !sharesLinkWithLeader(ctx.state, first.worker) && { atOnce: true }),
  })
}

/** Whether a worker is in the leader's cluster and this peer is not, so that a second copy would be no faster. */
function sharesLinkWithLeader({ replica, leader, setup }: PeerState, worker: PeerId): boolean {
  if (!setup.run.outer.aggregate || leader === null) return false
  const [workers, leaders] = [worker, leader].map((id) => replica?.ledger.members.get(id)?.cluster)
  return workers === leaders && leaders !== setup.self.cluster
}

/** The first payload named by an entry that this replica does not hold. */
const missingPayload = ({ payloads }: Replica, entry: Entry): Hash | undefined =>
  payloadsOf(entry).find((payload) => !payloads.includes(payload))

/** A payload is durable, so the entries that waited for it can be accepted. */
export function onPayloadHeld(ctx: StepContext, payload: Hash): void {
  const { replica, leader } = ctx.state
  if (replica === null) return
  if (!replica.payloads.includes(payload)) changeReplica(ctx, { payloads: [...replica.payloads, payload] })
  const { waiting } = replica
  if (waiting?.payload !== payload) return
  changeReplica(ctx, { waiting: null })
  const before = waiting.entries[0].index - 1
  // The log is longer if these entries replace some of an earlier leader's.
  if (leader !== null && lastPoint(replica).index >= before)
    acceptEntries(ctx, leader, before, waiting.entries)
}

/** The payload could not be fetched. The next heartbeat leads to another request for it. */
export function onPayloadFailed(ctx: StepContext, payload: Hash): void {
  if (ctx.state.replica?.waiting?.payload === payload) changeReplica(ctx, { waiting: null })
}

/** The leader has committed up to `commit`, so whatever matches its log up to there is committed here too. */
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
  return { type: 'appended', epoch: state.epoch, term: state.term, ok, index }
}
