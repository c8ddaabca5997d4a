// Reads the blocks of a streamed dataset from its files, in threads that start when they are first needed.

import { availableParallelism } from 'node:os'
import { ServiceThread } from '../../../base/node/thread-calls.js'
import { deserializeError, type SerializedError } from '../../../base/serialized-error.js'
import { Outage } from '../../../data/data-error.js'
import type { ShardReader } from '../../../data/stream/shard-reader.js'
import type { ReadBlock } from '../../../protocol/inner/token-feed.js'
import type { ReaderNotice, ReaderSetup } from './reader-worker.js'

/** A worker reads one shard, and so needs one thread. A peer that also reads for others gets up to this many. */
const maxThreads = Math.min(8, Math.ceil(availableParallelism() / 2))

const deserialize = (error: SerializedError): Error =>
  error.fields.code === 'outage'
    ? new Outage(error.message, String(error.fields.remedy))
    : deserializeError(error)

export class ReaderThreads {
  readonly #threads: ServiceThread<ShardReader>[] = []
  /** Each shard keeps its thread, which has its files open. */
  readonly #threadOfShard = new Map<number, number>()
  readonly #topics = new Set<string>()
  #isClosed = false

  constructor(
    readonly setup: ReaderSetup,
    private readonly warn: (message: string) => void,
  ) {}

  readonly read: ReadBlock = (shard, cursor) => {
    if (this.#isClosed) return Promise.reject(new Error('the dataset is closed'))
    if (!this.#threadOfShard.has(shard)) {
      const idle = this.#threads.findIndex(({ isIdle }) => isIdle)
      const isFull = this.#threads.length === maxThreads
      this.#threadOfShard.set(shard, idle >= 0 ? idle : isFull ? shard % maxThreads : this.#threads.length)
    }
    return this.start(this.#threadOfShard.get(shard)).call('read', [shard, cursor])
  }

  /** Starts a thread unless it is running. It takes a moment to load the tokenizer. */
  start(index = 0): ServiceThread<ShardReader> {
    if (this.#threads[index]?.hasEnded !== false)
      this.#threads[index] = new ServiceThread(new URL('./reader-worker.js', import.meta.url), {
        workerData: this.setup,
        deserialize,
        onNotice: (notice) => this.#hear(notice as ReaderNotice),
      })
    return this.#threads[index]
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.all(this.#threads.map((thread) => thread.close()))
  }

  #hear(notice: ReaderNotice): void {
    if (!this.#topics.has(notice.topic)) this.warn(notice.warning)
    this.#topics.add(notice.topic)
  }
}
