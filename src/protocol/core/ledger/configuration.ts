// Voter sets: quorums under joint consensus, and the choice of the next set.
import type { PeerId } from '../../../base/ids.js'
import type { Configuration } from './ledger.js'

/** Possible sizes of a voter set. An even size tolerates no more failures than the odd one below it. */
const voterSetSizes = [5, 3, 1] as const

export type VoterSets = Pick<Configuration, 'voters' | 'next'>

export const isVoter = ({ voters, next }: VoterSets, peer: PeerId): boolean =>
  voters.includes(peer) || next?.includes(peer) === true

export const allVoters = ({ voters, next }: Configuration): readonly PeerId[] =>
  next === null ? voters : [...new Set([...voters, ...next])]

/** Whether these peers are a quorum: a majority of the voters and, during joint consensus, of the next set too. */
export function isMajority({ voters, next }: VoterSets, peers: readonly PeerId[]): boolean {
  return [voters, ...(next === null ? [] : [next])].every(
    (set) => set.filter((voter) => peers.includes(voter)).length > set.length / 2,
  )
}

/**
 * Whether nothing could be committed without this voter, not even its replacement.
 *
 * @param presentPeers the peers present, with or without this one
 */
export const isIndispensable = (sets: VoterSets, voter: PeerId, presentPeers: readonly PeerId[]): boolean =>
  isVoter(sets, voter) &&
  !isMajority(
    sets,
    presentPeers.filter((peer) => peer !== voter),
  )

/** The largest value that a majority of every set has reached, where `of` returns the value of a voter. */
export function quorumValue({ voters, next }: Configuration, of: (voter: PeerId) => number): number {
  const reached = (set: readonly PeerId[]) => set.map(of).sort((a, b) => b - a)[Math.floor(set.length / 2)]
  return next === null ? reached(voters) : Math.min(reached(voters), reached(next))
}

/** What the leader knows about a replica when choosing voters. */
export interface VoterCandidate {
  readonly id: PeerId
  readonly cluster: string
  /** Whether it is still a member, which it stays during a short silence. */
  readonly present: boolean
  /** Whether it is disconnected or has missed the latest heartbeats, so that it may be gone for good. */
  readonly silent?: boolean
  /** Whether it has announced that it is leaving. */
  readonly left: boolean
  /** Whether it may become a voter: it has answered steadily for long enough, and has caught up with the leader. */
  readonly proved: boolean
}

/**
 * Returns a better voter set and the reason for it, or null to keep the current set. The set grows to three and five as
 * replicas prove reliable, and absent voters are replaced. It shrinks only if voters announce that they leave. Silent
 * voters may come back, so dropping them would give up fault tolerance needlessly.
 *
 * @param maxVoters the largest number of voters wanted
 */
export function betterVoters(
  { voters, next }: Configuration,
  leader: PeerId,
  replicas: readonly VoterCandidate[],
  maxVoters: number,
): { readonly voters: readonly PeerId[]; readonly reason: string } | null {
  if (next !== null || !voters.includes(leader)) return null
  const known = new Map(replicas.map((replica) => [replica.id, replica]))
  const isSilent = (voter: PeerId) => voter !== leader && known.get(voter)?.silent === true
  const others = voters
    .filter((voter) => voter !== leader)
    .sort((a, b) => Number(isSilent(a)) - Number(isSilent(b)))
  const presentVoters = [leader, ...others.filter((voter) => known.get(voter)?.present === true)]
  const left = voters.filter((voter) => known.get(voter)?.left === true)
  const spare = replicas.filter(({ id, proved, present }) => proved && present && !voters.includes(id))
  const staying = voters.length - left.length
  const possible = largestVoterSet(Math.min(maxVoters, presentVoters.length + spare.length))
  const size = Math.max(possible, largestVoterSet(staying))
  const kept = [
    ...presentVoters,
    ...voters.filter((voter) => !presentVoters.includes(voter) && !left.includes(voter)),
  ]
  const wanted = fillWithSpares(kept.slice(0, size), spare, size, leader, known)
  if (wanted.length !== size || sameSet(wanted, voters)) return null
  // With a silent majority, nothing could be committed any more, not even another change of voters.
  if (2 * wanted.filter(isSilent).length > size) return null
  return { voters: wanted, reason: describeChange(voters, wanted, left, presentVoters) }
}

/** The largest possible voter set among this many peers. */
export function largestVoterSet(maxVoters: number): number {
  return voterSetSizes.find((size) => size <= maxVoters) ?? 1
}

/**
 * Fills the set with spare replicas, starting with clusters that have the fewest voters. Voters that are gone
 * make room for them.
 */
function fillWithSpares(
  kept: readonly PeerId[],
  spare: readonly VoterCandidate[],
  size: number,
  leader: PeerId,
  known: ReadonlyMap<PeerId, VoterCandidate>,
): readonly PeerId[] {
  const gone = kept.filter((voter) => voter !== leader && known.get(voter)?.present !== true)
  const replaced = gone.slice(0, Math.max(0, spare.length - (size - kept.length)))
  const wanted = kept.filter((voter) => !replaced.includes(voter))
  const waiting = [...spare]
  while (wanted.length < size && waiting.length > 0) {
    const votersIn = (cluster: string) => wanted.filter((id) => known.get(id)?.cluster === cluster).length
    waiting.sort((a, b) => votersIn(a.cluster) - votersIn(b.cluster) || (a.id < b.id ? -1 : 1))
    const [first] = waiting.splice(0, 1)
    wanted.push(first.id)
  }
  return wanted
}

function describeChange(
  before: readonly PeerId[],
  after: readonly PeerId[],
  left: readonly PeerId[],
  presentVoters: readonly PeerId[],
): string {
  if (after.length > before.length)
    return `${after.length} replicas have proved reliable: ${describeFaultTolerance(after.length)}`
  if (after.length < before.length)
    return `${left.length === 1 ? 'a voter' : `${left.length} voters`} left, and there is no replica to replace ${left.length === 1 ? 'it' : 'them'}`
  return before.some((voter) => left.includes(voter))
    ? 'a replica replaces a voter that left'
    : `a replica replaces a voter that disappeared (${presentVoters.length} of ${before.length} were present)`
}

const sameSet = (a: readonly PeerId[], b: readonly PeerId[]): boolean =>
  a.length === b.length && a.every((id) => b.includes(id))

/** Describes how many failures a voter set of this size survives. */
export function describeFaultTolerance(voters: number): string {
  const lost = Math.ceil(voters / 2) - 1
  if (lost === 0) return `${voters === 1 ? 'one voter' : `${voters} voters`}: not fault-tolerant`
  const even = voters % 2 === 0 ? ', the same as with one voter fewer' : ''
  return `the run survives the loss of ${lost === 1 ? 'one voter' : `${lost} voters`}${even}`
}
