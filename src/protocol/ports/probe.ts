// Measurements of the path to another peer, for users who want to know whether they could join.
import type { PeerId } from '../../base/ids.js'
import type { PathKind } from './paths.js'

/** A recognized reason why a peer cannot be reached by its key, and what its user can do about it. */
export interface Cause {
  readonly what: string
  readonly remedy: string
  /** Set if the trouble is with this machine's own way to the DHT, so that no other member would be reached either. */
  readonly isHere?: boolean
}

/** What skein knows about a failed dial besides its message. */
export interface Diagnosis {
  /** How the HTTP proxy was in the way, if it was. */
  readonly proxy?: 'needs-login' | 'refuses' | 'cannot-connect' | 'unusable'
  /** Why an address by key failed, if that is known. */
  readonly byKey?: Cause
}

/** Why an address could not be reached. */
export interface DialFailure extends Diagnosis {
  readonly reason: string
}

/** The result of dialling one address, whether or not its peer is already connected. */
export interface AddressProbe extends DialFailure {
  readonly address: string
  /** The peer that answered; null if none did. */
  readonly peer: PeerId | null
  readonly kind: PathKind
  /** Why no peer answered; empty if one did. */
  readonly reason: string
  /** Whether the port accepts connections at all; null if that was not or cannot be tested. */
  readonly portAnswers: boolean | null
  /** Set if the port has not even refused the connection. */
  readonly isSilent?: boolean
  /** Set if nobody answered there, but the peer has dialed this one. */
  readonly callsBack?: boolean
  readonly ms: number
}

/** What a peer says about itself and about the caller. */
export interface Introduction {
  /** Its protocol version; null if unknown. */
  readonly protocolVersion: number | null
  /** This peer's address as the other one sees it, after any address translation; null if unknown. */
  readonly seenAs: string | null
}

/** A bounded transfer to a peer and back. */
export interface Echo {
  /** The shortest of several round trips of one byte. */
  readonly roundTripMs: number
  /** The largest burst that came back complete, and the time that it took. */
  readonly bytes: number
  readonly ms: number
}

/** The result of another peer dialling this one. */
export interface DialBackResult {
  /** The address that worked; null if none did. */
  readonly at: string | null
  /** Why none worked; empty if one did. */
  readonly reason: string
}

export interface Probe {
  /** Dials an address. Never rejects, and has a time limit. */
  call(address: string): Promise<AddressProbe>
  /** Connects to a peer through a member that has admitted this one. Resolves with whether that worked. */
  detour(peer: PeerId): Promise<boolean>
  /** Asks a peer that has admitted this one to identify itself. Rejects if it does not. */
  introduce(peer: PeerId): Promise<Introduction>
  /** Measures the current path to a peer that has admitted this one. */
  echo(peer: PeerId): Promise<Echo>
  /** Asks a connected peer, possibly a relay, to dial this one. Rejects if it does not report the result. */
  callBack(peer: PeerId): Promise<DialBackResult>
}

/** The source address that a responder sees on datagrams from one local socket. */
export interface ObservedAddress {
  /** Host and port of the responder. */
  readonly responder: string
  /** The address and port that it saw; null if it did not answer. */
  readonly seen: { readonly address: string; readonly port: number } | null
}

/** The public addresses of one local socket, as seen by several responders. */
export interface ObservedAddresses {
  readonly localPort: number
  /** IPv4 addresses of this machine, without loopback. */
  readonly own: readonly string[]
  readonly sightings: readonly ObservedAddress[]
}
