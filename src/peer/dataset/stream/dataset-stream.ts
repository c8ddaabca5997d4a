// A peer's access to a streamed dataset: the feed for its rounds, what it serves to members, and what it tells its user.

import type { PeerId } from '../../../base/ids.js'
import { contentName } from '../../../base/node/content-name.js'
import { bytesOfToken, type TokenArray } from '../../../base/tokens.js'
import { readerStamp } from '../../../data/manifest.js'
import type { Tokenizer } from '../../../data/tokenizers/tokenizer.js'
import { MemberBlocks } from '../../../protocol/inner/member-blocks.js'
import { keptInMemory, type ReadBlock, TokenFeed } from '../../../protocol/inner/token-feed.js'
import type { Cursor } from '../../../protocol/inner/token-stream.js'
import { canonicalJson } from '../../../protocol/swarmfile/canonical-json.js'
import { type DataManifest, type Genesis, originsOf } from '../../../protocol/swarmfile/genesis.js'
import { isPrivate } from '../../../protocol/swarmfile/private.js'
import { encodeBlock } from '../../../protocol/wire/block.js'
import { predictionsOf } from '../../../training/model/config.js'
import type { Reporter } from '../../reporter.js'
import type { PeerPaths } from '../../store/run-paths.js'
import { blockCacheBytes, cachedBlocks } from './block-cache.js'
import { ownCursors } from './own-cursors.js'
import type { ReaderThreads } from './reader-threads.js'

export type StreamManifest = DataManifest & Required<Pick<DataManifest, 'stream'>>

export const isStreamed = (manifest: DataManifest): manifest is StreamManifest =>
  manifest.stream !== undefined

export const formatOf = ({ stream, tokenBytes, packing }: StreamManifest) => ({
  blockTokens: stream.blockTokens,
  isWide: tokenBytes !== undefined,
  packing,
})

/** A simulation has no folder, and its rounds may go back and forth between all shards. */
const blocksInMemory = 64

/** A wait is reported after this long, and then at these intervals. */
const reportMs = { first: 5_000, again: 60_000 }

export class DatasetStream {
  readonly feed: TokenFeed
  #read: ReadBlock
  #reported = { at: Number.NEGATIVE_INFINITY, isOutage: false }

  constructor(
    private readonly source: ReaderThreads | MemberBlocks,
    private readonly manifest: StreamManifest,
    readonly fileList: Uint8Array,
  ) {
    const { blockTokens, isWide } = formatOf(manifest)
    this.#read = keptInMemory(source.read, blocksInMemory)
    this.feed = new TokenFeed({
      read: (shard, cursor) => this.#read(shard, cursor),
      blockTokens,
      // The rest of the cache is for rounds that are repeated, and for what this peer reads for others.
      maxAheadTokens: blockCacheBytes / 2 / bytesOfToken(isWide),
      now: () => performance.now(),
    })
  }

  /** Gets ready for rounds. */
  async start(paths: Pick<PeerPaths, 'blocks' | 'cursors'>, genesis: Genesis): Promise<void> {
    const { content, stream, packing } = this.manifest
    const { run } = genesis
    this.feed.useFor((packing?.context ?? predictionsOf(run.model)) * run.inner.batch, originsOf(genesis))
    const dataset = contentName(
      new TextEncoder().encode(canonicalJson({ content, stream, packing, readerStamp })),
    ).slice(0, 16)
    const cached = cachedBlocks(paths.blocks, this.source.read, { ...formatOf(this.manifest), dataset })
    const own = isPrivate(run) ? await ownCursors(paths.cursors, dataset) : null
    if (own !== null) this.feed.restore(own.known)
    this.#read = async (shard, cursor) => {
      const block = await cached(shard, cursor)
      await own?.add(block.next)
      return block
    }
    if (!(this.source instanceof MemberBlocks)) this.source.start()
  }

  useReplicas(replicas: () => readonly PeerId[]): void {
    if (this.source instanceof MemberBlocks) this.source.replicas = replicas
  }

  /** A block for another member; null if this peer does not have the files. */
  async serve(shard: number, cursor: Cursor): Promise<Uint8Array | null> {
    return this.source instanceof MemberBlocks ? null : encodeBlock(await this.#read(shard, cursor))
  }

  /** Tells the user if the dataset cannot be read, or if training waits for it. Call this about once a second. */
  reportWaits(reporter: Pick<Reporter, 'warn' | 'note'>, now = performance.now()): void {
    const { outage } = this.source
    const { wait } = this.feed
    const isWaiting = wait !== undefined && now - wait.since > reportMs.first
    if (outage === null && this.#reported.isOutage) reporter.note('The dataset can be read again.')
    this.#reported.isOutage &&= outage !== null
    if ((outage === null && !isWaiting) || now - this.#reported.at < reportMs.again) return
    this.#reported = { at: now, isOutage: outage !== null }
    const cause = outage ?? 'reading and tokenizing it takes time'
    reporter.warn(
      isWaiting
        ? `Training has waited ${Math.round((now - wait.since) / 1000)} s for the dataset, with ${wait.done} of ${wait.blocks} blocks read: ${cause}. It goes on by itself.`
        : `The dataset cannot be read at the moment: ${cause}. This peer trains on what it has read ahead, and keeps trying.`,
    )
  }

  close(): Promise<void> {
    return this.source.close()
  }
}

/** The parts of a `Dataset`. Its training tokens have only a length. */
export function streamedDataset(
  stream: DatasetStream,
  manifest: StreamManifest,
  heldOut: TokenArray,
  tokenizer: Tokenizer,
  source: string,
) {
  const { trainTokens: length, vocabulary, learned, packing } = manifest
  const train = { path: '', begin: 0, length, isWide: formatOf(manifest).isWide }
  return {
    tokens: {
      train,
      heldOut,
      vocabulary,
      ...(learned && { masksPrompts: true }),
      ...(packing && { packing }),
      stream: stream.feed,
    },
    tokenizer,
    manifest,
    source,
    stream,
  }
}
