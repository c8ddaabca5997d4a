// Permanently revokes a peer or an invitation, with everyone who joined through it.
//
// The user's request goes to a voter, which keeps asking the leader until the revocation is committed. A leader that is
// to be revoked hands over first, and a voter is not revoked while a majority depends on it. The founder is never
// revoked, because all certificates derive from its key.

import type { PeerId } from '../../../../base/ids.js'
import { entriesOf, filterKeys, keysOf } from '../../../../base/records.js'
import { unresponsiveMs } from '../../deadlines.js'
import { isIndispensable, isVoter } from '../../ledger/configuration.js'
import {
  certificateRevocationOf,
  type LedgerState,
  memberList,
  memberOf,
  presentMembers,
  siteOf,
} from '../../ledger/ledger.js'
import type { RevokeRequest } from '../../messages.js'
import { change, refuse, type StepContext, sendToLeader, warn } from '../../step-context.js'
import { configureIfDue } from '../raft/configuring.js'
import { successorOf, transferLeadership } from '../raft/leadership-transfer.js'
import { holdsLease, nameOf, propose } from '../raft/proposals.js'
import { progressOf } from '../raft/replication.js'
import { removeIdleWorker } from '../scheduling/idle-workers.js'
import { evict } from './evicting.js'

/** A worker refused this often in a row, despite growing pauses, is broken or hostile. */
export const maxRefusals = 8

/** Handles a request from this peer's user. It stays pending until the ledger records it. */
export function onRevokeRequested(ctx: StepContext, who: PeerId, reason: string): void {
  const { replica, setup, pendingRevocations } = ctx.state
  const reject = (why: string) => refuse(ctx, 'shut-out', nameOf(ctx, who), why)
  if (replica === null || !isVoter(replica.configuration, setup.self.id))
    return reject('this peer is not a voter')
  if (who === setup.founder) return reject('the certificates of all members depend on the founder')
  if (isNeededForMajority(ctx, who)) {
    const message = `${nameOf(ctx, who)} will be revoked once a majority of the voters is available without it. Until then, the ledger could not be written.`
    warn(ctx, message)
  }
  change(ctx, { pendingRevocations: { ...pendingRevocations, [who]: reason } })
  requestRevocation(ctx)
}

/**
 * Sends the pending revocations to the leader. This is repeated with every heartbeat, as the leader may be about to
 * leave or may lack its lease. A replica keeps asking after it has lost its vote, which the revocation itself may
 * cause.
 */
export function requestRevocation(ctx: StepContext): void {
  const { replica, setup, pendingRevocations } = ctx.state
  const pending = filterKeys(
    pendingRevocations,
    (who) => replica !== null && notYetRevoked(replica.ledger, who, setup.founder).length > 0,
  )
  change(ctx, { pendingRevocations: pending })
  for (const [who, reason] of entriesOf(pending)) sendToLeader(ctx, { type: 'shut-out', who, reason })
}

/**
 * Handles a request on the leader. Only replicas are trusted to ask, as a worker could otherwise remove everyone else.
 */
export function onRevokeRequest(ctx: StepContext, from: PeerId, { who, reason }: RevokeRequest): void {
  const { lead, replica, setup } = ctx.state
  if (lead === null || replica === null || !lead.ready || lead.proposed.finished !== null) return
  const requester = lead.proposed.members.get(from)
  if (!isVoter(replica.configuration, from) && !(requester?.replica && requester.present))
    return refuse(ctx, 'shut-out', nameOf(ctx, from), 'it is not a voter')
  if (!holdsLease(ctx)) return
  const all = notYetRevoked(lead.proposed, who, setup.founder)
  const successor = all.includes(setup.self.id) ? successorOf(ctx, all) : null
  if (successor !== null && !isNeededForMajority(ctx, setup.self.id))
    return transferLeadership(ctx, successor, `it is being revoked: ${reason}`)
  for (const peer of all) if (peer !== setup.self.id) revokePeer(ctx, peer, reason)
  configureIfDue(ctx, all.includes(setup.self.id))
}

/**
 * Revokes the remaining members of revoked sites and invitations, such as a voter that a majority depended on at the
 * time. The leader does this itself, because the peer that asked may be gone.
 */
export function finishRevocations(ctx: StepContext): void {
  const { lead, setup } = ctx.state
  if (lead === null || keysOf(lead.proposed.revoked).length === 0) return
  for (const { id, through } of memberList(lead.proposed.members)) {
    const reason =
      id in lead.proposed.revoked ? undefined : certificateRevocationOf(lead.proposed, id, through)
    if (reason !== undefined) onRevokeRequest(ctx, setup.self.id, { type: 'shut-out', who: id, reason })
  }
}

/** Revokes a peer after `maxRefusals` refusals in a row, since the replicas have to check each of its contributions. */
export function revokeIfBroken(ctx: StepContext, peer: PeerId, latestReason: string): void {
  const proposed = ctx.state.lead?.proposed
  if (proposed === undefined || proposed.finished !== null) return
  const { refusals } = memberOf(proposed, peer)
  if (refusals < maxRefusals || !mayRevokeAutomatically(ctx, peer)) return
  const reason = `${refusals} contributions in a row were refused; latest reason: ${latestReason}`
  // Faulty updates say nothing about the machines that joined through this peer, so their certificates stay valid.
  const hasInvited = proposed.members.some(
    (one) => one.id !== peer && [one.through?.by, siteOf(one)].includes(peer),
  )
  revokePeer(ctx, peer, reason, hasInvited)
}

/** Whether the leader may revoke a peer of its own accord. The founder has to stay, as it signs the run's later stages. */
function mayRevokeAutomatically(ctx: StepContext, peer: PeerId): boolean {
  const { lead, setup } = ctx.state
  if (lead === null || peer === setup.self.id || peer === setup.founder) return false
  return holdsLease(ctx) && !isNeededForMajority(ctx, peer)
}

/**
 * Evicts and revokes a peer, unless a majority depends on it. With `alone`, the certificates that it signed stay valid.
 */
function revokePeer(ctx: StepContext, peer: PeerId, reason: string, alone = false): void {
  if (isNeededForMajority(ctx, peer)) return
  evict(ctx, peer, false, reason)
  propose(ctx, { kind: 'revoke', who: peer, reason, ...(alone && { alone }) })
  removeIdleWorker(ctx, peer)
}

/**
 * The ids that revoking `who` covers and that are not revoked yet: `who` itself, the members that joined by it if it is
 * an invitation, and in turn everyone whom any of them has invited, to the run or to a site. The founder is excluded.
 */
function notYetRevoked({ members, revoked }: LedgerState, who: PeerId, founder: PeerId): readonly PeerId[] {
  const all = new Set(who === founder ? [] : [who])
  // The loop also visits what it adds to the set.
  for (const cause of all)
    for (const { id, through } of memberList(members))
      if (id !== founder && [through?.invitation, through?.by, through?.limits?.site].includes(cause))
        all.add(id)
  return [...all].filter((peer) => revoked[peer] === undefined)
}

/**
 * Whether the voters would have no majority without this peer. A leader counts only the voters that answer it, because
 * the others may be gone for good.
 */
function isNeededForMajority(ctx: StepContext, peer: PeerId): boolean {
  const { lead, replica, setup, connected } = ctx.state
  if (replica === null) return false
  const answers = (id: PeerId) =>
    connected.includes(id) && ctx.at - progressOf(ctx, id).answeredBeatAt < unresponsiveMs
  const members = presentMembers(lead?.proposed ?? replica.ledger).map(({ id }) => id)
  const available = members.filter((id) => lead === null || id === setup.self.id || answers(id))
  return isIndispensable(replica.configuration, peer, available)
}
