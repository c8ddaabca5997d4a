// Checks whether a peer has recovered from the faults of a storm, and says what is missing if it has not.

import { keysOf } from '../../../base/records.js'
import { maxRefusals } from '../../../protocol/core/leading/membership/revoking.js'
import { revocationOf, siteOf } from '../../../protocol/core/ledger/ledger.js'
import type { SimulatedPeer } from '../peer.js'
import type { SimulatedSwarm } from '../swarm.js'

/**
 * The rest of a sentence that begins with the peer's name, or null if the peer has recovered.
 *
 * @param isFaulty whether all its updates are invalid, so that it has to be revoked
 */
export function missingRecovery(swarm: SimulatedSwarm, peer: SimulatedPeer, isFaulty = false): string | null {
  if (isRevoked(swarm, peer)) return null
  if (peer.memory === null) return 'is down'
  const { members } = swarm.invariants.ledger
  const member = members.get(peer.id)
  const { setup, worker, pendingRevocations, joined, lead, replica, installing, leader, connected } =
    peer.memory.driver.state
  const refusals = member?.refusals ?? 0
  // The founder is never revoked, however often it fails.
  if (isFaulty && !(peer.id === setup.founder && refusals >= maxRefusals))
    return `is faulty, but not revoked after ${refusals} of ${maxRefusals} refusals${member?.batch?.share === 0 ? ', on standby' : ''}`
  if (member?.paused) return 'is still paused'
  if (worker.apart != null) return 'has not merged or discarded what it trained without a leader'
  const [pending] = keysOf(pendingRevocations)
  if (pending !== undefined)
    return `still waits for the revocation of ${members.get(pending)?.name ?? pending}`
  if (!joined)
    return lead !== null ? null : peer.outcome === null ? 'has not rejoined' : `ended as '${peer.outcome}'`
  if (leader === null) return 'knows no leader'
  // Connections return a while after a partition. A run that ended before could not tell this peer.
  if (leader !== peer.id && !connected.includes(leader)) return 'is not connected to its leader'
  if (installing || replica?.healing != null) return 'is still restoring its state from a snapshot'
  if (replica !== null && replica.queue.length >= 2) return `is ${replica.queue.length} versions behind`
  return member?.present ? null : 'is absent according to the ledger'
}

export function isRevoked(
  { invariants: { ledger } }: SimulatedSwarm,
  { id, outcome, memory }: SimulatedPeer,
): boolean {
  if (outcome !== 'turned-away') return false
  // A machine that first comes after its site was revoked never gets into the ledger.
  const who = ledger.members.has(id) || memory === null ? id : siteOf(memory.driver.state.setup.self)
  return revocationOf(ledger, id, null) !== undefined || who in ledger.revoked
}
