// What the views know about each peer, and how records change it.

import { sum } from '../../base/statistics.js'
import { batchesIn, type RecordOf, type RunRecord } from '../../protocol/records.js'

type BytesByPurpose = Readonly<Record<string, number>>

export interface PeerView {
  readonly name: string
  readonly cluster: string | null
  readonly replica: boolean
  /** Whether its own records get here. Of other peers, only what their leader reports is known. */
  readonly isHere: boolean
  readonly engine: string | null
  /** What it is doing, in one word; `unseen` before it joins, `absent` until it is back in a resumed run. */
  readonly phase: string
  /** What has happened to it since that phase began, such as an assignment. */
  readonly news: string | null
  /** Progress in preparing its text; null in any other phase. */
  readonly preparing: RecordOf<'preparing'> | null
  /** What it last said about training without a leader; null if it has rejoined, or never left. */
  readonly apart: RecordOf<'apart'> | null
  /** When it last reported its status, in ms since 1970. Null if it has not, or is not running. */
  readonly heardMs: number | null
  readonly version: number | null
  readonly step: number
  /** Number of local steps in its latest assignment. */
  readonly assigned: number | null
  /** Local steps per second, including any emulated slowdown. `speed` is null while it is away. */
  readonly speed: number | null
  readonly lastSpeed: number | null
  /** Loss of its latest step, or round if it is on another machine, in nats per token. */
  readonly loss: number | null
  /** Staleness of its applied contributions: the latest, the sum and the maximum. */
  readonly staleness: number | null
  readonly stalenessSum: number
  readonly stalenessMax: number
  readonly contributions: number
  /** Number of contributions it sent; only the leader reports whether they were applied. */
  readonly sent: number
  /** Number of local steps in its applied contributions. */
  readonly steps: number
  /** The same, with steps on a part of a batch counted by their share. */
  readonly batches: number
  readonly bytesSent: BytesByPurpose
  readonly bytesReceived: BytesByPurpose
  /** The bytes that it sent in all of its starts, once the run has finished. */
  readonly sentInAll: number | null
  /** Whether it has joined again after it had trained. If it restarted, so did its own counters. */
  readonly hasReturned: boolean
  /** Its own final report; null until it has ended. */
  readonly account: RecordOf<'peer-finished'> | null
}

export const unseenPeer = (name: string): PeerView => ({
  name,
  cluster: null,
  replica: false,
  isHere: false,
  engine: null,
  phase: 'unseen',
  news: null,
  preparing: null,
  apart: null,
  heardMs: null,
  version: null,
  step: 0,
  assigned: null,
  speed: null,
  lastSpeed: null,
  loss: null,
  staleness: null,
  stalenessSum: 0,
  stalenessMax: 0,
  contributions: 0,
  sent: 0,
  steps: 0,
  batches: 0,
  bytesSent: {},
  bytesReceived: {},
  sentInAll: null,
  hasReturned: false,
  account: null,
})

/** What a record changes about the peer that it is about; null if nothing. */
export function changeOfPeer(peer: PeerView, record: RunRecord): Partial<PeerView> | null {
  switch (record.type) {
    case 'run-started':
      return { isHere: true, phase: 'starting', heardMs: null, cluster: record.cluster }
    case 'listening':
      return { news: 'listening' }
    case 'engine':
      return { engine: record.engine, ...measured(record.stepsPerSecond) }
    case 'joined': {
      // A peer's own reports are more precise.
      const isNew =
        ['unseen', 'absent', 'left'].includes(peer.phase) || (!peer.isHere && peer.phase === 'ended')
      return {
        cluster: record.cluster,
        replica: record.replica,
        ...(isNew && { phase: 'joined', hasReturned: peer.contributions > 0 }),
      }
    }
    case 'following':
      return { replica: record.voters !== undefined }
    case 'assigned':
      return {
        // The leader may not know yet that the worker is gone.
        ...(!isAway(peer) &&
          (peer.isHere ? { news: 'assigned' } : peer.phase !== 'ended' && { phase: 'training' })),
        assigned: record.steps,
        step: 0,
        version: record.version,
        ...measured(record.speed, isAway(peer)),
      }
    case 'paused':
      return { phase: record.paused ? 'paused' : 'joined' }
    case 'step-loss':
      return { isHere: true, phase: 'training', step: record.step, assigned: record.steps, loss: record.loss }
    case 'apart':
      return { phase: 'apart', apart: record, loss: record.loss ?? peer.loss }
    case 'rejoined':
      return { apart: null }
    case 'contributed':
      return { phase: 'offering', sent: peer.sent + 1 }
    case 'applied':
      return {
        // A user's loop need not report its loss, and a site does not tell that of each machine.
        ...(!peer.isHere && record.loss !== 0 && { loss: record.loss }),
        ...(!peer.isHere && peer.phase === 'training' && { phase: 'waiting' }),
        staleness: record.staleness,
        stalenessSum: peer.stalenessSum + record.staleness,
        stalenessMax: Math.max(peer.stalenessMax, record.staleness),
        contributions: peer.contributions + 1,
        steps: peer.steps + record.steps,
        batches: peer.batches + batchesIn(record),
        ...measured(record.speed, isAway(peer)),
      }
    case 'digest':
      return { version: record.version }
    case 'status':
      return {
        isHere: true,
        phase: record.phase,
        heardMs: Date.parse(record.time),
        version: record.version,
        step: record.step,
        // Between rounds, the latest one is shown. A peer that trains without a leader is assigned nothing.
        assigned: record.phase === 'apart' ? null : record.steps || peer.assigned,
        ...measured(record.speed),
        bytesSent: record.bytesSent,
        bytesReceived: record.bytesReceived,
      }
    case 'preparing':
      return { phase: 'preparing', preparing: record }
    case 'transfer':
      return { news: `fetching ${Math.floor((100 * record.bytes) / Math.max(1, record.total))} %` }
    case 'peer-finished': {
      const { bytesSent, bytesReceived } = record
      return { isHere: true, phase: 'ended', heardMs: null, account: record, bytesSent, bytesReceived }
    }
    default:
      return null
  }
}

const measured = (speed: number | null, isGone = false): Partial<PeerView> =>
  speed === null ? {} : { speed: isGone ? null : speed, lastSpeed: speed }

/** Whether a peer is known to have left the run. */
export const isAway = ({ phase }: PeerView): boolean => ['left', 'killed', 'gone'].includes(phase)

export const hasStopped = (peer: PeerView): boolean => isAway(peer) || peer.phase === 'ended'

export const isPresent = (peer: PeerView): boolean =>
  !isAway(peer) && !['unseen', 'absent'].includes(peer.phase)

/** What a peer is doing, as precisely as it is known. */
export function activityOf({ news, preparing, phase }: PeerView): string {
  if (news !== null) return news
  if (preparing !== null) return `${preparing.doing} ${Math.floor(100 * preparing.share)} %`
  return phase === 'unseen' ? 'absent' : phase
}

/** Whether a peer has done more than listen and download. */
export const takesPart = ({ phase, lastSpeed, assigned }: PeerView): boolean =>
  phase !== 'unseen' || lastSpeed !== null || assigned !== null

/** Running peers report every second, or a little later on a busy machine. */
const silenceMs = 5_000

/** How long a running peer has been silent; null if it reported recently. */
export const silentMs = ({ heardMs }: PeerView, nowMs: number): number | null =>
  heardMs !== null && nowMs - heardMs > silenceMs ? nowMs - heardMs : null

export const totalBytes = (parts: BytesByPurpose): number => sum(Object.values(parts))
