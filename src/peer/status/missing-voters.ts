// Determines which voters a run without a leader waits for. A peer's own log may be out of date, as the others can
// have changed the voters after it stopped, so peers compare what they know. This only informs users: elections go
// by the log alone.
import type { PeerId } from '../../base/ids.js'
import { ledgerWithUncommitted } from '../../protocol/core/following/member.js'
import { isMajority } from '../../protocol/core/ledger/configuration.js'
import type { Member } from '../../protocol/core/ledger/ledger.js'
import { isAtLeastAsUpToDate, lastPoint } from '../../protocol/core/ledger/log.js'
import type { PeerState, Replica } from '../../protocol/core/state.js'
import type { KnownVoters, NamedPeer, PeerStatus } from '../../protocol/ports/status.js'

export const latestMembers = (replica: Replica): readonly Member[] => [
  ...ledgerWithUncommitted(replica).members.values(),
]

export const reachesLeader = ({ lead, leader, connected }: PeerState): boolean =>
  lead !== null || (leader !== null && connected.includes(leader))

/** The newer of what a peer's log says and what it has heard; null if it has neither. */
export function knownVoters({ replica }: PeerState, heard: KnownVoters | null): KnownVoters | null {
  if (replica === null) return heard
  const members = latestMembers(replica)
  const named = (id: PeerId) => ({ id, name: members.find((member) => member.id === id)?.name ?? id })
  const { epoch, voters, next } = replica.configuration
  const { term, index } = lastPoint(replica)
  return newerVoters({ epoch, term, index, voters: voters.map(named), next: next?.map(named) ?? null }, heard)
}

export function newerVoters(one: KnownVoters | null, other: KnownVoters | null): KnownVoters | null {
  if (one === null || other === null) return one ?? other
  const isCurrent = one.epoch === other.epoch ? isAtLeastAsUpToDate(one, other) : one.epoch > other.epoch
  return isCurrent ? one : other
}

/** What another peer's status says about the voters. */
export const votersIn = ({
  knownVoters,
  epoch,
  term,
  committed,
  voters,
  next,
}: PeerStatus): KnownVoters | null =>
  knownVoters ?? (voters && { epoch, term, index: committed, voters, next })

/** The names of the absent voters; empty if there is a leader, or a quorum that can elect one. */
export function missingVoters(state: PeerState, heard: KnownVoters | null = null): readonly string[] {
  const known = state.finishing !== null || reachesLeader(state) ? null : knownVoters(state, heard)
  if (known === null) return []
  const { voters, next } = known
  const here = [...state.connected, state.setup.self.id]
  const ids = (set: readonly NamedPeer[]) => set.map(({ id }) => id)
  const short = [voters, next ?? voters].filter((set) => !isMajority({ voters: ids(set), next: null }, here))
  return [...new Set(short.flat().flatMap(({ id, name }) => (here.includes(id) ? [] : name)))]
}
