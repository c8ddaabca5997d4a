// What the ledger says about a machine's ticket: whether it is revoked, used up or closed.

import type { PeerId } from '../../../base/ids.js'
import { entriesOf, keysOf } from '../../../base/records.js'
import type { Revocation } from '../../wire/fields.js'
import { certificateRevocationOf, type LedgerState, type Member, memberList, revocationOf } from './ledger.js'

/** The part of the ledger that decides who may join. A later stage of the run inherits it. */
export type Roster = Pick<LedgerState, 'members' | 'revoked' | 'redeemed'>

/** A machine, and the invitation that it came with. */
export type Entrant = Pick<Member, 'id' | 'through'>

/** A machine whose certificates have been verified. `signers` are the members in its chain, without the founder. */
export interface Applicant extends Entrant {
  readonly signers: readonly Entrant[]
  /** Set if it shows a ticket, and not a member's certificate. */
  readonly showsTicket?: boolean
}

export type TicketProblem = 'revoked' | 'used-up' | 'closed'

/**
 * Returns why a machine may not be in the run, or null. Revocations and uses are permanent, so a problem in any
 * committed ledger is final, whereas only the leader's ledger can show that there is none.
 */
export function ticketProblem(roster: Roster, applicant: Applicant): TicketProblem | null {
  const { id, through, signers } = applicant
  if (revocationOf(roster, id, through) !== undefined) return 'revoked'
  if (signers.some((one) => certificateRevocationOf(roster, one.id, one.through) !== undefined))
    return 'revoked'
  // A member's inviter is not checked, because the leader revokes members one by one, as the quorum allows.
  if (roster.members.has(id)) return isUsedUp(roster, applicant) ? 'used-up' : null
  const strangers = [...signers, applicant].filter((one) => !roster.members.has(one.id))
  if (strangers.some((one) => one.through !== null && one.through.by in roster.revoked)) return 'revoked'
  if (strangers.some((one) => isUsedUp(roster, one))) return 'used-up'
  // A peer that was revoked alone still has its key. Only those whom it vouched for earlier may stay.
  const vouchedFor = [...signers.slice(1), applicant]
  if (signers.some(({ id }, at) => isRevoked(roster, id) && isNew(roster, vouchedFor[at]))) return 'revoked'
  if (!applicant.showsTicket || through === null || !isNew(roster, applicant)) return null
  return closedIn(roster).some((one) => one === through.invitation || one === through.by) ? 'closed' : null
}

const isRevoked = (roster: Roster, peer: PeerId): boolean => revocationOf(roster, peer, null) !== undefined

const isNew = (roster: Roster, { id, through }: Entrant): boolean =>
  !roster.members.has(id) && (through === null || !roster.redeemed?.[through.invitation]?.includes(id))

/** The tickets that revoked machines still hold: the invitations that they came with, and any under their own ids. */
function closedIn(roster: Roster): readonly PeerId[] {
  return entriesOf(usesIn(roster)).flatMap(([invitation, users]) => {
    const revoked = users.filter((peer) => isRevoked(roster, peer))
    return revoked.length === 0 ? [] : [invitation, ...revoked]
  })
}

/** For each invitation, the machines that are known to have come with it. */
export function usesIn({ redeemed, members }: Roster): NonNullable<Roster['redeemed']> {
  const uses = new Map(entriesOf(redeemed ?? {}).map(([invitation, users]) => [invitation, new Set(users)]))
  for (const { id, through } of memberList(members))
    if (through !== null)
      uses.set(through.invitation, (uses.get(through.invitation) ?? new Set<PeerId>()).add(id))
  return Object.fromEntries([...uses].map(([invitation, users]) => [invitation, [...users]]))
}

const usersOf = (roster: Roster, invitation: PeerId) => new Set(usesIn(roster)[invitation])

/** Whether a machine's ticket has a limited number of uses, none of which is this machine's yet. */
export const needsUse = (roster: Roster, { id, through }: Entrant): boolean =>
  through?.limits?.uses !== undefined && !usersOf(roster, through.invitation).has(id)

/** Whether other machines have taken all uses of this machine's ticket. */
export function isUsedUp(roster: Roster, { id, through }: Entrant): boolean {
  if (through?.limits?.uses === undefined) return false
  const users = usersOf(roster, through.invitation)
  return !users.has(id) && users.size >= through.limits.uses
}

/** Records that a machine has one of an invitation's uses. */
export function withUse(ledger: LedgerState, invitation: PeerId, peer: PeerId): LedgerState {
  const users = new Set([...(ledger.redeemed?.[invitation] ?? []), peer])
  return { ...ledger, redeemed: { ...ledger.redeemed, [invitation]: [...users] } }
}

export const revocationsIn = ({ revoked, members }: Roster): readonly Revocation[] => [
  ...memberList(members, 'absent')
    .filter(({ revokedAlone }) => revokedAlone !== undefined)
    .map(({ id }) => ({ who: id, alone: true }) as const),
  ...keysOf(revoked).map((who) => ({ who })),
]
