// Invariants of terms (Raft, section 5): each term has one leader, which was elected by durable votes of a
// majority and has every committed entry.

import type { PeerId, Term } from '../../../base/ids.js'
import type { LeaderState } from '../../../protocol/core/leader-state.js'
import { allVoters } from '../../../protocol/core/ledger/configuration.js'
import type { Configuration, LedgerState } from '../../../protocol/core/ledger/ledger.js'
import { lastPoint, termAt } from '../../../protocol/core/ledger/log.js'
import type { LogPoint } from '../../../protocol/core/messages.js'
import type { PeerState, Replica } from '../../../protocol/core/state.js'
import { mayLead } from '../../../protocol/core/terms.js'
import type { SimulatedPeer } from '../peer.js'
import { checkLeadBounds } from './bounds.js'
import { violated } from './invariant-violation.js'

/** Number of entries that a new voter may lack, as some are always in transit. */
const maxBehind = 100

const formerReplica = 'that is a worker; if it was a replica once, docs/limits.md states this under "Trust"'

/** Keeps track of every leader and every vote. */
export class LeaderInvariants {
  readonly #leaderOf = new Map<Term, PeerId>()
  /**
   * The newest term in which a voter became a candidate, or that it learned from a supposed replica. Nobody
   * may be in a later one.
   */
  #newestTerm: Term = 0
  readonly #voteOf = new Map<string, PeerId>()

  constructor(private readonly peers: ReadonlyMap<PeerId, SimulatedPeer>) {}

  /** @param ledger the committed ledger */
  checkTerm(
    { id, name }: SimulatedPeer,
    state: PeerState,
    before: PeerState | undefined,
    { members }: LedgerState,
  ): void {
    if (state.term < (before?.term ?? 0) && state.generation === before?.generation && state.replica !== null)
      violated(`the term of ${name} fell from ${before?.term} to ${state.term}`)
    if (state.term <= this.#newestTerm) return
    // A peer that was cut off may still trust a former replica that was evicted and came back as
    // a worker, which may lie.
    const trusted = (peer: PeerId): boolean =>
      before !== undefined && mayLead({ state: before, effects: [], at: 0, date: 0 }, peer)
    const isMisled = members.some((member) => !member.replica && trusted(member.id))
    if (state.vote === id || (state.replica !== null && isMisled)) this.#newestTerm = state.term
    else if (state.replica !== null)
      violated(`${name} is in term ${state.term}, in which no voter was a candidate`)
  }

  /** A vote must be durable before it is sent. */
  voted({ id, name, disk }: SimulatedPeer, term: Term): void {
    const { hard } = disk
    if (hard.term < term) violated(`${name} votes in term ${term} before the term is durable`)
    const vote = hard.term === term ? hard.vote : null
    const key = `${id} ${term}`
    const first = this.#voteOf.get(key) ?? vote
    if (first === null) return
    if (vote !== null && vote !== first) violated(`${name} votes for ${first} and ${vote} in term ${term}`)
    this.#voteOf.set(key, first)
  }

  /** A replica follows only the leader of its term. */
  checkFollowed(name: string, { leader, term }: PeerState, { members }: LedgerState): void {
    const elected = this.#leaderOf.get(term)
    if (leader === null || elected === undefined || leader === elected) return
    const note = members.get(leader)?.replica === false ? ` (${formerReplica})` : ''
    violated(`${name} follows ${leader} in term ${term}, but its leader is ${elected}${note}`)
  }

  /** The entries that a replica believes to match its leader's log do match (Raft, section 5.3). */
  checkMatched(name: string, { leader, term }: PeerState, replica: Replica): void {
    const leading = leader === null ? undefined : this.peers.get(leader)?.memory?.driver.state
    if (leading?.lead?.term !== term || leading.replica === null) return
    const here = termAt(replica, replica.matched)
    const there = termAt(leading.replica, replica.matched)
    if (here !== null && there !== null && here !== there)
      violated(
        `${name} believes that entry ${replica.matched} of term ${here} matches its leader's, which has term ${there}`,
      )
  }

  /**
   * @param newestBefore returns the newest entry committed anywhere before a term;
   * undefined if there was none
   */
  checkLead(
    name: string,
    state: PeerState,
    lead: LeaderState,
    before: PeerState | undefined,
    newestBefore: (term: Term) => LogPoint | undefined,
  ): void {
    const { replica } = state
    const self = state.setup.self.id
    const other = this.#leaderOf.getOrInsert(lead.term, self)
    if (other !== self) violated(`term ${lead.term} has two leaders: ${other} and ${self}`)
    if (replica === null) return violated(`${name} leads without having the ledger`)
    if (before?.lead?.term !== lead.term) {
      checkComplete(name, replica, newestBefore(lead.term))
      this.#checkElected(self, lead.term, replica)
    }
    const { index } = replica.ledger
    if (index > (before?.replica?.ledger.index ?? index) && replica.ledger.term < lead.term)
      violated(
        `${name} commits entry ${index} of term ${replica.ledger.term} before any entry of its own term`,
      )
    if (replica.configuration !== before?.replica?.configuration) this.#checkVoters(name, replica, before)
    checkLeadBounds(name, lead)
  }

  /** The leader has votes from a majority, each of which was durable before it was sent. */
  #checkElected(self: PeerId, term: Term, { configuration }: Replica): void {
    const granted = allVoters(configuration).filter((voter) => this.#voteOf.get(`${voter} ${term}`) === self)
    if (!isMajorityOf(configuration, granted))
      violated(`${self} leads term ${term} with durable votes only from ${granted.join(', ') || 'nobody'}`)
  }

  /** New voters must have caught up with the ledger. */
  #checkVoters(name: string, { configuration, ledger }: Replica, before: PeerState | undefined): void {
    const known =
      before?.replica === null || before === undefined ? [] : allVoters(before.replica.configuration)
    for (const id of configuration.next ?? []) {
      const peer = this.peers.get(id)
      // The leader may not know yet that a peer has just died.
      if (known.includes(id) || peer?.memory == null || peer.id !== id) continue
      const lacks = ledger.index - lastPoint(peer.disk.log).index
      if (peer.memory.driver.state.replica === null || lacks > maxBehind)
        violated(`${name} makes ${peer.name} a voter before it has caught up`)
    }
  }
}

/**
 * A new leader has every entry that was committed in earlier terms (Raft, section 5.4.3). Entries of later
 * terms do not count: delayed votes may elect a leader when a later term already has one.
 */
function checkComplete(name: string, replica: Replica, newest: LogPoint | undefined): void {
  if (newest === undefined || newest.index <= replica.base.index) return
  if (termAt(replica, newest.index) !== newest.term)
    violated(`${name} leads without entry ${newest.index}, which is committed`)
}

/**
 * Whether these peers are a majority of every set of voters. Does not use the core's own
 * function, which could be wrong.
 */
export const isMajorityOf = ({ voters, next }: Configuration, peers: readonly PeerId[]): boolean =>
  [voters, next ?? voters].every(
    (set) => 2 * set.filter((voter) => peers.includes(voter)).length > set.length,
  )
