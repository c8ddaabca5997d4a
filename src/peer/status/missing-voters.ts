// Determines which voters are missing for a quorum.
import { allVoters, isMajority } from '../../protocol/core/ledger/configuration.js'
import type { PeerState } from '../../protocol/core/state.js'

/** The names of the absent voters if there is no quorum, as seen by a replica; null if there is one. */
export function missingVoters({ replica, connected, finishing, setup }: PeerState): readonly string[] | null {
  if (replica === null || finishing !== null) return null
  const { configuration, ledger } = replica
  const here = [...connected, setup.self.id]
  if (isMajority(configuration, here)) return null
  return allVoters(configuration).flatMap((id) =>
    here.includes(id) ? [] : (ledger.members.get(id)?.name ?? id),
  )
}
