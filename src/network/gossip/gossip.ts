// Gossip: the only module that imports gossipsub, with settings that keep a busy mesh from losing messages.
import {
  type GossipSub,
  gossipsub,
  type Message,
  type PublishResult,
  TopicValidatorResult,
} from '@chainsafe/libp2p-gossipsub'
import type { ComponentLogger, Connection, PrivateKey, PeerId as RemoteId, Stream } from '@libp2p/interface'
import pLimit from 'p-limit'
import { peerId as asPeerId, type PeerId, type RunId } from '../../base/ids.js'
import { FRAME_CAP_BYTES } from '../../protocol/wire/frames.js'
import type { Budget } from '../flow/budget.js'
import type { Meter } from '../flow/meter.js'
import { waitForRoom } from '../flow/streams.js'
import type { Scores } from '../scores.js'
import { SmallMessageCache } from './cache.js'
import { isTopicOf, subscribingCluster } from './topics.js'

type Registrar = Parameters<ReturnType<typeof gossipsub>>[0]['registrar']
type Components = Parameters<ReturnType<typeof gossipsub>>[0]

/** The implementation has options and methods that its interface omits. */
type Pubsub = Omit<GossipSub, 'publish'> & {
  readonly streamsOutbound: Map<string, unknown>
  createOutboundStream(peer: RemoteId, connection: Connection): Promise<void>
  publish(topic: string, bytes: Uint8Array, options: { floodPublish: boolean }): Promise<PublishResult>
  selectPeersToPublish(topic: string, floodPublish?: boolean): { readonly tosend: Set<string> }
}

/** The decoded content of a message, and the peers that its author sent it to directly. */
export interface DecodedGossip {
  readonly frame: unknown
  readonly reached: readonly PeerId[]
}

/** Decodes and checks a message; null to drop it. */
export type Validate = (sender: PeerId, author: PeerId, bytes: Uint8Array) => DecodedGossip | null

/** Gossipsub silently drops larger messages: `publish` resolves with no recipients. */
const MESSAGE_CAP_BYTES = FRAME_CAP_BYTES

const HEARTBEAT_MS = 1000

const everyone = () => true

export class Gossip {
  readonly #streams = new Map<PeerId, Stream>()
  readonly #frames = new WeakMap<Message, unknown>()
  #pubsub!: Pubsub
  /** Gossipsub's own choice of recipients, before we filter it. */
  #select!: Pubsub['selectPeersToPublish']
  /** Keeps messages in the order in which they were published, although signing is asynchronous. */
  readonly #turns = pLimit(1)
  /** Which peers may receive the message that is being published right now. */
  #mayReceive: (peer: PeerId) => boolean = everyone

  constructor(
    private readonly meter: Meter,
    readonly budget: Budget,
    private readonly scores: Scores,
    private readonly run: () => RunId | null,
    private readonly deliver: (author: PeerId, frame: unknown) => void,
    /** Called when a peer subscribes to the assignments of a cluster, which shows that it belongs to it. */
    private readonly clusterLearned: (peer: PeerId, cluster: string) => void,
  ) {}

  /** The libp2p service. */
  readonly service = (components: Components): GossipSub => {
    const pubsub = gossipsub({
      globalSignaturePolicy: 'StrictSign',
      // Small degrees: among three meshed subscribers every byte is sent D times.
      D: 3,
      Dlo: 2,
      Dhi: 6,
      Dscore: 2,
      // Must be below Dlo and at most D / 2.
      Dout: 1,
      Dlazy: 3,
      heartbeatInterval: HEARTBEAT_MS,
      floodPublish: false,
      fallbackToFloodsub: false,
      allowPublishToZeroTopicPeers: true,
      emitSelf: false,
      runOnLimitedConnection: true,
      // Handle messages one at a time, so that ledger entries arrive in the order in which they were sent.
      awaitRpcHandler: true,
      awaitRpcMessageHandler: true,
      messageCache: new SmallMessageCache(3, 5) as never,
      // A peer that exceeded this would never be sent anything again. Publishers limit the bytes in flight
      // instead.
      maxOutboundBufferSize: undefined,
      maxInboundDataLength: 4 * 1024 * 1024,
      // A peer may announce a handful of topics; each costs about 1 KiB.
      maxTopicBytesPerPeer: 128 * 1024,
      decodeRpcLimits: {
        maxSubscriptions: 256,
        maxMessages: 256,
        maxIhaveMessageIDs: 1024,
        maxIwantMessageIDs: 1024,
        maxIdontwantMessageIDs: 512,
        maxControlMessages: 256,
        maxPeerInfos: 16,
      },
      scoreParams: {
        // Otherwise gossipsub silently ignores peers if more than 10 share an IP address.
        IPColocationFactorWeight: 0,
        // A busy link sometimes answers late. Only repeated delays should count.
        behaviourPenaltyThreshold: 6,
        appSpecificScore: (peer) => -this.scores.of(peer),
        appSpecificWeight: 10,
      },
    })({
      privateKey: components.privateKey,
      peerId: components.peerId,
      peerStore: components.peerStore,
      connectionManager: components.connectionManager,
      logger: components.logger,
      registrar: this.#metered(components.registrar),
    } satisfies Components & { privateKey: PrivateKey; logger: ComponentLogger })
    this.#pubsub = pubsub as unknown as Pubsub
    // Gossipsub expects a fixed list, but the run becomes known only later, when subscriptions have already
    // arrived.
    const allowedTopics: Pick<Set<string>, 'has'> = { has: (topic) => isTopicOf(this.run(), topic) }
    this.#select = this.#pubsub.selectPeersToPublish.bind(this.#pubsub)
    const selectPeersToPublish: Pubsub['selectPeersToPublish'] = (topic, floodPublish) => {
      const selected = this.#select(topic, floodPublish)
      for (const peer of selected.tosend) if (!this.#mayReceive(asPeerId(peer))) selected.tosend.delete(peer)
      return selected
    }
    Object.assign(this.#pubsub, { allowedTopics, selectPeersToPublish })
    this.#pubsub.addEventListener('gossipsub:message', ({ detail: { msg } }) => {
      if (msg.type !== 'signed' || !this.#frames.has(msg)) return
      this.deliver(asPeerId(msg.from.toString()), this.#frames.get(msg))
    })
    this.#pubsub.addEventListener('subscription-change', ({ detail: { peerId, subscriptions } }) => {
      for (const { topic, subscribe } of subscriptions) {
        const cluster = subscribingCluster(topic)
        if (subscribe && cluster !== null) this.clusterLearned(asPeerId(peerId.toString()), cluster)
      }
    })
    return pubsub
  }

  /**
   * Registers a topic, to subscribe to it or just publish on it. Messages that `validate` rejects are not
   * forwarded.
   */
  allow(topic: string, validate: Validate): void {
    if (this.#pubsub.topicValidators.has(topic)) return
    this.#pubsub.topicValidators.set(topic, (sender, message) => {
      if (message.type !== 'signed') return TopicValidatorResult.Reject
      const author = asPeerId(message.from.toString())
      const opened = validate(asPeerId(sender.toString()), author, message.data)
      if (opened === null) return TopicValidatorResult.Reject
      if (this.#reachesAll(topic, author, opened.reached)) {
        // Deliver the message but do not forward it: with three subscribers that would double the traffic.
        this.deliver(author, opened.frame)
        return TopicValidatorResult.Ignore
      }
      this.#frames.set(message, opened.frame)
      return TopicValidatorResult.Accept
    })
  }

  /** Whether the author sends the message to every subscriber known here. */
  #reachesAll(topic: string, author: PeerId, reached: readonly PeerId[]): boolean {
    return (
      reached.length > 0 && this.subscribers(topic).every((peer) => peer === author || reached.includes(peer))
    )
  }

  subscribe(topic: string): void {
    this.#pubsub.subscribe(topic)
  }

  unsubscribe(topic: string): void {
    this.#pubsub.unsubscribe(topic)
  }

  subscribers(topic: string): PeerId[] {
    return this.#pubsub.getSubscribers(topic).map((peer) => asPeerId(peer.toString()))
  }

  /**
   * Subscribers that receive messages published to everyone. Excludes peers with a bad score or without a
   * stream.
   */
  reached(topic: string): PeerId[] {
    const { tosend } = this.#select(topic, true)
    return [...tosend].map(asPeerId).filter((peer) => this.reaches(peer))
  }

  /**
   * Publishes to every connected subscriber, or only to the topic's mesh, which forwards the message.
   * Resolves with the number of recipients; rejects if the message is too large.
   *
   * @param mayReceive limits the recipients
   */
  publish(
    topic: string,
    bytes: Uint8Array,
    reach: 'everyone' | 'mesh',
    mayReceive: (peer: PeerId) => boolean = everyone,
  ): Promise<number> {
    if (bytes.byteLength > MESSAGE_CAP_BYTES) {
      return Promise.reject(
        new RangeError(
          `the gossip message has ${bytes.byteLength} bytes, but the limit is ${MESSAGE_CAP_BYTES}`,
        ),
      )
    }
    const options = { floodPublish: reach === 'everyone' }
    return this.#turns(async () => {
      this.#mayReceive = mayReceive
      return (await this.#pubsub.publish(topic, bytes, options)).recipients.length
    })
  }

  /** Resolves when more may be sent to a peer, or when it is gone. */
  async waitForRoom(peer: PeerId): Promise<void> {
    const stream = this.#streams.get(peer)
    if (stream !== undefined) await waitForRoom(stream)
    await this.budget.waitForRoom(peer)
  }

  /**
   * Whether there is an open stream to a peer. Without one it receives no gossip, as gossipsub never opens a
   * second stream.
   */
  reaches(peer: PeerId): boolean {
    return this.#streams.get(peer)?.status === 'open'
  }

  /**
   * Moves gossip with a peer to another connection. Gossipsub drops what is published while it has no stream, so the old
   * one stays in use until the new one is open. Data in flight on it still arrives.
   */
  async move(connection: Connection): Promise<void> {
    const peer = asPeerId(connection.remotePeer.toString())
    const protocol = this.#streams.get(peer)?.protocol
    if (protocol === undefined) return
    const stream = await connection.newStream(protocol, { runOnLimitedConnection: true })
    const withStream = this.#meteredConnection(overlay(connection, { newStream: async () => stream }))
    await this.#turns(() => {
      void this.#streams
        .get(peer)
        ?.close()
        .catch(() => {})
      // As long as the old stream is listed, gossipsub would go on using it.
      this.#pubsub.streamsOutbound.delete(peer)
      return this.#pubsub.createOutboundStream(connection.remotePeer, withStream)
    })
  }

  /** Wraps the registrar, so that every stream that gossipsub opens or accepts is metered. */
  #metered(registrar: Registrar): Registrar {
    const metered: Pick<Registrar, 'handle' | 'register'> = {
      handle: (protocol, handler, options) =>
        registrar.handle(
          protocol,
          (stream, connection) =>
            handler(
              this.meter.attach(
                endingGracefully(stream),
                asPeerId(connection.remotePeer.toString()),
                'gossip',
              ),
              this.#meteredConnection(connection),
            ),
          options,
        ),
      register: (protocol, topology, options) =>
        registrar.register(
          protocol,
          {
            ...topology,
            onConnect: (peer: RemoteId, connection: Connection) =>
              topology.onConnect?.(peer, this.#meteredConnection(connection)),
          },
          options,
        ),
    }
    return overlay(registrar, metered)
  }

  #meteredConnection(connection: Connection): Connection {
    const peer = asPeerId(connection.remotePeer.toString())
    const newStream: Connection['newStream'] = async (protocols, options) => {
      const stream = await connection.newStream(protocols, options)
      this.#streams.set(peer, stream)
      stream.addEventListener('close', () => {
        if (this.#streams.get(peer) === stream) this.#streams.delete(peer)
      })
      return this.meter.attach(stream, peer, 'gossip')
    }
    return overlay(connection, { newStream })
  }
}

/**
 * Makes a broken stream end normally. Otherwise gossipsub would forget its peer, even if that is still
 * connected.
 */
function endingGracefully(stream: Stream): Stream {
  stream.addEventListener('close', () => stream.dispatchEvent(new Event('remoteCloseWrite')))
  return stream
}

/** Wraps an object, replacing some of its methods. */
function overlay<T extends object>(base: T, replaced: Partial<T>): T {
  return new Proxy(base, {
    get(target, key) {
      if (key in replaced) return replaced[key as keyof T]
      const value = Reflect.get(target, key, target)
      return typeof value === 'function' ? value.bind(target) : value
    },
  })
}
