// A network of local TCP proxies, one for each ordered pair of peers. Traffic between any two peers can be cut,
// silenced and delayed, separately for each direction.
import { once } from 'node:events'
import { type AddressInfo, connect, createServer, type Server, type Socket } from 'node:net'
import { type Conditions, Lane, Link } from './lane.js'

const host = '127.0.0.1'

interface Connection {
  readonly from: string
  readonly to: string
  readonly caller: Socket
  /** Null until the network conditions allow the connection. */
  called: Socket | null
  lanes: readonly Lane[]
}

export class FaultyNetwork {
  readonly #links = new Map<string, Link>()
  readonly #proxies = new Map<string, Server>()
  readonly #connections = new Set<Connection>()

  private constructor(private readonly ports: ReadonlyMap<string, number>) {}

  /** @param ports the local port of each peer, by name */
  static async open(ports: ReadonlyMap<string, number>): Promise<FaultyNetwork> {
    const network = new FaultyNetwork(ports)
    for (const from of ports.keys())
      for (const to of ports.keys()) if (from !== to) await network.#open(from, to)
    return network
  }

  /** Multiaddrs of the proxies through which a peer reaches all others. */
  addressesFor(peer: string): readonly string[] {
    return [...this.ports.keys()].flatMap((to) => {
      const proxy = this.#proxies.get(key(peer, to))
      return proxy === undefined ? [] : [`/ip4/${host}/tcp/${(proxy.address() as AddressInfo).port}`]
    })
  }

  /** Changes the conditions from one peer to another, for existing and new connections. */
  change(from: string, to: string, conditions: Partial<Conditions>): void {
    const link = this.#link(from, to)
    link.conditions = { ...link.conditions, ...conditions }
    for (const connection of this.#connections) this.#conditionsChanged(connection)
  }

  async close(): Promise<void> {
    for (const connection of this.#connections) reset(connection)
    const proxies = [...this.#proxies.values()]
    this.#proxies.clear()
    await Promise.all(
      proxies.map((proxy) => {
        proxy.close()
        return once(proxy, 'close')
      }),
    )
  }

  async #open(from: string, to: string): Promise<void> {
    const proxy = createServer({ allowHalfOpen: true, pauseOnConnect: true }, (caller) =>
      this.#onConnection(from, to, caller),
    )
    this.#proxies.set(key(from, to), proxy)
    proxy.listen(0, host)
    await once(proxy, 'listening')
  }

  #onConnection(from: string, to: string, caller: Socket): void {
    const connection: Connection = { from, to, caller, called: null, lanes: [] }
    this.#connections.add(connection)
    caller.on('error', () => {})
    caller.on('close', () => this.#closed(connection))
    this.#conditionsChanged(connection)
  }

  #conditionsChanged(connection: Connection): void {
    const { from, to, called, lanes } = connection
    const flows = [this.#link(from, to), this.#link(to, from)].map(({ conditions }) => conditions.flow)
    if (flows.includes('broken')) return reset(connection)
    for (const lane of lanes) lane.pump()
    // Connecting needs both directions, so a single silent one holds it back.
    if (called === null && !flows.includes('silent')) this.#connect(connection)
  }

  #connect(connection: Connection): void {
    const { from, to, caller } = connection
    const called = connect({ port: this.ports.get(to) ?? 0, host, allowHalfOpen: true })
    connection.called = called
    connection.lanes = [
      new Lane(caller, called, this.#link(from, to)),
      new Lane(called, caller, this.#link(to, from)),
    ]
    called.on('close', () => this.#closed(connection))
    caller.resume()
  }

  /** Cleans up once both sides are closed; until then, the lanes still deliver what is left. */
  #closed(connection: Connection): void {
    if (!connection.caller.destroyed || connection.called?.destroyed === false) return
    for (const lane of connection.lanes) lane.close()
    this.#connections.delete(connection)
  }

  #link(from: string, to: string): Link {
    return this.#links.getOrInsertComputed(key(from, to), () => new Link())
  }
}

const key = (from: string, to: string): string => `${from} ${to}`

function reset({ caller, called, lanes }: Connection): void {
  for (const lane of lanes) lane.close()
  called?.destroy()
  if (!caller.destroyed) caller.resetAndDestroy()
}
