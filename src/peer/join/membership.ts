// This peer's membership of its run: its certificates, whom it admits, and what it presents to be admitted.
//
// A ticket can sign nothing. Its holder gets a certificate, with which it can invite others and return without a leader,
// only after the leader has confirmed the ticket.

import { createHash, randomBytes } from 'node:crypto'
import type { PeerId, RunId } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import {
  type KeyPair,
  keyPairOfIdentity,
  keyPairOfSeed,
  verifySignature,
} from '../../network/admission/signatures.js'
import type { InvitationUsed, Limits } from '../../protocol/core/ledger/entries.js'
import type { Applicant, Entrant, TicketProblem } from '../../protocol/core/ledger/tickets.js'
import {
  type Admission,
  type AdmissionDecision,
  type AdmissionPolicy,
  type ConnectedMembers,
  type Credential,
  isTemporary,
  type Refusal,
  type TicketQuery,
  type TicketVerdict,
} from '../../protocol/ports/admission.js'
import {
  type Genesis,
  genesisText,
  originOf,
  parseGenesis,
  runIdOf,
} from '../../protocol/swarmfile/genesis.js'
import { compareStages, offerOf } from '../../protocol/swarmfile/stages.js'
import { MAX_TICKET_HOPS } from '../../protocol/wire/admission-handshake.js'
import {
  bearerStatement,
  type Chain,
  certify,
  covers,
  GROUP,
  type Invitation,
  isChainError,
  limitsOf,
  MAX_CHAIN,
  type Scope,
  scopeOf,
  siteInChain,
  type VerifiedChain,
  verifyChain,
} from '../../protocol/wire/certificates.js'
import { encode } from '../../protocol/wire/codec.js'
import { MAX_REVOKED } from '../../protocol/wire/fields.js'
import { realWorld } from '../real-world.js'
import { TicketChecks } from '../runtime/ticket-checks.js'
import { isSignedByFounder } from '../stages/succession.js'
import type { KnownLeader } from './founding.js'
import { refusalText } from './refusal-text.js'
import { Revocations } from './revocations.js'

export interface MembershipParts {
  readonly self: KeyPair
  /** The only run that this peer will join; null for a founder that has not created it yet. */
  readonly run: RunId | null
  /** The invitation from a ticket. */
  readonly invitation: Invitation | null
  /** The certificates received in an earlier start. */
  readonly chain: Chain | null
  /** Stores a chain for the next start. */
  readonly keep: (chain: Chain) => void
  /** The stage of the run in this peer's folder, if it has one. */
  readonly stage?: Genesis
  /** If given, the id of the only stage that this peer will enter. */
  readonly only?: RunId
  /** Called when a member turns out to be in a later stage of the run. */
  readonly superseded?: (next: Genesis) => void
  /** The revocations known from an earlier start. */
  readonly revocations?: Revocations
  /** Whether this peer only asks about the run. */
  readonly isVisitor?: boolean
  /** ms since 1970. */
  readonly now: () => number
}

/** What is known about the run once this peer has joined it. */
interface Inside {
  readonly run: RunId
  readonly genesis: Genesis
  readonly leader: () => KnownLeader
}

/** How a peer has shown that it belongs to the run. */
interface Proof {
  readonly applicant: Applicant
  /**
   * Whether the leader has confirmed the admission; false for a ticket that was let through without the leader's word,
   * which earns no certificate.
   */
  readonly isConfirmed: boolean
}

export class Membership implements AdmissionPolicy {
  readonly checks = new TicketChecks(realWorld)
  readonly revocations: Revocations
  /** Whether a member has admitted this peer since it started. */
  wasAdmitted = false
  /** Peers that are connected while this one still looks for its run. */
  readonly arrivals = new Set<PeerId>()
  /** Told about each arrival. */
  search: { greet(peer: PeerId): void; lost(peer: PeerId): void } | null = null
  /** For each peer that proved its membership, how it did so. */
  readonly #proofs = new Map<PeerId, Proof>()
  /** How many tickets this peer has asked about. */
  #questions = 0
  #chain: Chain | null
  #inside: Inside | null = null

  private constructor(
    private readonly parts: MembershipParts,
    private readonly bearer: KeyPair | null,
  ) {
    const { chain, invitation, revocations = new Revocations() } = parts
    this.revocations = revocations
    // A member that is invited to the group shows that ticket, until it gets a certificate for it.
    const joinsGroup = chain && invitation && covers(invitation.chain, GROUP) && !covers(chain, GROUP)
    this.#chain = joinsGroup ? null : chain
  }

  static async of(parts: MembershipParts): Promise<Membership> {
    const { invitation } = parts
    return new Membership(parts, invitation === null ? null : await keyPairOfSeed(invitation.seed))
  }

  /**
   * Makes the membership of a peer that stores nothing, and shows its ticket every time. Null if the run is open to
   * everyone.
   */
  static async ofGuest(
    privateKey: Uint8Array,
    { run, invitation }: Pick<MembershipParts, 'run' | 'invitation'>,
    options: Pick<MembershipParts, 'superseded' | 'isVisitor'>,
  ): Promise<Membership | null> {
    if (invitation === null) return null
    const self = keyPairOfIdentity(privateKey)
    return Membership.of({ self, run, invitation, chain: null, keep: () => {}, ...options, now: Date.now })
  }

  get isVisitor(): boolean {
    return this.parts.isVisitor === true
  }

  get isIn(): boolean {
    return this.#inside !== null
  }

  /** The peer has joined the run, and admits others from now on. */
  enter(genesis: Genesis, leader: () => KnownLeader): void {
    this.#inside = { run: originOf(genesis, sha256), genesis, leader }
    if (genesis.founder === this.parts.self.id) this.#chain = []
    this.checks.hasFounded =
      genesis.founder === this.parts.self.id && this.parts.stage === undefined && !this.wasAdmitted
    this.revocations.add((genesis.continues?.revoked ?? []).map((who) => ({ who })))
    this.arrivals.clear()
    this.search = null
  }

  /** The invitation by which a peer joined, from its certificates; null for the founder and for strangers. */
  invitationOf(peer: PeerId): InvitationUsed | null {
    return peer === this.parts.self.id
      ? this.#ownPassage()
      : (this.#proofs.get(peer)?.applicant.through ?? null)
  }

  /** A new invitation to the current run, signed by this peer. Null if it is not a member yet or may not invite others. */
  invite(expires: number | null, limits?: Limits): Promise<Invitation | null> {
    const run = this.#run()
    if (run === null || this.#chain === null) return Promise.resolve(null)
    return invite(run, this.parts.self, this.#chain, expires, limits, offerOf(this.#inside?.genesis ?? {}))
  }

  sign(from: PeerId, to: PeerId): Uint8Array | null {
    const run = this.#run()
    if (run === null) return null
    return new Uint8Array(
      createHash('sha256')
        .update(encode(['skein: this run is meant', run, from, to]))
        .digest(),
    )
  }

  show(to: PeerId): Credential | null {
    const run = this.#run()
    if (this.#chain !== null) return { chain: this.#chain, bearer: null }
    const { self, invitation } = this.parts
    if (run === null || invitation === null || this.bearer === null) return null
    return { chain: invitation.chain, bearer: this.bearer.sign(bearerStatement(run, self.id, to)) }
  }

  async judge(
    from: PeerId,
    credential: Credential,
    members: ConnectedMembers,
    isVisit = false,
  ): Promise<AdmissionDecision> {
    const own = this.show(from)
    if (this.#inside === null || own === null) return { refusal: { kind: 'later' } }
    const { genesis, leader } = this.#inside
    const isVisitor = isVisit && isTicket(credential)
    const proof = await this.#examine(
      { holder: from, credential, isVisit: isVisitor, path: [] },
      genesis,
      members,
    )
    if ('kind' in proof) return { refusal: proof }
    const answer = { genesis: genesisText(genesis), ...leader(), credential: own }
    if (isVisitor) return { admission: { ...answer, membership: null }, isVisitor }
    this.#remember(from, proof)
    const membership = proof.isConfirmed ? this.#certificateFor(proof.applicant, credential) : null
    const revoked = isTicket(credential) && { revoked: this.revocations.all().slice(-MAX_REVOKED) }
    return { admission: { ...answer, membership, ...revoked } }
  }

  async accept(from: PeerId, admission: Admission, members: ConnectedMembers): Promise<Refusal | null> {
    const { credential, membership, revoked = [] } = admission
    const genesis = this.#genesisOf(admission.genesis)
    if (genesis === null || !this.#isOwnStage(genesis)) return { kind: 'refused' }
    const proof = await this.#examine(
      { holder: from, credential, isVisit: false, path: [] },
      genesis,
      members,
    )
    if ('kind' in proof) return isTemporary(proof) ? proof : { kind: 'refused' }
    this.#remember(from, proof)
    if (membership !== null) this.#take(membership, genesis.founder, this.parts.now())
    // A new peer trusts the first member anyway. Later, a revoked member could turn this one against all others.
    if (!this.wasAdmitted && this.parts.stage === undefined && this.#mayBeReplica(from))
      this.revocations.add(revoked)
    this.wasAdmitted = true
    return null
  }

  async confirm(query: TicketQuery, members: ConnectedMembers): Promise<TicketVerdict> {
    if (this.#inside === null) return 'unconfirmed'
    const applicant = this.#verify(query, this.#inside.genesis)
    if (!('kind' in applicant)) return this.#askLeader(query, applicant, members)
    const { kind } = applicant
    return kind === 'revoked' || kind === 'used-up' || kind === 'closed' ? kind : 'unconfirmed'
  }

  stands(peer: PeerId): boolean {
    const proof = this.#proofs.get(peer)
    return proof !== undefined && this.#problemOf(proof.applicant) === null
  }

  knows(peer: PeerId): boolean {
    return this.#proofs.has(peer) || this.checks.contacts.includes(peer)
  }

  /** Whether one of this member's own invitations is known to admit no more machines. */
  hasClosed(invitation: PeerId): boolean {
    const { id: by } = this.parts.self
    const { revocations } = this
    if (revocations.has(by)) return false
    // A plain worker has no ledger, but has seen the machines that came with its tickets.
    if (revocations.all().some(({ who }) => this.invitationOf(who)?.invitation === invitation)) return true
    return (
      this.#problemOf({ id: invitation, through: { invitation, by }, signers: [], showsTicket: true }) !==
      null
    )
  }

  explain(refusal: Refusal): string {
    const { run, invitation, now } = this.parts
    return refusalText(refusal, (invitation ?? this.#chain) === null ? null : run, now())
  }

  arrived(peer: PeerId): void {
    this.arrivals.add(peer)
    this.search?.greet(peer)
  }

  left(peer: PeerId): void {
    this.arrivals.delete(peer)
    this.search?.lost(peer)
  }

  /** A machine that is in stays in if its ticket is closed later. */
  #remember(peer: PeerId, proof: Proof): void {
    this.#proofs.set(peer, { ...proof, applicant: { ...proof.applicant, showsTicket: false } })
  }

  #run(): RunId | null {
    return this.#inside?.run ?? this.parts.run
  }

  #grounds(founder: PeerId, now: number) {
    return {
      run: this.#run() as RunId,
      founder,
      verify: verifySignature,
      isRevoked: this.revocations.voids,
      now,
    }
  }

  /** The rule of admission, whichever side has dialed: a certificate is enough, and a ticket needs the leader's word. */
  async #examine(query: TicketQuery, genesis: Genesis, members: ConnectedMembers): Promise<Proof | Refusal> {
    const applicant = this.#verify(query, genesis)
    if ('kind' in applicant) return applicant
    const known = this.#proofs.get(applicant.id)
    const wasConfirmed =
      known?.isConfirmed && known.applicant.through?.invitation === applicant.through?.invitation
    // Only a ledger shows whether a peer that was revoked alone has signed a certificate before or after that.
    const isProof = !applicant.showsTicket && !applicant.signers.some(({ id }) => this.revocations.has(id))
    if (isProof || wasConfirmed) return { applicant, isConfirmed: true }
    const answer = await this.#askLeader(query, applicant, members)
    // A revocation may have arrived in the meantime.
    const verdict = this.#problemOf(applicant) ?? answer
    if (verdict === 'confirmed') return { applicant, isConfirmed: true }
    // A visitor has nothing to give away, and the status of a run matters most when it has no leader.
    const isHarmless = this.isVisitor || (query.isVisit && applicant.through?.limits?.uses === undefined)
    const mayPass = verdict === 'unconfirmed' && (isHarmless || this.checks.isMember(applicant))
    return mayPass ? { applicant, isConfirmed: false } : this.#refusalOf(verdict, query.holder)
  }

  /**
   * Checks all that this peer can check alone. A member's certificate must be for the holder's key, and an invitation's
   * key must have signed for the holder and the member that it was shown to.
   */
  #verify(
    { holder, credential: { chain, bearer }, path }: TicketQuery,
    genesis: Genesis,
  ): Applicant | Refusal {
    const now = this.parts.now()
    const last = chain.at(-1)
    const signed = bearerStatement(this.#run() as RunId, holder, path.at(0) ?? this.parts.self.id)
    const proved = verifyChain(chain, this.#grounds(genesis.founder, now))
    if (proved.kind === 'forged') return { kind: 'refused' }
    const isOwn =
      last?.kind === 'invitation'
        ? bearer !== null && verifySignature(last.holder, signed, bearer)
        : (last?.holder ?? genesis.founder) === holder
    if (!isOwn) return { kind: 'refused' }
    if (proved.kind === 'expired') return { kind: 'expired', at: proved.at, now }
    if (isChainError(proved)) return this.#refusalOf('revoked', holder)
    const applicant = applicantOf(holder, chain, proved)
    const problem = this.#problemOf(applicant)
    if (problem !== null) return this.#refusalOf(problem, holder)
    return covers(chain, offerOf(genesis)) ? applicant : { kind: 'out-of-scope' }
  }

  #problemOf(applicant: Applicant): TicketProblem | null {
    const { id, through, signers } = applicant
    const { voids } = this.revocations
    const isVoid = (one: Entrant) => voids(one.id) || (one.through !== null && voids(one.through.invitation))
    if (this.revocations.has(id) || [...signers, applicant].some(isVoid)) return 'revoked'
    // The inviter is not among the signers if another member has issued the certificate.
    if (through !== null && voids(through.by) && !this.checks.isMember(applicant)) return 'revoked'
    return this.checks.problem(applicant)
  }

  #refusalOf(kind: Exclude<TicketVerdict, 'confirmed'>, holder: PeerId): Refusal {
    if (kind !== 'revoked') return { kind }
    const reason = this.checks.reasonAgainst(holder)
    return { kind, now: this.parts.now(), ...(reason !== undefined && { reason }) }
  }

  /** A peer that knows no leader asks the founder, or else another member at each attempt. */
  #askLeader(query: TicketQuery, applicant: Applicant, members: ConnectedMembers): Promise<TicketVerdict> {
    const path = [...query.path, this.parts.self.id]
    const mayAsk = (peer: PeerId) =>
      path.length <= MAX_TICKET_HOPS && !path.includes(peer) && this.#mayBeReplica(peer)
    const others = members.peers().filter(mayAsk)
    const turn = this.#questions++ % others.length
    const founder = others.filter((peer) => peer === this.#inside?.genesis.founder)
    const candidates = [...founder, ...others.slice(turn), ...others.slice(0, turn)]
    const ask = (member: PeerId) => members.ask(member, { ...query, path })
    return this.checks.check({ applicant, isVisit: query.isVisit, candidates, ask })
  }

  #mayBeReplica(peer: PeerId): boolean {
    return this.invitationOf(peer)?.limits?.role !== 'worker'
  }

  /** Whether this peer belongs in this stage of the run. A later stage is reported. */
  #isOwnStage(genesis: Genesis): boolean {
    const { stage, only, superseded } = this.parts
    const own = this.#inside?.genesis ?? stage ?? genesis
    const order = compareStages(genesis, own)
    if (order > 0) superseded?.(genesis)
    if (order !== 0 || offerOf(genesis) !== offerOf(own)) return false
    return only === undefined || only === runIdOf(genesis, sha256)
  }

  /** Issues a membership certificate, for a ticket or if the resulting chain would be shorter than the peer's own. */
  #certificateFor({ id: holder, through }: Applicant, credential: Credential): Chain | null {
    const run = this.#run()
    const { self } = this.parts
    const theirs = credential.chain
    if (run === null || this.#chain === null || !mayVouch(this.#chain)) return null
    if (!isTicket(credential) && this.#chain.length + 1 >= theirs.length) return null
    const scope = scopeOf(theirs)
    if (allowsLess(this.#chain, theirs) || !covers(this.#chain, scope)) return null
    const site = through?.limits?.site
    if (site !== undefined && site !== siteInChain(this.#chain, self.id)) return null
    const body = { holder, kind: 'member', expires: null, through, scope } as const
    return [...this.#chain, certify(run, self.id, body, self.sign)]
  }

  #take(chain: Chain, founder: PeerId, now: number): void {
    const { self, invitation, keep } = this.parts
    const proved = verifyChain(chain, this.#grounds(founder, now))
    if (isChainError(proved) || proved.kind !== 'member' || proved.holder !== self.id) return
    const before = this.#chain ?? invitation?.chain
    if (before !== undefined && (allowsLess(chain, before) || scopeOf(chain) !== scopeOf(before))) return
    // Otherwise any member could move this peer into a site of its own.
    if (proved.limits?.site !== limitsOf(before ?? [])?.site) return
    this.#chain = chain
    keep(chain)
  }

  /** A machine of a site has only its ticket until it meets another one. */
  #ownPassage(): InvitationUsed | null {
    const chain = this.#chain ?? this.parts.invitation?.chain ?? []
    const [last, by] = [chain.at(-1), chain.at(-2)?.holder ?? this.#inside?.genesis.founder]
    const passage = last?.kind === 'invitation' && by ? { invitation: last.holder, by } : last?.through
    return limited(passage ?? null, limitsOf(chain))
  }

  /** The founder is whoever signed the first of this peer's own certificates. */
  isFounder(peer: PeerId): boolean {
    const [first] = this.#chain ?? this.parts.invitation?.chain ?? []
    if (first === undefined) return peer === this.parts.self.id
    return !isChainError(verifyChain([first], { ...this.#grounds(peer, 0), isRevoked: () => false }))
  }

  /** Parses the genesis that another peer sent; null unless it is that of the expected run. */
  #genesisOf(text: string): Genesis | null {
    if (this.#inside !== null && text === genesisText(this.#inside.genesis)) return this.#inside.genesis
    try {
      const genesis = parseGenesis(text)
      if (originOf(genesis, sha256) !== this.#run()) return null
      return genesis.continues === undefined ||
        (this.isFounder(genesis.founder) && isSignedByFounder(genesis))
        ? genesis
        : null
    } catch {
      return null
    }
  }
}

/** Whether the holder of this chain may admit others: its ticket allows it and the chain is not too long. */
export function mayVouch(chain: Chain): boolean {
  return chain.length < MAX_CHAIN && limitsOf(chain)?.invites !== false
}

/** Whether changing from one chain to the other would restrict a peer to training. */
const allowsLess = (chain: Chain, than: Chain): boolean =>
  limitsOf(chain)?.role !== undefined && limitsOf(than)?.role === undefined

/** A new invitation to a run from a member with this chain; null if the member may not invite others. */
export async function invite(
  run: RunId,
  by: KeyPair,
  chain: Chain,
  expires: number | null,
  limits?: Limits,
  scope?: Scope,
): Promise<Invitation | null> {
  if (!mayVouch(chain)) return null
  const seed = new Uint8Array(randomBytes(32))
  const { id: holder } = await keyPairOfSeed(seed)
  const body = {
    holder,
    kind: 'invitation',
    expires,
    through: null,
    scope,
    ...(limits && { limits }),
  } as const
  const certificate = certify(run, by.id, body, by.sign)
  return { seed, chain: [...chain, certificate] }
}

const invitationOf = ({ kind, holder, by, through, limits }: VerifiedChain): InvitationUsed | null =>
  limited(kind === 'invitation' ? { invitation: holder, by } : through, limits)

const limited = (passage: InvitationUsed | null, limits: Limits | undefined): InvitationUsed | null =>
  passage === null || limits === undefined ? passage : { ...passage, limits }

const applicantOf = (id: PeerId, chain: Chain, proved: VerifiedChain): Applicant => ({
  id,
  through: invitationOf(proved),
  signers: chain.slice(0, -1).map(({ holder, through }) => ({ id: holder, through })),
  showsTicket: proved.kind === 'invitation',
})

const isTicket = ({ chain }: Credential): boolean => chain.at(-1)?.kind === 'invitation'
