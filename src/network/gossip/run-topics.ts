// The gossip topics of the run: publishes and subscribes, and has incoming messages decoded.
import type { Manifest, Message, Topic } from '../../protocol/core/messages.js'
import type { MeshHandlers } from '../../protocol/ports/mesh.js'
import { sealedFrames } from '../../protocol/wire/splitting.js'
import { deflate } from '../compression.js'
import { innermost } from '../errors.js'
import type { InboundMessages } from '../inbound-messages.js'
import type { CurrentRun } from '../joined-run.js'
import type { Gossip } from './gossip.js'
import { Publisher } from './publishing.js'
import { topicName } from './topics.js'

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

  subscribe(topic: Topic): void {
    this.gossip.subscribe(this.#name(topic))
  }

  unsubscribe(topic: Topic): void {
    this.gossip.unsubscribe(this.#name(topic))
  }

  publish(topic: Topic, message: Message): void {
    for (const frame of sealedFrames(this.run.entered(), message)) {
      this.gossip
        .publish(this.#name(topic), deflate(frame), 'everyone')
        .catch((error) => this.refused(null, `publishing ${message.type}`, innermost(error)))
    }
  }

  /** Resolves when the last chunk has been sent to the majority of subscribers. */
  publishContribution(topic: Topic, manifest: Manifest, payload: Uint8Array): Promise<void> {
    return this.#publisher.publish(this.run.entered(), this.#name(topic), manifest, payload)
  }

  /** The topic's name. Also registers the topic, so that its messages are decoded. */
  #name(topic: Topic): string {
    const name = topicName(this.run.entered(), topic)
    this.gossip.allow(name, (sender, author, bytes) =>
      this.inbound.decodeGossip(topic, sender, author, bytes),
    )
    return name
  }
}
