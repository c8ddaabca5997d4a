// Gets the verdict on a ticket: from this peer's ledger if that settles it, and otherwise from the leader.
//
// Signatures cannot show that a ticket is still good, and a member may lag. So any member can refuse a ticket, but only
// the leader can confirm one.

import type { PeerId } from '../../base/ids.js'
import { heartbeatMs } from '../../protocol/core/deadlines.js'
import { ledgerWithUncommitted } from '../../protocol/core/following/member.js'
import { confirmsTicket } from '../../protocol/core/leading/membership/redeeming.js'
import { revocationOf } from '../../protocol/core/ledger/ledger.js'
import {
  type Applicant,
  needsUse,
  type Roster,
  type TicketProblem,
  ticketProblem,
} from '../../protocol/core/ledger/tickets.js'
import type { TicketVerdict } from '../../protocol/ports/admission.js'
import type { Driver } from './driver.js'
import type { World } from './world.js'

/** The verdict is part of a handshake, which may take twice as long. The holder then asks again. */
const patienceMs = 4_000
/** How often the leader looks whether a use has been committed. */
const lookMs = heartbeatMs / 20

export type Core = Pick<Driver, 'state' | 'dispatch'>

export interface TicketRequest {
  readonly applicant: Applicant
  readonly isVisit: boolean
  /** The connected members that may be asked. Without a known leader, the first one is. */
  readonly candidates: readonly PeerId[]
  readonly ask: (member: PeerId) => Promise<TicketVerdict>
}

export class TicketChecks {
  /** Null while the peer starts. */
  core: Core | null = null
  /** The ledger that this peer starts with, from its disk or from the previous stage. */
  stored: Roster | null = null
  /** The replicas that it remembers from its last start. */
  contacts: readonly PeerId[] = []
  /** Whom the founder has revoked while the run was stopped. Their tickets close before the ledger says so. */
  pending: Roster['revoked'] = {}
  /** Whether this process has founded the run. */
  hasFounded = false

  constructor(private readonly world: Pick<World, 'now' | 'later'>) {}

  get #roster(): Roster | null {
    return this.core?.state.replica?.ledger ?? this.stored
  }

  /** Returns why a peer was revoked, if this peer's committed ledger says so. */
  reasonAgainst(peer: PeerId): string | undefined {
    return this.#roster === null ? undefined : revocationOf(this.#roster, peer, null)
  }

  /** Returns what this peer's committed ledger holds against a machine. */
  problem(applicant: Applicant): TicketProblem | null {
    const roster = this.#roster
    if (roster === null) return null
    const revoked = applicant.showsTicket ? { ...roster.revoked, ...this.pending } : roster.revoked
    return ticketProblem({ ...roster, revoked }, applicant)
  }

  /**
   * Whether a leader has admitted this machine before. A member keeps showing its ticket until it meets one that may
   * sign its certificate, and there may be no leader without its vote.
   */
  isMember(applicant: Applicant): boolean {
    const { replica, replicas = [] } = this.core?.state ?? {}
    const roster = [replica && ledgerWithUncommitted(replica), this.stored].find((one) =>
      one?.members.has(applicant.id),
    )
    if (roster) return !needsUse(roster, applicant)
    return replicas.some(({ peer }) => peer === applicant.id) || this.contacts.includes(applicant.id)
  }

  async check({ applicant, isVisit, candidates, ask }: TicketRequest): Promise<TicketVerdict> {
    const problem = this.problem(applicant)
    if (problem !== null) return problem
    const { core } = this
    // Before the first entry, the founder knows all there is. So the others prepare their engines while it does.
    const isFounding = this.hasFounded && (core === null || core.state.replica?.ledger.index === 0)
    if (isFounding && (isVisit || applicant.through?.limits?.uses === undefined)) return 'confirmed'
    if (core?.state.lead) return this.#decide(core, applicant, isVisit)
    const next = candidates.find((one) => one === core?.state.leader) ?? candidates.at(0)
    if (next === undefined) return 'unconfirmed'
    return new Promise((resolve) => {
      const giveUp = () => resolve('unconfirmed')
      void ask(next).then(resolve, giveUp).finally(this.world.later(patienceMs, giveUp))
    })
  }

  async #decide(leader: Core, applicant: Applicant, isVisit: boolean): Promise<TicketVerdict> {
    const { now, later } = this.world
    if (!isVisit) leader.dispatch({ type: 'ticket-shown', applicant })
    const until = now() + patienceMs
    while (!confirmsTicket(leader.state, now(), applicant, isVisit)) {
      const problem = this.problem(applicant)
      if (problem !== null || leader.state.lead === null || now() >= until) return problem ?? 'unconfirmed'
      await new Promise<void>((resolve) => later(lookMs, resolve))
    }
    return 'confirmed'
  }
}
