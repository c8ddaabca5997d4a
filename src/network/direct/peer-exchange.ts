// Peer exchange: tells other peers where the members of the run are. Opening a stream is the request.
import type { Connection, Stream } from '@libp2p/interface'
import * as z from 'zod'
import { type PeerId, peerId } from '../../base/ids.js'
import type { Address } from '../../protocol/core/messages.js'
import { isForBrowsers } from '../../protocol/ports/paths.js'
import { addressesSchema, MAX_ADDRESS_CHARS, peerIdSchema } from '../../protocol/wire/fields.js'
import type { Meter } from '../flow/meter.js'
import { shuffled } from '../shuffled.js'
import { request, writeFrame } from './request-response.js'

export const PEERS_PROTOCOL = '/skein/peers/1'
/** The same exchange for the few members at which peers meet again if they lose their relays. */
export const RELAY_CANDIDATES_PROTOCOL = '/skein/relay-candidates/1'
/** Peers per answer. With 4 addresses each, the answer stays within the size limit of a control message. */
const MAX_PEERS = 64
const MAX_ADDRESSES = 4

const peersSchema = z.array(z.strictObject({ peer: peerIdSchema, addresses: addressesSchema })).max(MAX_PEERS)

export class PeerExchange {
  /** The peers to share. */
  source: () => readonly Address[] = () => []

  constructor(
    private readonly protocol: string,
    private readonly meter: Meter,
    /** False for peers of other runs, which are told nothing. */
    private readonly mayDial: (peer: PeerId) => boolean,
    /**
     * All known addresses of a peer, those it announced to this peer first: without a leader there is no
     * other way to learn them.
     */
    private readonly addressesOf: (peer: PeerId, told: readonly string[]) => readonly string[],
    /** The connected peers. The source may not know members yet that have only just joined. */
    private readonly connected: () => readonly PeerId[],
  ) {}

  /** Asks another peer. Rejects if the answer is missing or malformed. */
  request(connection: Connection): Promise<readonly Address[]> {
    return request(connection, this.protocol, undefined, peersSchema, this.meter)
  }

  readonly handle = async (stream: Stream, connection: Connection): Promise<void> => {
    const asker = peerId(connection.remotePeer.toString())
    this.meter.attach(stream, asker, 'control')
    // Peers connected through a browser transport can dial only such addresses.
    const canDial = isForBrowsers(String(connection.remoteAddr)) ? isForBrowsers : () => true
    const told = this.mayDial(asker) ? this.#others(asker, canDial) : []
    try {
      await writeFrame(stream, told)
      await stream.close()
    } catch {
      // The peer is gone.
    }
  }

  #others(asker: PeerId, canDial: (address: string) => boolean): readonly Address[] {
    const connected = this.connected().filter((peer) => this.mayDial(peer))
    const known = new Map(connected.map((peer): [PeerId, readonly string[]] => [peer, []]))
    for (const { peer, addresses } of this.source()) known.set(peer, addresses)
    known.delete(asker)
    // In the order of admission, every joiner would dial the same few.
    return shuffled(known)
      .map(([peer, addresses]) => {
        const fitting = this.addressesOf(peer, addresses).filter(
          (address) => address.length <= MAX_ADDRESS_CHARS && canDial(address),
        )
        return { peer, addresses: fitting.slice(0, MAX_ADDRESSES) }
      })
      .filter(({ addresses }) => addresses.length > 0)
      .slice(0, MAX_PEERS)
  }
}
