// Both sides of joining a run: asks another peer for admission, and answers peers that ask. Runs that are
// open to everyone use hello for this; all others use the admission protocol.
import type { Connection, IdentifyResult } from '@libp2p/interface'
import { type PeerId, peerId } from '../../base/ids.js'
import { isTemporary } from '../../protocol/ports/admission.js'
import type { Hello, HelloAnswer, JoinAnswer, MeshHandlers } from '../../protocol/ports/mesh.js'
import { PROTOCOL_VERSION, versionRefusal } from '../../protocol/wire/envelope.js'
import type { Connections } from '../connections.js'
import { HelloProtocol } from '../direct/hello.js'
import type { Meter } from '../flow/meter.js'
import { versionIn } from '../user-agent.js'
import type { AdmissionControl } from './admission-control.js'
import type { ConnectedPeers } from './connected-peers.js'
import type { Gater } from './connection-gater.js'

/** Identify takes two round trips. If it takes longer than this, a mismatch is reported when it arrives. */
const VERSION_WAIT_MS = 2_000

export interface JoinProtocolOptions {
  /** Null if the run is open to everyone. */
  readonly admissionControl: AdmissionControl | null
  readonly gater: Gater
  readonly meter: Meter
  readonly connections: Connections
  readonly connectedPeers: ConnectedPeers
  readonly handlers: Pick<MeshHandlers, 'hello' | 'refused'>
  readonly isRelay: (peer: PeerId) => boolean
  readonly malformed: (from: PeerId, error: unknown) => void
}

export class JoinProtocol {
  readonly #hello: HelloProtocol
  /**
   * The protocol versions that others announce through libp2p's identify, which works between all releases. By
   * connection, because a peer keeps its id when it is upgraded.
   */
  readonly #versions = new WeakMap<Connection, PromiseWithResolvers<number | null>>()

  constructor(private readonly parts: JoinProtocolOptions) {
    const { meter, malformed } = parts
    this.#hello = new HelloProtocol(meter, (from, hello) => this.#answerHello(from, hello), malformed)
  }

  /** Handles an incoming hello. */
  get handle(): HelloProtocol['handle'] {
    return this.#hello.handle
  }

  /** Asks a connected peer to let this one join. Rejects if the answer is missing or malformed. */
  request(peer: PeerId, hello: Hello): Promise<JoinAnswer> {
    const { admissionControl } = this.parts
    return admissionControl === null
      ? this.#sendHello(peer, hello)
      : this.#requestAdmission(admissionControl, peer)
  }

  /** Admission by ticket does not compare protocol versions, so a member with another one is noticed here. */
  identified({ connection, agentVersion }: IdentifyResult): void {
    const { admissionControl, gater, handlers } = this.parts
    const [peer, version] = [peerId(connection.remotePeer.toString()), versionIn(agentVersion)]
    this.#versionOn(connection).resolve(version)
    if (version === null || version === PROTOCOL_VERSION) return
    if (!admissionControl?.isAdmitted(peer) || gater.isForeign(peer)) return
    gater.setForeign(peer, versionRefusal(version))
    // It has not told its name, so its address has to show which machine to upgrade.
    const address = connection.remoteAddr.toString()
    const place = /p2p-circuit|^\/webrtc/.test(address) ? 'behind a relay' : `at ${address.split('/')[2]}`
    handlers.refused(peer, 'peer', `it is ${place}; ${versionRefusal(version)}`)
  }

  #versionOn(connection: Connection): PromiseWithResolvers<number | null> {
    return this.#versions.getOrInsertComputed(connection, () => Promise.withResolvers())
  }

  async #withVersion(answer: HelloAnswer, connection: Connection): Promise<JoinAnswer> {
    const { promise, resolve } = this.#versionOn(connection)
    const timer = setTimeout(() => resolve(null), VERSION_WAIT_MS)
    const version = (await promise.finally(() => clearTimeout(timer))) ?? PROTOCOL_VERSION
    return version === PROTOCOL_VERSION ? answer : { ...answer, otherVersion: version }
  }

  async #sendHello(peer: PeerId, hello: Hello): Promise<JoinAnswer> {
    const { connectedPeers, gater, isRelay, connections } = this.parts
    const connection = connectedPeers.connectionTo(peer)
    if (connection === undefined) throw new Error(`Cannot say hello to ${peer}: it is not connected.`)
    const answer = await this.#hello.sendHello(connection, hello)
    if (answer.accepted) {
      gater.setOurs(peer)
    } else if (!answer.later) {
      gater.setForeign(peer, answer.reason)
      const refusal = await this.#withVersion(answer, connection)
      // Keep the connection to a relay, which may belong to another run.
      if (!isRelay(peer)) connections.hangUp(peer)
      return refusal
    }
    return answer
  }

  async #requestAdmission(admissionControl: AdmissionControl, peer: PeerId): Promise<JoinAnswer> {
    const [connection] = this.parts.connections.to(peer)
    if (connection === undefined)
      throw new Error(`Cannot request admission from ${peer}: it is not connected.`)
    const result = await admissionControl.request(connection)
    if ('refusal' in result)
      return {
        accepted: false,
        reason: result.words,
        later: isTemporary(result.refusal),
        refusal: result.refusal.kind,
      }
    const { genesis, leader, leaderAddresses } = result.admitted
    return this.#withVersion({ accepted: true, genesis, leader, leaderAddresses }, connection)
  }

  #answerHello(from: PeerId, hello: Hello): HelloAnswer {
    const { admissionControl, gater, handlers } = this.parts
    if (admissionControl !== null) return admissionControl.rejectHello(from)
    const answer = handlers.hello(from, hello)
    if (answer.accepted) {
      gater.setOurs(from)
    } else if (!answer.later) {
      gater.setForeign(from, answer.reason)
      handlers.refused(from, 'hello', answer.reason)
    }
    return answer
  }
}
