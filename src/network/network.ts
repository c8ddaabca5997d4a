// The network of one peer: wires the parts together around a libp2p node, and starts and stops them in order.

import type { Connection } from '@libp2p/interface'
import type { Libp2p } from 'libp2p'
import { peerId as asPeerId, type PeerId, type RunId } from '../base/ids.js'
import { maxFullMesh } from '../protocol/core/ledger/crowd.js'
import type { Probe } from '../protocol/ports/probe.js'
import type { GradientFrame } from '../protocol/wire/frames.js'
import { addressFrom, checkRelay, withoutPeer } from './address.js'
import { ADMISSION_PROTOCOL, VISIT_PROTOCOL } from './admission/access.js'
import { Gater } from './admission/connection-gater.js'
import { TICKET_PROTOCOL } from './admission/ticket-protocol.js'
import { sweepParts } from './bulk/chunk-store.js'
import { BULK_PROTOCOL, BULK_STREAMS, Donor } from './bulk/donor.js'
import { Fetcher } from './bulk/fetcher.js'
import { findNeighbours } from './bulk/neighbours.js'
import { Offers } from './bulk/offers.js'
import { Connections } from './connections.js'
import { CONTROL_PROTOCOL, Control } from './direct/control.js'
import { DUPLICATES_PROTOCOL, Duplicates } from './direct/duplicates.js'
import { HELLO_PROTOCOL } from './direct/hello.js'
import { HISTORY_PROTOCOL, HistoryProtocol } from './direct/history.js'
import { PEERS_PROTOCOL, PeerExchange, RELAY_CANDIDATES_PROTOCOL } from './direct/peer-exchange.js'
import { PLACEMENT_PROTOCOL, PlacementProtocol } from './direct/placement.js'
import { type Respond, responder } from './direct/request-response.js'
import { BRIEF_STATUS_PROTOCOL, STATUS_PROTOCOL, StatusProtocol } from './direct/status.js'
import { STEPS_PROTOCOL, StepsProtocol } from './direct/steps.js'
import { messageOf } from './errors.js'
import { type Caps, ECHO_PROTOCOL } from './flow/budget.js'
import { Flow } from './flow/flow.js'
import { Gossip } from './gossip/gossip.js'
import { RunTopics } from './gossip/run-topics.js'
import { identityOf } from './identity.js'
import { InboundMessages, rethrowing } from './inbound-messages.js'
import { CurrentRun } from './joined-run.js'
import type { MeshOptions } from './mesh-options.js'
import { createNode, startNode } from './node.js'
import { PeerManager } from './peer-manager.js'
import { DIAL_BACK_PROTOCOL, dialingBack, requestDialBack } from './reach/dial-back.js'
import { dialExactly } from './reach/exact-dialer.js'
import { PathThroughput } from './reach/path-throughput.js'
import { ipOf, isDirect, isRelayed } from './reach/paths.js'
import { NetworkProbe } from './reach/probe.js'
import type { Reach, ReachOptions } from './reach/reach.js'
import { Reachability } from './reach/reachability.js'
import { Detours, ROUTE_PROTOCOL } from './reach/relays/detours.js'
import { Scores } from './scores.js'

/** For short exchanges, which are also allowed over relays that limit traffic. */
const FEW_STREAMS = { maxInboundStreams: 8, runOnLimitedConnection: true } as const
/** How long queued control messages may take to be sent when a peer closes. */
const FLUSH_MS = 500
/** How long libp2p may take to stop. Anything still open is closed when the process exits. */
const STOP_MS = 600
const TICK_MS = 10

const NO_CAPS: Caps = { uploadBytesPerSecond: null, downloadBytesPerSecond: null }

const nowMs = () => performance.now()

export class Network {
  readonly self: PeerId
  readonly run = new CurrentRun()
  readonly throughput = new PathThroughput(nowMs)
  readonly inbound: InboundMessages
  readonly flow: Flow
  readonly topics: RunTopics
  readonly control: Control
  readonly steps: StepsProtocol
  readonly statusProtocol: StatusProtocol
  readonly history: HistoryProtocol
  readonly placement: PlacementProtocol
  readonly peerExchange: PeerExchange
  readonly relayCandidates: PeerExchange
  readonly peerManager: PeerManager
  /** Whatever this peer holds it also uploads, including content that it is still downloading. */
  readonly offers = new Offers()
  readonly fetcher: Fetcher
  /** Set at the start; null if this peer stays on its local network. */
  reachability: Reachability | null = null
  readonly #donor: Donor
  readonly #gater = new Gater(nowMs)
  readonly #connections: Connections
  readonly #gossip: Gossip
  readonly #duplicates: Duplicates
  readonly #detours: Detours
  #reach: Reach | null = null
  #node!: Libp2p
  #closing: Promise<void> | null = null

  constructor(private readonly options: MeshOptions) {
    const { run, offers } = this
    const scores = new Scores(nowMs)
    const handlers = rethrowing(options.handlers)
    const connectionTo = (peer: PeerId) => this.peerManager.connectedPeers.connectionTo(peer)
    this.self = identityOf(options.privateKey)
    this.#connections = new Connections(() => this.#node, options.log)
    this.inbound = new InboundMessages(handlers, this.#gater, scores, run, this.#connections)
    this.flow = new Flow({
      links: options.links,
      sharedLine: options.sharedLine,
      cluster: options.cluster,
      caps: options.caps ?? NO_CAPS,
      connectionTo,
      heardFrom: (peer) => this.peerManager.heardFrom(peer),
      passed: (peer, bytes) => this.throughput.passed(peer, bytes),
    })
    const { meter, budget } = this.flow
    this.#gossip = new Gossip(
      meter,
      budget,
      scores,
      () => run.id,
      (author, frame) => this.inbound.gossiped(author, frame as GradientFrame),
      (peer, cluster) => this.flow.links.setClusterOf(peer, cluster),
    )
    this.topics = new RunTopics(run, this.#gossip, this.inbound, handlers.refused)
    this.control = new Control(
      meter,
      connectionTo,
      (from, bytes) => this.inbound.received(from, bytes),
      (from, error) => this.inbound.penalize(from, 'control message', error),
    )
    this.steps = new StepsProtocol(this.flow, connectionTo, (from, error) =>
      this.inbound.penalize(from, 'gradient', error),
    )
    this.#duplicates = new Duplicates({
      privateKey: options.privateKey,
      meter,
      connectionsTo: (peer) => (connectionTo(peer) === undefined ? [] : this.#connections.to(peer)),
      alreadyRunning: (ip) => options.alreadyRunning?.(ip),
      log: options.log,
    })
    this.statusProtocol = new StatusProtocol(meter)
    this.history = new HistoryProtocol(meter)
    this.placement = new PlacementProtocol(meter, run)
    // Such a peer reaches each of the others through a proxy of its own. Anyone else could use it to bypass a fault.
    const isProxied = options.announce?.length === 0
    const createExchange = (protocol: string, connected: () => readonly PeerId[]) =>
      new PeerExchange(
        protocol,
        meter,
        (peer) => this.#gater.mayDial(peer),
        (peer, told) =>
          isProxied ? [] : this.peerManager.reconnectQueue.dialAddresses(peer, told, Infinity).map(String),
        connected,
      )
    this.peerExchange = createExchange(PEERS_PROTOCOL, () => this.peerManager.connectedPeers.peers())
    this.relayCandidates = createExchange(RELAY_CANDIDATES_PROTOCOL, () => [])
    this.peerManager = new PeerManager({
      self: this.self,
      connections: this.#connections,
      gater: this.#gater,
      meter,
      admissionPolicy: options.admissionPolicy ?? null,
      relays: options.reach?.relays ?? options.relays ?? [],
      addresses: () => this.addresses(),
      handlers,
      heartbeats: {
        sendHeartbeat: (peer) => void this.control.send(peer, new Uint8Array(0)),
        gossips: (peer) => this.#gossip.reaches(peer) || this.#connections.isIdentifying(peer),
      },
      detour: async (peer) => this.reachability !== null && this.#detours.connect(peer),
      attempted: (attempt) => options.attempted?.(attempt),
      malformed: (from, what, error) => this.inbound.penalize(from, what, error),
    })
    this.#detours = new Detours({
      members: this.peerManager.connectedPeers,
      meter,
      dial: (...call) => dialExactly(this.#node, ...call),
      attempted: (attempt) => this.peerManager.attempts.note(attempt),
    })
    // A peer announces its cluster only once it has started. Until then, one behind a relay is taken to be far away.
    const crosses = (peer: PeerId) => {
      const { links } = this.flow
      const address = links.clusterOf(peer) === null ? connectionTo(peer)?.remoteAddr : undefined
      return address === undefined ? links.crosses(peer) : isRelayed(address)
    }
    this.fetcher = new Fetcher({
      self: this.self,
      offers,
      meter,
      budget,
      connect: (peer, addresses) => this.peerManager.dialer.connectTo(peer, addresses),
      crosses,
      neighbours: () =>
        findNeighbours(this.peerManager.connectedPeers, crosses, (member) =>
          this.peerExchange.request(member),
        ),
      refused: (from, what, reason) => this.inbound.penalize(from, what, reason),
      transferring: handlers.transferring,
      folder: options.partial ?? null,
    })
    this.#donor = new Donor({
      run,
      offers,
      meter,
      budget,
      addressesOf: (peer) => (isProxied ? [] : this.peerManager.reconnectQueue.addressesOf(peer)),
      downloadStarted: (content, by) => this.fetcher.downloadStarted(content, by),
      malformed: (from, error) => this.inbound.penalize(from, 'bulk request', error),
    })
  }

  /** @throws UserError if an address cannot be dialed or listened on */
  async start(): Promise<void> {
    const { listen, bootstrap = [], partial = null, log } = this.options
    const toDial = bootstrap.map((address) => String(addressFrom(address)))
    for (const address of this.options.reach?.relays ?? []) checkRelay(address)
    await this.#makeNode()
    await this.#answer()
    this.#follow()
    if (partial !== null) await sweepParts(partial, log)
    await startNode(this.#node, listen).catch(async (error) => {
      await this.#reach?.internet?.close()
      throw error
    })
    await this.reachability?.start()
    this.peerManager.start(toDial)
    this.options.onBootstrap?.((address) => this.peerManager.reconnectQueue.addBootstrap(address))
  }

  /** Enters a run as a member of this cluster. */
  enter(run: RunId, cluster: string, origin: RunId): void {
    this.run.enter(run)
    this.flow.links.setOwnCluster(cluster)
    this.peerManager.admissionControl?.entered(this.#connections.all())
    this.reachability?.enter(origin)
  }

  /** This peer's multiaddrs, including its peer id. */
  addresses(): readonly string[] {
    return this.#node.getMultiaddrs().map(String)
  }

  async answersAt(peer: PeerId, addresses: readonly string[], stop: AbortSignal): Promise<boolean> {
    try {
      const places = addresses.map((address) => addressFrom(`${withoutPeer(address)}/p2p/${peer}`))
      const isThere = ({ remoteAddr }: Connection) =>
        isDirect(remoteAddr) && places.map(ipOf).includes(ipOf(remoteAddr))
      if (!this.#connections.to(peer).some(isThere)) await dialExactly(this.#node, places, stop)
      return true
    } catch (error) {
      this.options.log(`${peer} is not on the local network: ${messageOf(error)}`)
      return false
    }
  }

  probe(): Probe {
    const connectionTo = (peer: PeerId) => this.peerManager.connectedPeers.connectionTo(peer)
    return new NetworkProbe(this.#node, connectionTo, this.flow.meter, (peer) => this.#detours.connect(peer))
  }

  close(): Promise<void> {
    this.#closing ??= this.#close()
    return this.#closing
  }

  async #makeNode(): Promise<void> {
    const { log } = this.options
    const reach = this.options.reach ? await this.#prepareReach(this.options.reach) : null
    this.#reach = reach
    const { reconnectQueue, admissionControl, attempts, connectedPeers } = this.peerManager
    this.#node = await createNode({
      ...this.options,
      gater: this.#gater,
      gossip: this.#gossip,
      admissionControl,
      reach,
      found: (peer) => reconnectQueue.discovered(peer, 'mdns'),
    })
    if (reach === null) return
    this.reachability = new Reachability({
      node: this.#node,
      reach,
      log,
      attempts,
      found: (peer, by) => reconnectQueue.discovered(peer, by),
      members: {
        connections: () => connectedPeers.peers().flatMap((peer) => connectedPeers.connectionTo(peer) ?? []),
        dialBack: (connection) => requestDialBack(connection, this.addresses(), this.flow.meter),
      },
      moved: (connection) => {
        this.control.move(asPeerId(connection.remotePeer.toString()))
        this.#gossip
          .move(connection)
          .catch((error) => log(`cannot move gossip to another connection: ${messageOf(error)}`))
      },
      retryPeers: () => reconnectQueue.retryAll(),
    })
  }

  /**
   * Imported on demand because it loads many packages, which a peer that stays on its machine does not need.
   */
  async #prepareReach(options: ReachOptions): Promise<Reach> {
    const { Reach } = await import('./reach/reach.js')
    const known = () => this.reachability?.relays() ?? []
    return Reach.prepare(options, this.options, known, {
      spend: (...call) => this.flow.relayed(...call),
      isMember: (peer) =>
        this.peerManager.connectedPeers.connectionTo(peer) !== undefined ||
        this.peerManager.admissionControl?.isVisitor(peer) === true,
    })
  }

  /** Registers the handlers of all our protocols. */
  async #answer(): Promise<void> {
    const node = this.#node
    const { joinProtocol, admissionControl } = this.peerManager
    const metered = (respond: Respond) => responder(respond, this.flow.meter)
    const dialBack = dialingBack((...call) => dialExactly(node, ...call))
    await node.handle(HELLO_PROTOCOL, joinProtocol.handle, FEW_STREAMS)
    await node.handle(
      [STATUS_PROTOCOL, BRIEF_STATUS_PROTOCOL],
      metered(this.statusProtocol.respond),
      FEW_STREAMS,
    )
    await node.handle(HISTORY_PROTOCOL, metered(this.history.respond), FEW_STREAMS)
    await node.handle(PLACEMENT_PROTOCOL, metered(this.placement.respond), FEW_STREAMS)
    await node.handle(PEERS_PROTOCOL, this.peerExchange.handle, FEW_STREAMS)
    await node.handle(RELAY_CANDIDATES_PROTOCOL, this.relayCandidates.handle, FEW_STREAMS)
    await node.handle(CONTROL_PROTOCOL, this.control.handle, FEW_STREAMS)
    await node.handle(STEPS_PROTOCOL, this.steps.handle, { maxInboundStreams: FEW_STREAMS.maxInboundStreams })
    await node.handle(BULK_PROTOCOL, this.#donor.handle, {
      maxInboundStreams: 2 * BULK_STREAMS,
      runOnLimitedConnection: true,
    })
    await node.handle(DUPLICATES_PROTOCOL, metered(this.#duplicates.respond), FEW_STREAMS)
    await node.handle(ECHO_PROTOCOL, this.flow.budget.handle, FEW_STREAMS)
    await node.handle(DIAL_BACK_PROTOCOL, metered(dialBack), FEW_STREAMS)
    // A peer that has just joined looks for all the others at once.
    if (typeof this.options.reach?.relayBytesPerSecond === 'number')
      await node.handle(ROUTE_PROTOCOL, metered(this.#detours.respond), {
        maxInboundStreams: 2 * maxFullMesh,
      })
    if (admissionControl === null) return
    await node.handle([ADMISSION_PROTOCOL, VISIT_PROTOCOL], admissionControl.handle, FEW_STREAMS)
    // A whole cluster may arrive at one member at once. Tickets beyond this are unconfirmed, and shown again.
    await node.handle(TICKET_PROTOCOL, metered(admissionControl.tickets.respond), {
      ...FEW_STREAMS,
      maxInboundStreams: 64,
    })
  }

  /** Follows peers and connections as they come and go. */
  #follow(): void {
    const node = this.#node
    const { connectedPeers, reconnectQueue } = this.peerManager
    node.addEventListener('peer:connect', ({ detail }) =>
      connectedPeers.connected(asPeerId(detail.toString())),
    )
    node.addEventListener('peer:disconnect', ({ detail }) => this.#forget(asPeerId(detail.toString())))
    node.addEventListener('peer:identify', ({ detail }) => this.peerManager.joinProtocol.identified(detail))
    node.addEventListener('connection:open', ({ detail }) => {
      connectedPeers.opened(detail)
      this.reachability?.opened(detail)
      const peer = asPeerId(detail.remotePeer.toString())
      if (this.#closing === null && this.#connections.to(peer).length > 1) this.#duplicates.suspect(peer)
    })
    node.addEventListener('peer:identify', ({ detail: { peerId, listenAddrs, protocols } }) => {
      const peer = asPeerId(peerId.toString())
      reconnectQueue.addAddresses(peer, listenAddrs.map(String))
      this.reachability?.learned(peer, listenAddrs)
      connectedPeers.identified(peer, protocols)
    })
  }

  #forget(peer: PeerId): void {
    this.#connections.forget(peer)
    this.control.forget(peer)
    this.steps.forget(peer)
    this.flow.forget(peer)
    this.throughput.forget(peer)
    this.reachability?.forget(peer)
    this.peerManager.disconnected(peer)
  }

  async #close(): Promise<void> {
    this.peerManager.close()
    this.reachability?.close()
    this.#duplicates.close()
    this.inbound.close()
    this.fetcher.close()
    this.flow.budget.close()
    await within(FLUSH_MS, this.control.flush())
    this.flow.links.close()
    // A stream waiting for window space would keep its connection, and gossipsub, from closing.
    for (const connection of this.#connections.all()) {
      for (const stream of connection.streams) {
        if (stream.protocol !== CONTROL_PROTOCOL) stream.abort(new Error('this peer is closing'))
      }
    }
    await within(STOP_MS, Promise.resolve(this.#node.stop()))
    // This withdraws the peer from the DHT, so that others learn at once that it is offline.
    if (this.#reach?.internet) await within(STOP_MS, this.#reach.internet.close())
  }
}

/** Waits for a promise, up to a time limit. It counts ticks, so that a stall of this process does not use up the limit. */
async function within(ms: number, done: Promise<unknown>): Promise<void> {
  let timer: NodeJS.Timeout | undefined
  const timeout = new Promise<void>((resolve) => {
    let ticks = ms / TICK_MS
    timer = setInterval(() => {
      if (--ticks <= 0) resolve()
    }, TICK_MS)
  })
  await Promise.race([done.catch(() => {}), timeout])
  clearInterval(timer)
}
