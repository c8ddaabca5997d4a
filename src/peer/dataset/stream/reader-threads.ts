// Reads the blocks of a streamed dataset from its files, in threads that start when they are first needed.

import { availableParallelism } from 'node:os'
import { ServiceThread } from '../../../base/node/thread-calls.js'
import { deserializeError, type SerializedError } from '../../../base/serialized-error.js'
import { Outage } from '../../../data/data-error.js'
import type { ReadBlock } from '../../../protocol/inner/token-feed.js'
import type { ReaderNotice, ReaderService, ReaderSetup } from './reader-worker.js'
import { resourceLimits } from './tokenizer-threads.js'

/** A worker reads one shard, and so needs one reader. A peer that also reads for others gets up to this many. */
const maxThreads = Math.min(8, Math.ceil(availableParallelism() / 2))

const deserialize = (error: SerializedError): Error =>
  error.fields.code === 'outage'
    ? new Outage(error.message, String(error.fields.remedy))
    : deserializeError(error)

export class ReaderThreads {
  /** What takes long at the moment. */
  doing: string | null = null
  /** Whether training is waiting for a block. */
  isAwaited = () => false
  #wasAwaited = false
  readonly #threads: ServiceThread<ReaderService>[] = []
  /** Each shard keeps its thread, which has its files open. */
  readonly #threadOfShard = new Map<number, number>()
  readonly #topics = new Set<string>()
  #folder: string | undefined
  #isClosed = false

  constructor(
    readonly setup: ReaderSetup,
    private readonly warn: (message: string) => void,
  ) {}

  readonly read: ReadBlock = (shard, cursor) => {
    if (this.#isClosed) return Promise.reject(new Error('the dataset is closed'))
    const index = this.#threadOfShard.getOrInsertComputed(shard, () => {
      const idle = this.#threads.findIndex(({ isIdle }) => isIdle)
      const isFull = this.#threads.length === maxThreads
      return idle >= 0 ? idle : isFull ? shard % maxThreads : this.#threads.length
    })
    const block = this.#thread(index).call('read', [shard, cursor, this.#wasAwaited])
    return block.finally(() => {
      this.#wasAwaited = this.isAwaited()
    })
  }

  /** Starts the first thread, which takes a moment to load the tokenizer. @param folder the founder's, for remedies */
  prepare(folder?: string): void {
    this.#folder = folder
    this.#thread(0)
  }

  #thread(index: number): ServiceThread<ReaderService> {
    if (this.#threads[index]?.hasEnded !== false)
      this.#threads[index] = new ServiceThread(new URL('./reader-worker.js', import.meta.url), {
        workerData: { ...this.setup, folder: this.#folder },
        deserialize,
        resourceLimits,
        onNotice: (notice) => this.#hear(notice as ReaderNotice),
      })
    return this.#threads[index]
  }

  async close(): Promise<void> {
    this.#isClosed = true
    await Promise.all(this.#threads.map((thread) => thread.close()))
  }

  #hear(notice: ReaderNotice): void {
    if ('doing' in notice) this.doing = notice.doing
    else if (!this.#topics.has(notice.topic)) this.warn(notice.warning)
    if ('topic' in notice) this.#topics.add(notice.topic)
  }
}
