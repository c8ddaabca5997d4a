// Admission to runs that are not open to everyone: what the network needs from the code that knows the run
// and its members.
import type { PeerId } from '../../base/ids.js'
import type {
  Admission,
  Credential,
  Refusal,
  TicketQuery,
  TicketVerdict,
} from '../wire/admission-handshake.js'

export type { Admission, Credential, Refusal, TicketQuery, TicketVerdict }

export const isTemporary = ({ kind }: Refusal): boolean => kind === 'later' || kind === 'unconfirmed'

/** The admitted peers that are connected. */
export interface ConnectedMembers {
  peers(): readonly PeerId[]
  /** Rejects if there is no answer. */
  ask(peer: PeerId, query: TicketQuery): Promise<TicketVerdict>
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
  /** Whether a peer has proved its membership, or is a replica that this one remembers from its last start. */
  knows(peer: PeerId): boolean
  /** Explains another peer's refusal to the user of this one. */
  explain(refusal: Refusal): string
  /** An unknown peer has connected. Called only until this peer has entered its run. */
  arrived(peer: PeerId): void
  left(peer: PeerId): void
}
