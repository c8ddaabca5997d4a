// Publishes contributions: first the manifest, then the payload in chunks, at the pace of the majority of
// subscribers.
import { setImmediate } from 'node:timers/promises'
import type { PeerId, RunId } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import type { Manifest } from '../../protocol/core/messages.js'
import { NoSubscribers } from '../../protocol/ports/mesh.js'
import { chunkLayoutProblem, fitsGossip } from '../../protocol/wire/chunks.js'
import { seal } from '../../protocol/wire/envelope.js'
import { type ChunkFrame, type ContributionFrame, DIRECT_SUBSCRIBERS } from '../../protocol/wire/frames.js'
import { deflate } from '../compression.js'
import type { Gossip } from './gossip.js'
import { PacingGroup } from './pacing-group.js'

/** Each message is signed, so on fast paths it carries several chunks, up to this size. */
const BATCH_BYTES = 2 ** 20

/** A contribution whose manifest has been sent. */
interface Published {
  readonly run: RunId
  readonly topic: string
  readonly manifest: Manifest
  readonly payload: Uint8Array
}

export class Publisher {
  /**
   * Peers that are still receiving an earlier contribution. They fetch what they need of later ones, so that
   * little has to be buffered for them.
   */
  readonly #lagging = new Set<PeerId>()

  constructor(private readonly gossip: Gossip) {}

  /**
   * Publishes a contribution on a topic. Resolves when the last chunk has been sent. Slow subscribers get the
   * rest afterwards, each at its own pace.
   */
  async publish(run: RunId, topic: string, manifest: Manifest, payload: Uint8Array): Promise<void> {
    const flaw =
      payload.byteLength === manifest.bytes
        ? chunkLayoutProblem(manifest, sha256)
        : 'its payload has the wrong length'
    if (flaw !== null)
      throw new Error(`The contribution to ${manifest.assignment} cannot be published: ${flaw}.`)
    const frame: ContributionFrame = { type: 'contribution', manifest }
    const recipients = await this.gossip.publish(topic, deflate(seal(run, frame)), 'everyone')
    if (recipients === 0) throw new NoSubscribers(topic)
    if (!fitsGossip(manifest)) return
    const published = { run, topic, manifest, payload }
    const group = new PacingGroup((peer) => this.gossip.waitForRoom(peer), this.#lagging)
    for (let index = 0; index < manifest.chunks.length;) {
      for (const peer of await group.next(this.gossip.subscribers(topic)))
        void this.#sendSeparately(peer, published, index)
      index += await this.#send(published, index, (peer) => group.has(peer))
    }
  }

  async #sendSeparately(peer: PeerId, published: Published, from: number): Promise<void> {
    const { topic, manifest } = published
    this.#lagging.add(peer)
    try {
      for (let index = from; index < manifest.chunks.length;) {
        await this.gossip.waitForRoom(peer)
        const subscribers = this.gossip.subscribers(topic)
        // With many subscribers, the others forward the chunks.
        if (!subscribers.includes(peer) || subscribers.length > DIRECT_SUBSCRIBERS) break
        index += await this.#send(published, index, (other) => other === peer)
      }
    } catch {
      // The peer will fetch whatever was not sent.
    } finally {
      this.#lagging.delete(peer)
    }
  }

  /** Resolves with the number of chunks sent. */
  async #send(
    { run, topic, manifest, payload }: Published,
    index: number,
    to: (subscriber: PeerId) => boolean,
  ): Promise<number> {
    // Signing and encrypting only queue microtasks, so without this nothing else would run in between.
    await setImmediate()
    const subscribers = this.gossip.subscribers(topic)
    const isDirect = subscribers.length <= DIRECT_SUBSCRIBERS
    const { chunkBytes } = manifest
    const room = Math.min(
      BATCH_BYTES,
      ...subscribers.filter(to).map((peer) => this.gossip.budget.of(peer) / 2),
    )
    const count = isDirect ? Math.max(1, Math.floor(room / chunkBytes)) : 1
    const chunk: ChunkFrame = {
      type: 'chunk',
      payload: manifest.payload,
      index,
      bytes: payload.subarray(index * chunkBytes, (index + count) * chunkBytes),
      reached: isDirect ? this.gossip.reached(topic) : [],
    }
    await this.gossip.publish(topic, seal(run, chunk), isDirect ? 'everyone' : 'mesh', to)
    return count
  }
}
