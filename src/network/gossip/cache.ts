// A replacement for gossipsub's message cache that leaves out chunks. The original would keep 5 heartbeats'
// worth of them, and might answer a request for many with one message over the 4 MiB limit, which would be
// lost. Missing chunks are fetched directly instead.

/** Anything larger is a chunk: control messages and manifests are smaller. */
const CACHED_BYTES = 96 * 1024

interface Message {
  readonly topic: string
  readonly data?: Uint8Array
}
interface MessageId {
  readonly msgId: Uint8Array
  readonly msgIdStr: string
}
export interface Cached {
  readonly id: MessageId
  readonly message: Message
  /** How often each peer has requested this message. */
  readonly asked: Map<string, number>
}

/**
 * Implements the methods that gossipsub calls on its cache. It ignores `validated`, which is always true
 * here.
 */
export class SmallMessageCache {
  /** By message id as text. Gossipsub accesses this map directly. */
  readonly msgs = new Map<string, Cached>()
  /** Message ids by heartbeat, newest first. */
  readonly #history: string[][]

  constructor(
    private readonly announcedHeartbeats: number,
    keptHeartbeats: number,
  ) {
    this.#history = Array.from({ length: keptHeartbeats }, () => [])
  }

  get size(): number {
    return this.msgs.size
  }

  put(id: MessageId, message: Message): boolean {
    if (this.msgs.has(id.msgIdStr)) return false
    if ((message.data?.byteLength ?? 0) > CACHED_BYTES) return false
    this.msgs.set(id.msgIdStr, { id, message, asked: new Map() })
    this.#history[0].push(id.msgIdStr)
    return true
  }

  getWithIWantCount(id: string, peer: string): { msg: Message; count: number } | null {
    const cached = this.msgs.get(id)
    if (cached === undefined) return null
    const count = (cached.asked.get(peer) ?? 0) + 1
    cached.asked.set(peer, count)
    return { msg: cached.message, count }
  }

  /** Message ids to announce, by topic. */
  getGossipIDs(topics: Set<string>): Map<string, Uint8Array[]> {
    const ids = new Map<string, Uint8Array[]>()
    for (const key of this.#history.slice(0, this.announcedHeartbeats).flat()) {
      const cached = this.msgs.get(key)
      if (cached === undefined || !topics.has(cached.message.topic)) continue
      ids.getOrInsert(cached.message.topic, []).push(cached.id.msgId)
    }
    return ids
  }

  /** Called on every heartbeat. */
  shift(): void {
    for (const key of this.#history.pop() ?? []) this.msgs.delete(key)
    this.#history.unshift([])
  }

  // Only needed for messages that are validated after they are cached. Ours are validated before.
  observeDuplicate(): void {}
}
