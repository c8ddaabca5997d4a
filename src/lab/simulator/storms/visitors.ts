// Machines that show tickets to random members during a storm, two at a time, and the invariant on what they are told.
//
// Signatures, expiry and scope do not depend on a swarm's state, so these tickets are all genuine.

import type { Dice } from '../../../base/dice.js'
import { type PeerId, peerId } from '../../../base/ids.js'
import { TicketChecks } from '../../../peer/runtime/ticket-checks.js'
import type { InvitationUsed } from '../../../protocol/core/ledger/entries.js'
import type { Applicant } from '../../../protocol/core/ledger/tickets.js'
import type { TicketVerdict } from '../../../protocol/ports/admission.js'
import { MAX_TICKET_HOPS } from '../../../protocol/wire/admission-handshake.js'
import { violated } from '../invariants/invariant-violation.js'
import type { SimulatedPeer } from '../peer.js'
import { Processes } from '../processes.js'
import type { SimulatedSwarm } from '../swarm.js'
import type { Counter } from './coverage.js'

/** Enough to outlast the faults of most storms. */
const arrivals = 60
/** A new ticket follows after this many arrivals, so that last uses and revocations meet all kinds of faults. */
const arrivalsPerTicket = 5

export class Visitors {
  readonly #processes: Processes
  readonly #tickets: InvitationUsed[] = []
  readonly #admitted: Applicant[] = []
  readonly #refused: Applicant[] = []
  #violation: string | null = null
  #machines = 0

  constructor(
    private readonly swarm: SimulatedSwarm,
    private readonly dice: Dice,
    private readonly counter: Counter,
  ) {
    this.#processes = new Processes(swarm.clock, dice.roll, (peer, event) => swarm.handle(peer, event))
  }

  arriveSoon(arrival = 0): void {
    const { swarm, dice } = this
    swarm.clock.after(dice.between(50, 1_000), () => {
      if (swarm.invariants.ledger.finished !== null || arrival === arrivals) return
      if (arrival % arrivalsPerTicket === 0) this.#tickets.push(this.#newTicket())
      const through = dice.pick(this.#tickets.slice(-2)) ?? this.#tickets[0]
      if (dice.chance(0.1)) this.#revoke(through.invitation)
      void this.#show(this.#machine(through))
      void this.#show(dice.chance(0.7) ? this.#machine(through) : this.#invitedByRefused(through))
      this.arriveSoon(arrival + 1)
    })
  }

  /** @throws InvariantViolation if any visitor got a wrong verdict */
  check(): void {
    if (this.#violation !== null) violated(this.#violation)
  }

  /** A ticket from any peer, which the storm may revoke too. */
  #newTicket(): InvitationUsed {
    const peers = [...this.swarm.peers.values()]
    const limits = this.dice.pick([{}, { uses: 1 }, { uses: 3 }, { uses: 1, role: 'worker' }] as const)
    return {
      invitation: peerId(`ticket-${this.#tickets.length}`),
      by: (this.dice.pick(peers) ?? peers[0]).id,
      limits,
    }
  }

  #machine(through: InvitationUsed): Applicant {
    return { id: peerId(`visitor-${this.#machines++}`), through, signers: [] }
  }

  /** Assumes that a refused machine has got hold of a certificate anyway. */
  #invitedByRefused(otherwise: InvitationUsed): Applicant {
    const signer = this.dice.pick(this.#refused)
    if (signer === undefined) return this.#machine(otherwise)
    const through = { invitation: peerId(`ticket-of-${signer.id}`), by: signer.id }
    return { ...this.#machine(through), signers: [...signer.signers, signer] }
  }

  #revoke(who: PeerId): void {
    const leader = this.swarm.leader()
    if (leader !== null) this.swarm.inject(leader, leader, { type: 'shut-out', who, reason: 'it was leaked' })
  }

  async #show(applicant: Applicant): Promise<void> {
    const member = this.dice.pick(
      [...this.swarm.peers.values()].filter((one) => one.running && !one.isPaused),
    )
    if (member === undefined) return
    const isVisit = this.dice.chance(0.2)
    const wasBarred = this.#isBarred(applicant)
    const verdict = await this.#ask(member, applicant, isVisit, [])
    this.counter.count('ticket', verdict)
    if (verdict === 'unconfirmed') return
    const fault =
      verdict === 'confirmed' ? this.#admit(applicant, isVisit, wasBarred) : this.#refuse(applicant)
    if (fault !== null)
      this.#violation ??= `${member.name} told ${applicant.id} "${verdict}", although ${fault}`
  }

  /** Returns what is wrong with that, or null. */
  #admit(applicant: Applicant, isVisit: boolean, wasBarred: boolean): string | null {
    const { id, through } = applicant
    if (wasBarred) return 'its ticket was void before it came'
    if (through?.limits?.uses === undefined) return null
    const hasUse = this.#usersOf(through).includes(id)
    if (isVisit) return hasUse ? 'a mere visit has taken a use' : null
    if (!hasUse) return 'its use is not committed'
    this.#admitted.push(applicant)
    const { length } = this.#admitted.filter((one) => one.through === through)
    return length > through.limits.uses ? `that makes ${length} machines with ${through.invitation}` : null
  }

  #refuse(applicant: Applicant): string | null {
    this.#refused.push(applicant)
    return this.#isBarred(applicant) ? null : 'its ticket is valid'
  }

  /** Judges by all that is committed, and without the core's own functions, which could be wrong. */
  #isBarred({ id, through, signers }: Applicant): boolean {
    const { revoked } = this.swarm.invariants.ledger
    if (through === null || signers.length > 0 || through.invitation in revoked || through.by in revoked)
      return true
    return this.#usersOf(through).filter((user) => user !== id).length >= (through.limits?.uses ?? Infinity)
  }

  #usersOf({ invitation }: InvitationUsed): readonly PeerId[] {
    return this.swarm.invariants.ledger.redeemed?.[invitation] ?? []
  }

  /** Never resolves if the member dies first. */
  async #ask(
    member: SimulatedPeer,
    applicant: Applicant,
    isVisit: boolean,
    path: readonly PeerId[],
  ): Promise<TicketVerdict> {
    const driver = member.memory?.driver
    if (driver === undefined || !member.running) return 'unconfirmed'
    const checks = new TicketChecks(this.#processes.worldOf(member))
    checks.core = driver
    const candidates = driver.state.connected.filter(
      (id) => path.length < MAX_TICKET_HOPS && !path.includes(id),
    )
    const ask = async (id: PeerId): Promise<TicketVerdict> => {
      await this.#processes.passed(member, this.dice.between(1, 100))
      const next = this.swarm.network.reachable(member, id)
      return next === undefined ? 'unconfirmed' : this.#ask(next, applicant, isVisit, [...path, member.id])
    }
    return checks.check({ applicant, isVisit, candidates, ask })
  }
}
