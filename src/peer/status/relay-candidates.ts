// Chooses the members at which peers that have lost their relays meet again.

import { reachabilityOf } from '../../network/reach/paths.js'
import { applyEntry } from '../../protocol/core/ledger/apply-entry.js'
import { memberList } from '../../protocol/core/ledger/ledger.js'
import { entriesFrom } from '../../protocol/core/ledger/log.js'
import type { Address } from '../../protocol/core/messages.js'
import type { PeerState } from '../../protocol/core/state.js'

/** Enough that some may be gone or behind a firewall, without dialing a whole crowd. */
const MAX_CANDIDATES = 8

/**
 * Workers that others may be able to dial; replicas are dialed anyway. Peers with the same ledger choose the same ones.
 * Evicted workers count, as they may have fallen silent only because the relay was lost.
 */
export function relayCandidates({ replica }: PeerState): readonly Address[] {
  if (replica === null) return []
  // The log counts too: the leader may have died before it announced a commit, and a restart begins at the snapshot.
  const { members } = entriesFrom(replica, replica.ledger.index + 1).reduce(applyEntry, replica.ledger)
  const workers = memberList(members).filter((one) => !one.replica && !one.left)
  return ['public', 'lan']
    .flatMap((reach) => workers.filter(({ addresses }) => reachabilityOf(addresses) === reach))
    .sort((a, b) => Number(b.present) - Number(a.present))
    .slice(0, MAX_CANDIDATES)
    .map(({ id, addresses }) => ({ peer: id, addresses }))
}
