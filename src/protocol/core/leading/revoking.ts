// Permanently revokes a peer, or everyone who joined by an invitation. The request goes to a voter, which
// keeps asking the leader until it is done. A leader that is to be revoked hands over first.

import type { PeerId } from '../../../base/ids.js'
import { entriesOf, filterKeys, keysOf } from '../../../base/records.js'
import { doubtMs } from '../deadlines.js'
import { isIndispensable, isVoter } from '../ledger/configuration.js'
import { type LedgerState, memberList, memberOf, presentMembers, siteOf } from '../ledger/ledger.js'
import type { Join, RevokeRequest } from '../messages.js'
import { change, refuse, type StepContext, toLeader, warn } from '../step-context.js'
import { removeIdleWorker } from './assigning.js'
import { configureIfDue } from './configuring.js'
import { evict } from './evicting.js'
import { successorOf, transferLeadership } from './leadership-transfer.js'
import { holdsLease, nameOf, propose } from './proposals.js'
import { progressOf } from './replication.js'

/** A worker refused this often in a row, despite growing pauses, is broken or hostile. */
export const maxRefusals = 8

/** Requested by this peer's user, or by the upper swarm. */
export function onRevokeRequested(ctx: StepContext, who: PeerId, reason: string): void {
  const { replica, setup, pendingRevocations } = ctx.state
  const no = (why: string) => refuse(ctx, 'shut-out', nameOf(ctx, who), why)
  if (replica === null || !isVoter(replica.configuration, setup.self.id))
    return no('this peer is not a voter')
  if (who === setup.founder) return no('the certificates of all members depend on the founder')
  if (isNeeded(ctx, who)) {
    const message = `${nameOf(ctx, who)} will be revoked once a majority of the voters is available without it. Until then, the ledger could not be written.`
    warn(ctx, message)
  }
  change(ctx, { pendingRevocations: { ...pendingRevocations, [who]: reason } })
  requestRevocation(ctx)
}

/**
 * Repeated with every heartbeat, as the leader may be about to go, or unsure whether it still leads. A replica keeps
 * asking after it has lost its vote, which the revocation itself may cause.
 */
export function requestRevocation(ctx: StepContext): void {
  const { replica, setup, pendingRevocations } = ctx.state
  const left = filterKeys(
    pendingRevocations,
    (who) => replica !== null && notYetRevoked(replica.ledger, who, setup.founder).length > 0,
  )
  change(ctx, { pendingRevocations: left })
  for (const [who, reason] of entriesOf(left)) toLeader(ctx, { type: 'shut-out', who, reason })
}

/** Only replicas may ask for this, as they are trusted. A worker could remove everyone else. */
export function onRevokeRequest(ctx: StepContext, from: PeerId, { who, reason }: RevokeRequest): void {
  const { lead, replica, setup } = ctx.state
  if (lead === null || replica === null || !lead.ready || lead.head.finished !== null) return
  const asker = lead.head.members.get(from)
  if (!isVoter(replica.configuration, from) && !(asker?.replica && asker.present))
    return refuse(ctx, 'shut-out', nameOf(ctx, from), 'it is not a voter')
  if (!holdsLease(ctx)) return
  const all = notYetRevoked(lead.head, who, setup.founder)
  const successor = all.includes(setup.self.id) ? successorOf(ctx, all) : null
  if (successor !== null && !isNeeded(ctx, setup.self.id))
    return transferLeadership(ctx, successor, `it is being revoked: ${reason}`)
  for (const peer of all) if (peer !== setup.self.id) shutOut(ctx, peer, reason)
  configureIfDue(ctx, all.includes(setup.self.id))
}

/** Why a peer may not join, if it was revoked. */
export const revocationOf = (
  ledger: LedgerState,
  peer: PeerId,
  through: Join['through'],
): string | undefined =>
  certificateRevocationOf(ledger, peer, through) ?? ledger.members.get(peer)?.revokedAlone

const certificateRevocationOf = (
  { revoked }: LedgerState,
  peer: PeerId,
  through: Join['through'],
): string | undefined =>
  revoked[peer] ??
  revoked[siteOf({ id: peer, through })] ??
  (through === null ? undefined : revoked[through.invitation])

/** A voter that was still needed when its site or invitation was revoked follows, even if whoever asked for it is gone. */
export function finishRevocations(ctx: StepContext): void {
  const { lead, setup } = ctx.state
  if (lead === null || keysOf(lead.head.revoked).length === 0) return
  for (const { id, through } of memberList(lead.head.members)) {
    const reason = id in lead.head.revoked ? undefined : certificateRevocationOf(lead.head, id, through)
    if (reason !== undefined) onRevokeRequest(ctx, setup.self.id, { type: 'shut-out', who: id, reason })
  }
}

/** Revokes a peer whose contributions are always refused, as every one of them costs the other peers a check. */
export function revokeIfBroken(ctx: StepContext, peer: PeerId, latestReason: string): void {
  const head = ctx.state.lead?.head
  if (head === undefined || head.finished !== null) return
  const { refusals } = memberOf(head, peer)
  if (refusals < maxRefusals || !isExpendable(ctx, peer)) return
  const reason = `${refusals} contributions in a row were refused; latest reason: ${latestReason}`
  // Faulty updates say nothing against the machines that joined through this one.
  const hasInvited = head.members.some(
    (one) => one.id !== peer && [one.through?.by, siteOf(one)].includes(peer),
  )
  shutOut(ctx, peer, reason, hasInvited)
}

/** Whether the leader may revoke a peer of its own accord. The founder has to stay, as it signs the run's later stages. */
function isExpendable(ctx: StepContext, peer: PeerId): boolean {
  const { lead, setup } = ctx.state
  if (lead === null || peer === setup.self.id || peer === setup.founder) return false
  return holdsLease(ctx) && !isNeeded(ctx, peer)
}

function shutOut(ctx: StepContext, peer: PeerId, reason: string, alone = false): void {
  if (isNeeded(ctx, peer)) return
  evict(ctx, peer, false, reason)
  propose(ctx, { kind: 'revoke', who: peer, reason, ...(alone && { alone }) })
  removeIdleWorker(ctx, peer)
}

/** The peers among `who` and everyone who joined by that invitation that can be revoked and are not yet. */
function notYetRevoked({ members, revoked }: LedgerState, who: PeerId, founder: PeerId): readonly PeerId[] {
  const cameBy = memberList(members).filter(({ through }) => through?.invitation === who)
  const named = [who, ...cameBy.map(({ id }) => id)].filter((peer) => peer !== founder)
  // The certificates of a site's machines depend on its first one.
  const ofSites = memberList(members).filter((member) => named.includes(siteOf(member)))
  const all = [...new Set([...named, ...ofSites.map(({ id }) => id)])]
  return all.filter((peer) => peer !== founder && revoked[peer] === undefined)
}

/** Whether no majority would be left. A leader counts only voters that answer it: others may be gone for good. */
function isNeeded(ctx: StepContext, peer: PeerId): boolean {
  const { lead, replica, setup, connected } = ctx.state
  if (replica === null) return false
  const answers = (id: PeerId) => connected.includes(id) && ctx.at - progressOf(ctx, id).beat < doubtMs
  const members = presentMembers(lead?.head ?? replica.ledger).map(({ id }) => id)
  const there = members.filter((id) => lead === null || id === setup.self.id || answers(id))
  return isIndispensable(replica.configuration, peer, there)
}
