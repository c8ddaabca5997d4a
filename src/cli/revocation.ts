// Decides whether a peer can be revoked, and which local peer should request it, from the status of the local peers.

import type { PeerId } from '../base/ids.js'
import { UserError } from '../base/user-error.js'
import { isIndispensable } from '../protocol/core/ledger/configuration.js'
import type { NamedPeer, PeerStatus } from '../protocol/ports/status.js'

export const isVoter = ({ voters, id }: PeerStatus): boolean => isAmong(voters, id)

const isAmong = (voters: readonly NamedPeer[] | null, id: PeerId): boolean =>
  voters?.some((voter) => voter.id === id) === true

/** @throws UserError if the peer is the founder, or if nothing could be committed without it */
export function checkRevocable(who: PeerId, founder: PeerId | null, peers: readonly PeerStatus[]): void {
  if (who === founder)
    throw new UserError(
      'refused',
      'the founder of a run cannot be revoked, because the certificates of all members depend on it',
      'start a new run without the founder, from the newest checkpoint of this run (run.warmStart)',
    )
  for (const peer of peers) {
    const problem = neededBy(peer, who)
    if (problem) throw problem
  }
}

function neededBy({ voters, next, members }: PeerStatus, who: PeerId): UserError | null {
  if (voters === null) return null
  const all = [...voters, ...(next ?? []).filter(({ id }) => !isAmong(voters, id))]
  const isGone = ({ id }: NamedPeer) => members.find((member) => member.id === id)?.present === false
  const gone = all.filter((voter) => voter.id !== who && isGone(voter))
  const ids = (peers: readonly NamedPeer[]) => peers.map(({ id }) => id)
  const there = ids(all.filter((voter) => !gone.includes(voter)))
  if (!isIndispensable({ voters: ids(voters), next: next && ids(next) }, who, there)) return null
  const name = all.find(({ id }) => id === who)?.name ?? who
  // This also applies while others are about to become voters: until then, it decides alone.
  if (gone.length === 0)
    return new UserError(
      'refused',
      `${name} is the only voter of the run: without it nothing can be committed, not even its removal`,
      'try again once others vote, which `skein status RUN-FOLDER` shows; with three replicas this takes a few seconds',
    )
  const missing = gone.map((voter) => voter.name).join(' and ')
  return new UserError(
    'refused',
    `${name} is needed: without it and ${missing}, the voters of the run have no majority, and nothing can be committed`,
    `try again once ${missing} is back, or another peer votes instead`,
  )
}
