// Connects to a peer that cannot be dialed from here through a member that is connected to it, such as a cluster's login
// node. The member's own connection may be a detour as well, which is how nodes behind two login nodes meet.
import type { Connection } from '@libp2p/interface'
import { multiaddr } from '@multiformats/multiaddr'
import * as z from 'zod'
import type { PeerId } from '../../../base/ids.js'
import { maxFullMesh } from '../../../protocol/core/ledger/crowd.js'
import type { Attempt } from '../../../protocol/ports/paths.js'
import { peerIdSchema } from '../../../protocol/wire/fields.js'
import type { ConnectedPeers } from '../../admission/connected-peers.js'
import { type Respond, readFrame, request } from '../../direct/request-response.js'
import { dialFailure } from '../../errors.js'
import type { Meter } from '../../flow/meter.js'
import { dialTimeoutMs } from '../../transports.js'
import { beginAttempt } from '../attempts.js'
import type { ExactDial } from '../exact-dialer.js'
import { isRelayed } from '../paths.js'

/** Asks a member how many relays lie between it and a peer. The answer is null if they are not connected. */
export const ROUTE_PROTOCOL = '/skein/route/1'
/** Two login nodes and a relay between them, with one to spare. */
const MAX_RELAYS = 4
/** How long to wait for a shorter route once one is known. Opening a stream and asking take a second each on a full link. */
const SHORTER_ROUTE_MS = 2_000
/** How many of the shortest routes are tried, in case a member offers one that does not work. */
const ROUTES_TRIED = 2

const answerSchema = z.strictObject({ relays: z.int().min(0).nullable() })

interface Route {
  readonly through: PeerId
  readonly relays: number
}

export interface DetourOptions {
  readonly members: Pick<ConnectedPeers, 'peers' | 'connectionTo'>
  readonly meter: Meter
  readonly dial: ExactDial
  readonly attempted: (attempt: Attempt) => void
}

export class Detours {
  /** The number of relays on each detour that this peer opened, as its address names only the first. */
  readonly #relays = new WeakMap<Connection, number>()
  #lastUsed: PeerId | null = null

  constructor(private readonly options: DetourOptions) {}

  readonly respond: Respond = async (stream) => {
    const connection = this.options.members.connectionTo(await readFrame(stream, peerIdSchema))
    return { relays: isUsable(connection) ? this.#relaysOn(connection) : null }
  }

  /** Takes the route with the fewest relays. Resolves with whether the peer is connected afterwards. */
  async connect(peer: PeerId): Promise<boolean> {
    for (const route of (await this.#routesTo(peer)).slice(0, ROUTES_TRIED)) {
      // The peer may have found a way here in the meantime.
      if (this.options.members.connectionTo(peer) !== undefined) return true
      if (await this.#dial(peer, route)) return true
    }
    return false
  }

  async #dial(peer: PeerId, { through, relays }: Route): Promise<boolean> {
    const { dial, attempted } = this.options
    const address = `/p2p/${through}/p2p-circuit/p2p/${peer}`
    const ended = beginAttempt({ peer, address, by: 'exchange' })
    try {
      this.#relays.set(await dial([multiaddr(address)], AbortSignal.timeout(dialTimeoutMs)), relays)
      this.#lastUsed = through
      attempted(ended('connected'))
      return true
    } catch (error) {
      attempted(ended('failed', dialFailure(error)))
      return false
    }
  }

  /** Shortest first, and among equals in the order in which the members answered. */
  async #routesTo(peer: PeerId): Promise<readonly Route[]> {
    const routes: Route[] = []
    let timer: NodeJS.Timeout | undefined
    await new Promise<unknown>((resolve) => {
      const ask = async (through: PeerId) => {
        const relays = await this.#relaysThrough(through, peer)
        if (relays > MAX_RELAYS) return
        routes.push({ through, relays })
        timer ??= setTimeout(resolve, SHORTER_ROUTE_MS).unref()
      }
      // Members that do not relay, such as browser tabs, refuse the request.
      void Promise.allSettled(this.#membersToAsk().map(ask)).then(resolve)
    })
    clearTimeout(timer)
    return routes.toSorted((a, b) => a.relays - b.relays)
  }

  /** Infinite if the member has no route. */
  async #relaysThrough(member: PeerId, peer: PeerId): Promise<number> {
    const { members, meter } = this.options
    const connection = members.connectionTo(member)
    if (!isUsable(connection)) return Infinity
    const { relays } = await request(connection, ROUTE_PROTOCOL, peer, answerSchema, meter)
    return this.#relaysOn(connection) + 1 + (relays ?? Infinity)
  }

  /** All members, or in a crowd a random sample that includes the one that relayed last. */
  #membersToAsk(): readonly PeerId[] {
    return this.options.members
      .peers()
      .map((member) => ({ member, rank: member === this.#lastUsed ? -1 : Math.random() }))
      .sort((a, b) => a.rank - b.rank)
      .slice(0, maxFullMesh)
      .map(({ member }) => member)
  }

  #relaysOn(connection: Connection): number {
    const { remoteAddr } = connection
    if (!isRelayed(remoteAddr)) return 0
    const circuits = remoteAddr.getComponents().filter(({ name }) => name === 'p2p-circuit')
    return this.#relays.get(connection) ?? circuits.length
  }
}

/** A relay that limits its connections would cut a detour off. */
const isUsable = (connection: Connection | undefined): connection is Connection =>
  connection !== undefined && connection.limits === undefined
