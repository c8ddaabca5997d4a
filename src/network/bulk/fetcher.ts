// The receiving side of bulk transfers: starts downloads and keeps track of them.

import { join } from 'node:path'
import type { Hash, PeerId, RunId } from '../../base/ids.js'
import { UserError } from '../../base/user-error.js'
import { isLarge } from '../../protocol/outer/memory.js'
import type { BulkName, Fetched, FetchOptions, FetchProgress } from '../../protocol/ports/mesh.js'
import { FileStore, MemoryStore, MIN_RESUMABLE_BYTES } from './chunk-store.js'
import { ChunkThread } from './chunk-thread.js'
import { Download, type DownloadParts, type OpenStore } from './download.js'
import { viewOf } from './offers.js'

export interface FetcherParts extends DownloadParts {
  /** Called about once a second during a transfer that takes longer than that, and when it ends. */
  readonly transferring: (what: string, progress: FetchProgress) => void
  /** Where to keep unfinished large downloads; null to keep none. */
  readonly folder: string | null
}

type Request = [
  run: RunId,
  name: BulkName,
  donors: readonly PeerId[],
  expected: Hash | null,
  options?: FetchOptions,
]

export class Fetcher {
  readonly #downloads = new Set<Download>()
  readonly #thread = new ChunkThread()
  #closed = false

  constructor(private readonly parts: FetcherParts) {}

  /**
   * Downloads a content into memory.
   *
   * @throws UserError with the answers of all donors
   */
  fetch(...request: Request): Promise<Uint8Array> {
    return this.#fetch(request, () => false) as Promise<Uint8Array>
  }

  /** Like `fetch`, but leaves a large content in its file. */
  fetchLarge(...request: Request): Promise<Fetched> {
    return this.#fetch(request, (bytes) => isLarge(bytes / Float32Array.BYTES_PER_ELEMENT))
  }

  async #fetch(request: Request, staysInFile: (bytes: number) => boolean): Promise<Fetched> {
    let fetched: Fetched = new Uint8Array(0)
    const openStore: OpenStore = async (list, { deltaBase }) => {
      const { folder } = this.parts
      const isKept = folder !== null && list.bytes >= MIN_RESUMABLE_BYTES
      const file = isKept ? await FileStore.open(list, join(folder, list.name), this.#thread) : null
      const store = file !== null && staysInFile(list.bytes) ? file : new MemoryStore(list, file)
      if (store instanceof MemoryStore) await store.load()
      if (deltaBase !== undefined)
        await store.adopt(typeof deltaBase === 'function' ? deltaBase(list.bytes) : viewOf(deltaBase))
      const finish = async () => {
        fetched = store instanceof MemoryStore ? store.bytes : await store.handOver()
        await file?.remove()
      }
      return { store, finish, close: async () => file?.close() }
    }
    await this.#run(request, openStore)
    return fetched
  }

  /** Downloads a content to a file. */
  async fetchFile(
    run: RunId,
    name: BulkName,
    donors: readonly PeerId[],
    expected: Hash | null,
    path: string,
    options: FetchOptions = {},
  ): Promise<void> {
    const openStore: OpenStore = async (list) => {
      const store = await FileStore.open(list, path, this.#thread)
      return { store, finish: () => store.finish(), close: () => store.close() }
    }
    await this.#run([run, name, donors, expected, options], openStore)
  }

  /**
   * Called when a peer starts to download content from this one. What it gets from others it can share with
   * this peer.
   */
  downloadStarted(content: Hash, by: PeerId): void {
    for (const download of this.#downloads) download.addDownloader(content, by)
  }

  close(): void {
    this.#closed = true
    for (const download of this.#downloads) download.fail(new Error('the network is closed'))
    this.#thread.close()
  }

  /** Reports progress to the handlers as well as to the caller. */
  #reporting(what: string, { progress, ...options }: FetchOptions): FetchOptions {
    let reportedMs = performance.now()
    let hasReported = false
    return {
      ...options,
      progress: (now) => {
        progress?.(now)
        const isDone = now.bytes === now.total
        if (isDone ? !hasReported : performance.now() - reportedMs < REPORT_EVERY_MS) return
        reportedMs = performance.now()
        hasReported = true
        this.parts.transferring(what, now)
      },
    }
  }

  async #run([run, name, donors, expected, options = {}]: Request, openStore: OpenStore): Promise<void> {
    if (this.#closed) throw new Error('the network is closed')
    const what = describe(name)
    if (donors.length === 0) throw cannotFetch(what, 'no donors were given')
    const { crosses } = this.parts
    // A download keeps track of one stream per donor. A second one would stay open, and use up the donor's uploads.
    const nearFirst = [...new Set(donors)].sort((a, b) => Number(crosses(a)) - Number(crosses(b)))
    const request = { run, name, what, expected: expected ?? contentHashOf(name), donors: nearFirst }
    const reported = name.kind === 'filler' ? options : this.#reporting(what, options)
    const download = new Download(this.parts, request, openStore, reported)
    this.#downloads.add(download)
    try {
      await download.run()
    } catch (error) {
      if (this.#closed) throw new Error('the network is closed')
      throw cannotFetch(what, (error as Error).message, error)
    } finally {
      this.#downloads.delete(download)
    }
  }
}

/** Interval between progress reports in ms. Transfers that finish earlier are not reported. */
const REPORT_EVERY_MS = 1_000

function cannotFetch(what: string, why: string, cause?: unknown): UserError {
  return new UserError(
    'network',
    `could not fetch ${what}: ${why}`,
    'check that the peers that hold it are running and reachable; the download is retried when one is',
    { cause },
  )
}

/** The content's hash, if the name contains it. */
const contentHashOf = (name: BulkName): Hash | null => (name.kind === 'payload' ? name.hash : null)

/** Describes a bulk name to the user. */
function describe(name: BulkName): string {
  switch (name.kind) {
    case 'theta':
      return `theta of version ${name.version}`
    case 'snapshot':
      return `the snapshot of version ${name.version}`
    case 'header':
      return `the ledger of version ${name.version}`
    case 'residual':
      return "the team's residual"
    case 'payload':
      return `the payload ${name.hash.slice(0, 12)}...`
    case 'corpus':
      return 'the corpus'
    case 'held-out':
      return 'the validation set'
    case 'block':
      return `a block of shard ${name.shard}`
    case 'file-list':
      return "the list of the dataset's files"
    case 'tokenizer':
      return 'the tokenizer'
    case 'tensors':
      return "the list of the model's tensors"
    case 'filler':
      return 'the data for timing a link'
    case 'base':
      return 'the base model'
    case 'replay':
      return 'the samples for replay'
  }
}
