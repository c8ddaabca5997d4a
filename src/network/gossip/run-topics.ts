// The gossip topics of the run: publishes and subscribes, and has incoming messages decoded.
import type { Manifest, Message, Topic } from '../../protocol/core/messages.js'
import type { MeshHandlers } from '../../protocol/ports/mesh.js'
import { sealedFrames } from '../../protocol/wire/splitting.js'
import { innermost } from '../errors.js'
import type { InboundMessages } from '../inbound-messages.js'
import type { CurrentRun } from '../joined-run.js'
import type { Gossip } from './gossip.js'
import { Publisher } from './publishing.js'
import { topicName } from './topics.js'

/**
 * Each call names a swarm: the cluster whose own swarm is meant, or null for the only one or the one above
 * the clusters.
 */
export class RunTopics {
  readonly #publisher: Publisher

  constructor(
    private readonly run: CurrentRun,
    private readonly gossip: Gossip,
    private readonly inbound: InboundMessages,
    private readonly refused: MeshHandlers['refused'],
  ) {
    this.#publisher = new Publisher(gossip)
  }

  subscribe(topic: Topic, swarm: string | null): void {
    this.gossip.subscribe(this.#name(topic, swarm))
  }

  unsubscribe(topic: Topic, swarm: string | null): void {
    this.gossip.unsubscribe(this.#name(topic, swarm))
  }

  publish(topic: Topic, message: Message, swarm: string | null): void {
    for (const frame of sealedFrames(this.run.entered(), message)) {
      this.gossip
        .publish(this.#name(topic, swarm), frame, 'everyone')
        .catch((error) => this.refused(null, `publishing ${message.type}`, innermost(error)))
    }
  }

  /** Resolves when the last chunk has been sent to the majority of subscribers. */
  publishContribution(
    topic: Topic,
    manifest: Manifest,
    payload: Uint8Array,
    swarm: string | null,
  ): Promise<void> {
    return this.#publisher.publish(this.run.entered(), this.#name(topic, swarm), manifest, payload)
  }

  /** The topic's name. Also registers the topic, so that its messages are decoded. */
  #name(topic: Topic, swarm: string | null): string {
    const run = this.run.entered()
    const name = topicName(run, topic, swarm)
    this.gossip.allow(name, (sender, author, bytes) => {
      const origin = { run, swarm, sender, author }
      return topic.kind === 'gradients'
        ? this.inbound.gradientFrame(bytes, origin)
        : this.inbound.gossipMessage(bytes, origin)
    })
    return name
  }
}
