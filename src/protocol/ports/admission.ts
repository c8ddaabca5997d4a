// Admission to runs that are not open to everyone: what the network needs from the code that knows the run
// and its members.
import type { PeerId } from '../../base/ids.js'
import type { TicketProblem } from '../core/ledger/tickets.js'
import type { Chain } from '../wire/certificates.js'
import type { Revocation } from '../wire/fields.js'

/** Proves that a peer belongs to the run. */
export interface Credential {
  readonly chain: Chain
  /**
   * If the chain ends with an invitation: a signature with the invitation's key, valid for these two peers
   * only.
   */
  readonly bearer: Uint8Array | null
}

export type Refusal =
  /** A peer that proved nothing gets no further explanation. */
  | { readonly kind: 'refused' }
  /** The other peer has not entered a run itself yet; worth asking again. */
  | { readonly kind: 'later' }
  /** Sent only to peers that were invited; `now` is the clock of the refusing peer, in ms since 1970. */
  | { readonly kind: 'expired'; readonly at: number; readonly now: number }
  /** The credential is for another run of the same founder. */
  | { readonly kind: 'out-of-scope' }
  | { readonly kind: 'revoked'; readonly now: number }
  | { readonly kind: 'used-up' }
  /** A machine that came with the ticket, or signed it, was revoked. */
  | { readonly kind: 'closed' }
  /** No leader has decided about the ticket yet; worth asking again. */
  | { readonly kind: 'unconfirmed' }

export const isTemporary = ({ kind }: Refusal): boolean => kind === 'later' || kind === 'unconfirmed'

export type TicketVerdict = TicketProblem | 'confirmed' | 'unconfirmed'

/** A ticket on its way to the leader. It is passed on with its proof, so that no member can make up a use. */
export interface TicketQuery {
  readonly holder: PeerId
  readonly credential: Credential
  /** Whether the holder only asks about the run, which takes no use of the ticket. */
  readonly isVisit: boolean
  /** The members that have passed it on, beginning with the one that it was shown to. */
  readonly path: readonly PeerId[]
}

/** The admitted peers that are connected. */
export interface ConnectedMembers {
  peers(): readonly PeerId[]
  /** Rejects if there is no answer. */
  ask(peer: PeerId, query: TicketQuery): Promise<TicketVerdict>
}

/** What an admitted peer is told. */
export interface Admission {
  readonly genesis: string
  readonly leader: PeerId | null
  readonly leaderAddresses: readonly string[]
  /** Proves that the admitting peer is a member too. */
  readonly credential: Credential
  /** A new certificate chain for the admitted peer, if it came with an invitation or a longer chain. */
  readonly membership: Chain | null
  /** For a new machine, which serves its neighbours before the leader has welcomed it. */
  readonly revoked?: readonly Revocation[]
}

/** A visitor may ask for the status and test its connection, but gets no certificate and no data. */
export type AdmissionDecision =
  { readonly admission: Admission; readonly isVisitor?: boolean } | { readonly refusal: Refusal }

export interface AdmissionPolicy {
  /** Whether this peer has entered its run. If so, it requests admission from every peer that it dials. */
  readonly isIn: boolean
  /** Whether this peer only asks about the run, as `skein status` and `skein doctor` do. */
  readonly isVisitor: boolean
  /** Identifies the run to peers that know it, and reveals nothing to others; null if no run is known. */
  sign(from: PeerId, to: PeerId): Uint8Array | null
  /** The credential to present to a peer that knows the run; null if there is none. */
  show(to: PeerId): Credential | null
  /** Decides whether to admit a peer. */
  judge(
    from: PeerId,
    credential: Credential,
    members: ConnectedMembers,
    isVisit?: boolean,
  ): Promise<AdmissionDecision>
  /** Called when another peer has admitted this one. Returns a refusal unless that peer is a member itself. */
  accept(from: PeerId, admission: Admission, members: ConnectedMembers): Promise<Refusal | null>
  /** Answers a member that passes a ticket on. */
  confirm(query: TicketQuery, members: ConnectedMembers): Promise<TicketVerdict>
  /** Whether a peer on either side of an admission still belongs to the run. */
  stands(peer: PeerId): boolean
  /** Explains another peer's refusal to the user of this one. */
  explain(refusal: Refusal): string
  /** An unknown peer has connected. Called only until this peer has entered its run. */
  arrived(peer: PeerId): void
  left(peer: PeerId): void
}
