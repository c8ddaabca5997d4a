// Gets the verdict on a ticket: from this peer's ledger if that settles it, and otherwise from the leader.
//
// Signatures cannot show that a ticket is still good, and a member may lag. So any member can refuse a ticket, but only
// the leader can confirm one. In a hierarchical run that is the upper leader, so that uses count across clusters.

import type { PeerId } from '../../base/ids.js'
import { heartbeatMs } from '../../protocol/core/deadlines.js'
import { ledgerWithUncommitted } from '../../protocol/core/following/member.js'
import { confirmsTicket } from '../../protocol/core/leading/membership/redeeming.js'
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
  /** The cores of this peer's swarms, the upper one first; none while the peer starts. */
  cores: () => readonly Core[] = () => []
  /** The ledger that this peer starts with, from its disk or from the previous stage. */
  stored: Roster | null = null
  /** The replicas that it remembers from its last start. */
  contacts: readonly PeerId[] = []
  /** Whom the founder has revoked while the run was stopped. Their tickets close before the ledger says so. */
  pending: Roster['revoked'] = {}
  /** Whether this process has founded the run. */
  hasFounded = false

  constructor(private readonly world: Pick<World, 'now' | 'later'>) {}

  /** Returns what this peer's committed ledgers hold against a machine. */
  problem(applicant: Applicant): TicketProblem | null {
    const ledgers = this.cores().flatMap(({ state }) => state.replica?.ledger ?? [])
    const rosters = ledgers.length === 0 && this.stored !== null ? [this.stored] : ledgers
    const problems = rosters.map((one) =>
      ticketProblem(
        applicant.showsTicket ? { ...one, revoked: { ...one.revoked, ...this.pending } } : one,
        applicant,
      ),
    )
    return problems.find((problem) => problem !== null) ?? null
  }

  /**
   * Whether a leader has admitted this machine before. A member keeps showing its ticket until it meets one that may
   * sign its certificate, and there may be no leader without its vote.
   */
  isMember(applicant: Applicant): boolean {
    const states = this.cores().map(({ state }) => state)
    const logs = states.flatMap(({ replica }) => (replica === null ? [] : [ledgerWithUncommitted(replica)]))
    const roster = [...logs, this.stored].find((one) => one?.members.has(applicant.id))
    if (roster) return !needsUse(roster, applicant)
    const replicas = states.flatMap((state) => state.replicas.map(({ peer }) => peer))
    return [...replicas, ...this.contacts].includes(applicant.id)
  }

  async check({ applicant, isVisit, candidates, ask }: TicketRequest): Promise<TicketVerdict> {
    const problem = this.problem(applicant)
    if (problem !== null) return problem
    const cores = this.cores()
    const top = cores.find(({ state: { setup } }) => setup.isUpper || setup.run.hierarchy === undefined)
    // Before the first entry, the founder knows all there is. So the others prepare their engines while it does.
    const isFounding = this.hasFounded && (top === undefined || top.state.replica?.ledger.index === 0)
    if (isFounding && (isVisit || applicant.through?.limits?.uses === undefined)) return 'confirmed'
    if (top?.state.lead) return this.#decide(top, applicant, isVisit)
    const leader = cores
      .map(({ state }) => state.leader)
      .find((one) => one !== null && candidates.includes(one))
    const next = leader ?? candidates.at(0)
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
