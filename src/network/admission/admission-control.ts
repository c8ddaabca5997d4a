// Enforces admission to a run: until a peer has proved that it belongs there, the admission protocol is all
// it may use.

import type { identify } from '@libp2p/identify'
import type { Connection, PeerId as RemoteId, Stream } from '@libp2p/interface'
import { type PeerId, peerId } from '../../base/ids.js'
import {
  type AdmissionDecision,
  type AdmissionPolicy,
  isTemporary,
  type Refusal,
} from '../../protocol/ports/admission.js'
import type { HelloAnswer } from '../../protocol/ports/mesh.js'
import { MalformedMessage } from '../../protocol/wire/codec.js'
import { CONTROL_PROTOCOL } from '../direct/control.js'
import { asError } from '../errors.js'
import type { Meter } from '../flow/meter.js'
import { ADMISSION_PROTOCOL, OPEN_TO, VISIT_PROTOCOL } from './access.js'
import { AdmissionExchange, OTHER_RUN } from './admission-exchange.js'
import type { Gater } from './connection-gater.js'
import { TicketProtocol } from './ticket-protocol.js'

/** How long a peer may stay connected without being admitted. Admission takes two round trips. */
const TIMEOUT_MS = 8_000
/** How long a visitor may stay. All checks of `skein doctor` together take under a minute. */
const VISIT_MS = 120_000
/** Leaves a few round trips for the final answer to arrive before the connection is closed. */
const HANG_UP_DELAY_MS = 1_000
/** How many streams of one peer may wait for its admission: one per protocol, and a few to spare. */
const MAX_WAITING_STREAMS = 16

type Registrar = Parameters<ReturnType<typeof identify>>[0]['registrar']
type Handler = ReturnType<Registrar['getHandler']>['handler']

/** The answer to an admission request: the genesis and the leader, or a refusal. */
export type AdmissionResult =
  | { readonly admitted: Extract<AdmissionDecision, { admission: unknown }>['admission'] }
  | { readonly refusal: Refusal; readonly words: string }

export interface AdmissionControlOptions {
  readonly policy: AdmissionPolicy
  readonly gater: Gater
  readonly meter: Meter
  readonly self: PeerId
  /** Whether this peer was configured to use the peer as a relay. */
  readonly isRelay: (peer: PeerId) => boolean
  readonly connectionTo: (member: PeerId) => Connection | undefined
  readonly hangUp: (peer: PeerId, reason: string) => void
  /** Called once a peer counts as connected. */
  readonly admitted: (peer: PeerId) => void
  readonly revoked: (by: PeerId, reason: string) => void
  readonly refused: (from: PeerId, reason: string) => void
  readonly malformed: (from: PeerId, error: unknown) => void
}

export class AdmissionControl {
  readonly tickets: TicketProtocol
  /** Peers that are connected and admitted. */
  readonly #admitted = new Set<PeerId>()
  /** Peers that have proved that they belong to the run. They need not prove it again when they reconnect. */
  readonly #members = new Set<PeerId>()
  /** Connected peers with a valid ticket that only ask about the run. To the rest of this peer, they do not exist. */
  readonly #visitors = new Set<PeerId>()
  readonly #waiting = new Map<PeerId, ((isIn: boolean) => void)[]>()
  readonly #timers = new Map<PeerId, NodeJS.Timeout>()
  #closed = false

  constructor(private readonly parts: AdmissionControlOptions) {
    const members = () => [...this.#admitted].filter((peer) => this.#members.has(peer))
    this.tickets = new TicketProtocol(parts.policy, parts.meter, members, parts.connectionTo)
  }

  /** A libp2p service whose only job is to wrap the handlers of all protocols. */
  readonly service = ({ registrar }: { readonly registrar: Registrar }): object => {
    const getHandler = registrar.getHandler.bind(registrar)
    registrar.getHandler = (protocol) => {
      const { handler, options } = getHandler(protocol)
      if (OPEN_TO.anyone.includes(protocol)) return { handler, options }
      return { handler: this.#guarded(handler, protocol), options }
    }
    return {}
  }

  isAdmitted(peer: PeerId): boolean {
    return this.#admitted.has(peer)
  }

  readonly isMemberOrRelay = (connection: Connection): boolean =>
    this.#members.has(idOf(connection)) || this.parts.isRelay(idOf(connection))

  isVisitor(peer: PeerId): boolean {
    return this.#visitors.has(peer)
  }

  /** Called for the first connection to a peer. */
  connected(peer: PeerId): void {
    if (this.parts.isRelay(peer)) return
    if (this.#members.has(peer)) return this.#admit(peer)
    this.#startTimeout(peer)
    if (!this.parts.policy.isIn) this.parts.policy.arrived(peer)
  }

  /**
   * Called for every new connection. If this peer dialed, it has to request admission. Relays are asked even
   * before this peer has entered its run: they may be members that relay for members only.
   */
  opened(connection: Connection): void {
    if (connection.direction !== 'outbound') return
    if (this.parts.policy.isIn || this.parts.isRelay(idOf(connection))) this.#requestInBackground(connection)
  }

  /**
   * Called when this peer enters its run: requests admission from the peers that it is connected to already.
   */
  entered(connections: readonly Connection[]): void {
    for (const connection of connections) {
      if (!this.#admitted.has(idOf(connection))) this.#requestInBackground(connection)
    }
  }

  disconnected(peer: PeerId): void {
    this.#admitted.delete(peer)
    this.#visitors.delete(peer)
    this.#resolveWaiting(peer, false)
    this.parts.policy.left(peer)
  }

  /** Disconnects the peers that no longer belong to the run. */
  reconsider(): void {
    for (const peer of [...this.#members]) {
      if (this.parts.policy.stands(peer)) continue
      this.#members.delete(peer)
      this.parts.gater.refuse(peer)
      // The delay gives the leader time to tell the peer why.
      this.#hangUpSoon(peer, 'it was removed from the run')
    }
  }

  close(): void {
    this.#closed = true
    for (const peer of [...this.#timers.keys()]) this.#resolveWaiting(peer, false)
  }

  /** Resolves with whether the peer is admitted, once a pending request has been decided. */
  waitForAdmission(peer: PeerId): Promise<boolean> {
    if (this.#admitted.has(peer)) return Promise.resolve(true)
    if (!this.#timers.has(peer) || this.#visitors.has(peer)) return Promise.resolve(false)
    const waiting = this.#waiting.get(peer) ?? []
    if (waiting.length >= MAX_WAITING_STREAMS) return Promise.resolve(false)
    return new Promise((resolve) => this.#waiting.set(peer, [...waiting, resolve]))
  }

  /** Requests admission. Rejects if the answer is missing or malformed. */
  async request(connection: Connection): Promise<AdmissionResult> {
    const { policy, meter, self } = this.parts
    const to = idOf(connection)
    const signal = AbortSignal.timeout(TIMEOUT_MS)
    const protocol = policy.isVisitor ? VISIT_PROTOCOL : ADMISSION_PROTOCOL
    let stream: Stream
    try {
      stream = await connection.newStream(protocol, { signal, runOnLimitedConnection: true })
    } catch (error) {
      // A peer without this protocol is in a run that is open to everyone, so not in this one. A relay may be
      // in no run at all.
      const isUnsupported = asError(error).name === 'UnsupportedProtocolError'
      if (isUnsupported && !this.parts.isRelay(to)) return this.#refusedBy(to, { kind: 'refused' })
      throw error
    }
    meter.attach(stream, to, 'control')
    const exchange = new AdmissionExchange(stream, policy, this.tickets, self, to)
    const abort = () => stream.abort(new Error(`no answer within ${TIMEOUT_MS / 1000} s`))
    signal.addEventListener('abort', abort)
    try {
      const answer = await exchange.request()
      if ('refusal' in answer) {
        // The connection may stay open for many more requests.
        void stream.close().catch(() => {})
        return this.#refusedBy(to, answer.refusal)
      }
      await stream.close()
      checkOpen(connection)
      this.#verified(to)
      return { admitted: answer.admission }
    } catch (error) {
      stream.abort(asError(error))
      throw error
    } finally {
      signal.removeEventListener('abort', abort)
    }
  }

  /** Handles an admission request. */
  readonly handle = async (stream: Stream, connection: Connection): Promise<void> => {
    const from = idOf(connection)
    this.parts.meter.attach(stream, from, 'control')
    const exchange = new AdmissionExchange(stream, this.parts.policy, this.tickets, this.parts.self, from)
    const timer = setTimeout(() => stream.abort(new Error('no further message arrived')), TIMEOUT_MS)
    try {
      const decision = await exchange.decide(stream.protocol === VISIT_PROTOCOL)
      checkOpen(connection)
      const isLater = 'refusal' in decision && isTemporary(decision.refusal)
      if ('admission' in decision && decision.isVisitor) this.#beginVisit(from)
      else if ('admission' in decision) this.#verified(from)
      await exchange.answer(decision)
      await stream.close()
      if (isLater) this.#startTimeout(from)
      else if ('refusal' in decision)
        this.#refuse(from, describeRefusal(decision.refusal), decision !== OTHER_RUN)
    } catch (error) {
      if (error instanceof MalformedMessage) this.parts.malformed(from, error)
      stream.abort(asError(error))
    } finally {
      clearTimeout(timer)
    }
  }

  /** Rejects a hello, which peers without a ticket send as if the run were open to everyone. */
  readonly rejectHello = (from: PeerId): HelloAnswer => {
    this.#refuse(from, 'it came without a ticket')
    return { accepted: false, reason: 'it lets in only peers that have a ticket', later: false }
  }

  /** Requests admission in the background. Only a peer that is looking for its run waits for the answer. */
  #requestInBackground(connection: Connection): void {
    const { policy, refused, malformed } = this.parts
    const peer = idOf(connection)
    this.request(connection)
      .then((result) => {
        // This peer is looking for its run, and has found a member.
        if (!policy.isIn && ('admitted' in result || result.refusal.kind === 'unconfirmed'))
          policy.arrived(peer)
        if (
          'refusal' in result &&
          ['expired', 'revoked', 'used-up', 'closed', 'out-of-scope'].includes(result.refusal.kind)
        )
          refused(peer, `it does not admit this peer: ${result.words}`)
      })
      .catch((error) => {
        // The peer is gone or does not follow the protocol. The admission timeout takes care of it.
        if (error instanceof MalformedMessage) malformed(peer, error)
      })
  }

  #refusedBy(by: PeerId, refusal: Refusal): AdmissionResult {
    const words = this.parts.policy.explain(refusal)
    if (refusal.kind === 'revoked' && this.parts.policy.knows(by)) this.parts.revoked(by, words)
    if (isTemporary(refusal)) this.#startTimeout(by)
    else {
      this.parts.gater.setForeign(by, words)
      this.parts.hangUp(by, 'it does not admit this peer')
    }
    return { refusal, words }
  }

  #refuse(peer: PeerId, reason: string, isReported = true): void {
    this.parts.gater.refuse(peer)
    if (isReported) this.parts.refused(peer, reason)
    this.#hangUpSoon(peer, reason)
  }

  #hangUpSoon(peer: PeerId, reason: string): void {
    setTimeout(() => this.parts.hangUp(peer, reason), HANG_UP_DELAY_MS).unref()
  }

  #verified(peer: PeerId): void {
    this.#members.add(peer)
    this.parts.gater.setOurs(peer)
    this.#admit(peer)
  }

  #admit(peer: PeerId): void {
    if (this.#admitted.has(peer)) return
    this.#admitted.add(peer)
    this.#visitors.delete(peer)
    this.#resolveWaiting(peer, true)
    this.parts.admitted(peer)
  }

  #beginVisit(peer: PeerId): void {
    if (this.#admitted.has(peer) || this.#visitors.has(peer)) return
    this.#resolveWaiting(peer, false)
    this.#startTimeout(peer, VISIT_MS)
    this.#visitors.add(peer)
  }

  #startTimeout(peer: PeerId, afterMs = TIMEOUT_MS): void {
    if (this.#closed || this.#admitted.has(peer) || this.#visitors.has(peer)) return
    clearTimeout(this.#timers.get(peer))
    const expire = () => {
      this.#resolveWaiting(peer, false)
      this.parts.hangUp(peer, `it was not admitted within ${afterMs / 1000} s`)
    }
    this.#timers.set(peer, setTimeout(expire, afterMs))
  }

  #resolveWaiting(peer: PeerId, isIn: boolean): void {
    clearTimeout(this.#timers.get(peer))
    this.#timers.delete(peer)
    const waiting = this.#waiting.get(peer) ?? []
    this.#waiting.delete(peer)
    for (const resolve of waiting) resolve(isIn)
  }

  /**
   * Holds back a stream whose peer is still waiting for admission: the peer may learn that it was admitted
   * before this side has finished the exchange.
   */
  #guarded(handler: Handler, protocol: string): Handler {
    return async (stream, connection) => {
      const peer = idOf(connection)
      if (!this.#mayOpen(peer, protocol)) await this.waitForAdmission(peer)
      if (this.#mayOpen(peer, protocol)) return handler(stream, connection)
      stream.abort(new Error('the peer was not admitted'))
    }
  }

  #mayOpen(peer: PeerId, protocol: string): boolean {
    if (this.parts.isRelay(peer) && OPEN_TO.relay.includes(protocol)) return true
    if (this.#visitors.has(peer)) return OPEN_TO.visitor.includes(protocol)
    // A peer that has just been revoked may still ask the leader why.
    return this.#admitted.has(peer) && (this.#members.has(peer) || protocol === CONTROL_PROTOCOL)
  }
}

/** The reason as members record it in their own events. The refused peer is told less. */
function describeRefusal(refusal: Refusal): string {
  switch (refusal.kind) {
    case 'expired':
      return `its ticket expired on ${new Date(refusal.at).toISOString()}`
    case 'revoked':
      return 'it, its ticket, or the member that admitted it was revoked'
    case 'used-up':
      return 'its ticket has been used up'
    case 'closed':
      return 'its ticket was closed when a machine that held it was revoked'
    case 'out-of-scope':
      return 'its ticket is for another run of this founder, and not for the group'
    case 'refused':
    case 'later':
    case 'unconfirmed':
      return 'it could not prove that it belongs to this run'
  }
}

/** A peer that has left while its ticket was with the leader must not count as connected. */
function checkOpen({ status }: Connection): void {
  if (status !== 'open') throw new Error('the connection was lost')
}

const idOf = ({ remotePeer }: { readonly remotePeer: RemoteId }): PeerId => peerId(remotePeer.toString())
