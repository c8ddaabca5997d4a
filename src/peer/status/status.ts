// What a peer tells other programs about itself: who leads and why, who votes, and how far it has got.

import type { PeerId, Version } from '../../base/ids.js'
import { entriesOf } from '../../base/records.js'
import { reachabilityOf } from '../../network/reach/paths.js'
import { branchSize } from '../../protocol/core/apart/branch.js'
import { phaseOf } from '../../protocol/core/following/pulse.js'
import { describeFaultTolerance } from '../../protocol/core/ledger/configuration.js'
import { verdictsOf } from '../../protocol/core/ledger/entries.js'
import type { Report } from '../../protocol/core/reports.js'
import type { PeerState } from '../../protocol/core/state.js'
import type { Traffic } from '../../protocol/ports/mesh.js'
import type { PeerPath } from '../../protocol/ports/paths.js'
import type { NamedPeer, PeerStatus } from '../../protocol/ports/status.js'
import {
  MAX_STATUS_DOUBTED,
  MAX_STATUS_MEMBERS,
  MAX_STATUS_PATHS,
  MAX_STATUS_REVOKED,
} from '../../protocol/wire/status.js'

/** The parts that are not in the peer's state. */
interface StatusExtras extends Pick<PeerStatus, 'run' | 'pid' | 'time' | 'leads'> {
  readonly paths: readonly PeerPath[]
  /** The names of peers that are not in this peer's ledger. */
  readonly names: Names
}

/** Names of peers by their ids. */
export type Names = ReadonlyMap<PeerId, string>

/** @param leads the reason it gave when it became the leader */
export function statusOf(
  state: PeerState,
  { run, pid, time, leads, paths, names }: StatusExtras,
): PeerStatus {
  const { setup, refusals, worker } = state
  const { apart, rejoined } = worker
  const { id, name, cluster } = setup.self
  return {
    name,
    id,
    cluster,
    pid,
    run,
    time,
    ...standingOf(state, leads, names),
    members: membersOf(state),
    revoked: revokedOf(state),
    ...doubtedOf(state),
    addresses: setup.self.addresses,
    paths: paths.slice(0, MAX_STATUS_PATHS).map(({ peer, kind, roundTripMs, bytesPerSecond }) => ({
      id: peer,
      kind,
      roundTripMs,
      bytesPerSecond,
    })),
    refusals: mostRefused(refusals),
    phase: activityOf(state),
    ...(apart !== null && {
      apart: { since: apart.trained.since, steps: apart.trained.steps, ...branchSize(state) },
    }),
    ...(rejoined !== null && { rejoined }),
  }
}

/** What a peer reports about itself once a second. */
export function pulseReport(
  state: PeerState,
  { sent, received }: Traffic,
): Extract<Report, { type: 'status' }> {
  const { now: work, speed } = state.worker
  const step = work.phase === 'training' ? work.step : 0
  return {
    type: 'status',
    phase: activityOf(state),
    version: versionOf(state),
    step,
    // A round that ends at a time may take more steps than expected.
    steps: work.phase === 'training' || work.phase === 'fetching' ? Math.max(step, work.assignment.steps) : 0,
    speed,
    bytesSent: sent,
    bytesReceived: received,
  }
}

/** What a peer is currently doing, as shown to users. */
export const activityOf = (state: PeerState): string =>
  state.paused ? 'paused' : state.worker.apart?.phase === 'training' ? 'apart' : phaseOf(state)

function standingOf(state: PeerState, leads: string | null, names: Names) {
  const { generation, term, leader, replica } = state
  const named = (peer: PeerId): NamedPeer => ({ name: names.get(peer) ?? nameOf(state, peer), id: peer })
  // After a restart, the ledger is as old as the snapshot, and the run may have been continued since.
  const isContinued = replica?.log.some(({ kind, index }) => kind === 'no-op' && index > replica.ledger.index)
  const ending = state.finishing ?? (isContinued ? null : replica?.ledger.finished)
  const finished = (state.finishedBefore ?? ending)?.reason
  const { voters, next } = replica?.configuration ?? { voters: null, next: null }
  return {
    epoch: generation,
    term,
    leader: leader === null ? null : named(leader),
    leads: state.lead === null ? leadsByLog(state) : leads,
    voters: voters?.map(named) ?? null,
    next: next?.map(named) ?? null,
    tolerance: voters === null ? null : describeFaultTolerance(voters.length),
    version: versionOf(state),
    committed: replica?.ledger.index ?? 0,
    ...(finished !== undefined && { finished }),
    ...(ending?.ok === false && { failed: true as const }),
  }
}

/** The version of the parameters that a peer has; a mere worker has those from which it trains. */
export const versionOf = ({ replica, worker, newest, finishedBefore }: PeerState): Version =>
  replica?.applied ??
  Math.max(worker.base, newest?.phase === 'held' ? newest.version : (finishedBefore?.version ?? 0))

/** Reasons are truncated to this length, because all of them together must fit into a control message. */
const reasonCharacters = 200

/** The newest revocations, as many as fit. */
function revokedOf({ lead, replica }: PeerState): PeerStatus['revoked'] {
  const revoked = entriesOf(lead?.proposed.revoked ?? replica?.ledger.revoked ?? {})
  return revoked
    .slice(-MAX_STATUS_REVOKED)
    .map(([who, reason]) => ({ who, reason: reason.slice(0, reasonCharacters) }))
}

/** The members whose contributions were doubted, as far as the log reaches back. */
function doubtedOf({ replica }: PeerState): Pick<PeerStatus, 'doubted'> {
  const inARow = new Map<PeerId, NonNullable<PeerStatus['doubted']>[number]>()
  for (const entry of replica?.log ?? []) {
    if (entry.kind === 'apply') for (const { worker } of verdictsOf(entry)) inARow.delete(worker)
    if (entry.kind !== 'refuse' || !replica?.ledger.members.get(entry.worker)?.present) continue
    const { worker: who, reason } = entry
    const refusals = 1 + (inARow.get(who)?.refusals ?? 0)
    inARow.set(who, { who, refusals, reason: reason.slice(0, reasonCharacters) })
  }
  return inARow.size === 0 ? {} : { doubted: [...inARow.values()].slice(0, MAX_STATUS_DOUBTED) }
}

/** The most kinds to list. Some include a version number, so there may be many. */
const maxKinds = 50

function mostRefused(refusals: PeerState['refusals']): PeerStatus['refusals'] {
  const most = Object.entries(refusals).sort(([, a], [, b]) => b - a)
  return Object.fromEntries(most.slice(0, maxKinds))
}

/** Why another peer leads, from the first entry of its term. */
function leadsByLog({ replica, term }: PeerState): string | null {
  const begun = replica?.log.findLast((entry) => entry.kind === 'no-op' && entry.term === term)
  return begun?.kind === 'no-op' ? begun.reason : null
}

function membersOf({ lead, replica }: PeerState): PeerStatus['members'] {
  const members = [...((lead?.proposed ?? replica?.ledger)?.members.values() ?? [])]
  const listed = members.sort((a, b) => Number(b.present) - Number(a.present)).slice(0, MAX_STATUS_MEMBERS)
  return listed.map(({ name, id, cluster, replica, present, addresses, paused }) => {
    return {
      name,
      id,
      cluster,
      replica,
      present,
      reach: reachabilityOf(addresses),
      ...(paused && { paused }),
    }
  })
}

function nameOf({ setup: { self }, lead, replica }: PeerState, peer: PeerId): string {
  const members = lead?.proposed.members ?? replica?.ledger.members
  return members?.get(peer)?.name ?? (peer === self.id ? self.name : peer)
}
