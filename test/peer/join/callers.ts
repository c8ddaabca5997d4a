// Bare libp2p nodes that show a credential to a real peer and then try every protocol, whatever they were told.
import { mock } from 'node:test'
import { privateKeyFromProtobuf } from '@libp2p/crypto/keys'
import type { Connection, Stream } from '@libp2p/interface'
import type { Registrar } from '@libp2p/interface-internal'
import { noise } from '@libp2p/noise'
import { tcp } from '@libp2p/tcp'
import { multiaddr } from '@multiformats/multiaddr'
import { createLibp2p } from 'libp2p'
import { peerId } from '../../../src/base/ids.js'
import { ADMISSION_PROTOCOL, VISIT_PROTOCOL } from '../../../src/network/admission/access.js'
import { AdmissionExchange } from '../../../src/network/admission/admission-exchange.js'
import { keyPairOfIdentity } from '../../../src/network/admission/signatures.js'
import { HELLO_PROTOCOL } from '../../../src/network/direct/hello.js'
import { muxer } from '../../../src/network/flow/muxer.js'
import { connectionSettings } from '../../../src/network/node.js'
import { Membership, type MembershipParts } from '../../../src/peer/join/membership.js'
import type { Chain } from '../../../src/protocol/wire/certificates.js'
import { alone } from './members.js'

export interface Caller extends Pick<MembershipParts, 'run' | 'invitation' | 'chain' | 'isVisitor'> {
  readonly key: Uint8Array
}

export interface Outcome {
  /** `admitted`, or the kind of refusal. */
  readonly answer: string
  readonly certificate: Chain | null
  /** The protocols whose handlers it reached, or that the peer opened to it. */
  readonly served: ReadonlySet<string>
}

export class Callers {
  /** All protocols that the peers in this process have registered. */
  readonly protocols = new Set<string>()
  readonly #served = new Map<string, Set<string>>()
  #lastHandshake: Promise<unknown> = Promise.resolve()

  /** Replaces the handlers behind admission control, for callers only. Peers have to start after this. */
  async watch(): Promise<void> {
    const { services } = await createLibp2p({
      start: false,
      services: { spy: ({ registrar }: { registrar: Registrar }) => ({ registrar }) },
    })
    const prototype: Registrar = Object.getPrototypeOf(services.spy.registrar)
    const { getHandler } = prototype
    const [protocols, servedTo] = [this.protocols, this.#served]
    mock.method(prototype, 'getHandler', function (this: Registrar, protocol: string) {
      for (const known of this.getProtocols()) protocols.add(known)
      const real = getHandler.call(this, protocol)
      const handler = (stream: Stream, connection: Connection) => {
        const served = servedTo.get(connection.remotePeer.toString())?.add(protocol)
        return served ? stream.abort(new Error('noted')) : real.handler(stream, connection)
      }
      return handshakes.includes(protocol) ? real : { ...real, handler }
    })
  }

  /** @param awaitsLeader whether to ask again while the ticket is unconfirmed, as a joining peer does */
  async call(address: string, { key, ...parts }: Caller, awaitsLeader: boolean): Promise<Outcome> {
    const self = keyPairOfIdentity(key)
    const [served, kept] = [new Set<string>(), [] as Chain[]]
    const policy = await Membership.of({ ...parts, self, keep: (chain) => kept.push(chain), now: Date.now })
    const node = await createLibp2p({
      privateKey: privateKeyFromProtobuf(key),
      transports: [tcp()],
      connectionEncrypters: [noise()],
      streamMuxers: [muxer()],
      ...connectionSettings,
      connectionMonitor: { enabled: false },
    })
    this.#served.set(self.id, served)
    const protocols = [...this.protocols].filter((protocol) => !handshakes.includes(protocol))
    // libp2p pings every connection with random bytes.
    await node.handle(
      protocols.filter((one) => !one.includes('/ping/')),
      (stream) => void served.add(stream.protocol),
    )
    try {
      const { connection, decision } = await this.#inTurn(async () => {
        const connection = await node.dial(multiaddr(address))
        const host = peerId(connection.remotePeer.toString())
        for (;;) {
          const stream = await connection.newStream(parts.isVisitor ? VISIT_PROTOCOL : ADMISSION_PROTOCOL)
          const decision = await new AdmissionExchange(stream, policy, alone, self.id, host).request()
          if (!awaitsLeader || !('refusal' in decision) || decision.refusal.kind !== 'unconfirmed')
            return { connection, decision }
          await stream.close()
        }
      })
      await Promise.allSettled(protocols.map((protocol) => openUntilClosed(connection, protocol)))
      return {
        answer: 'refusal' in decision ? decision.refusal.kind : 'admitted',
        certificate: kept[0] ?? null,
        served,
      }
    } finally {
      await node.stop()
    }
  }

  /** All callers and peers share one thread, so handshakes take turns. */
  #inTurn<Result>(handshake: () => Promise<Result>): Promise<Result> {
    const result = this.#lastHandshake.then(handshake)
    this.#lastHandshake = result.catch(() => {})
    return result
  }
}

export const handshakes = [ADMISSION_PROTOCOL, VISIT_PROTOCOL, HELLO_PROTOCOL]

async function openUntilClosed(connection: Connection, protocol: string): Promise<void> {
  const stream = await connection.newStream(protocol)
  if (stream.status === 'open') await new Promise((resolve) => stream.addEventListener('close', resolve))
}
