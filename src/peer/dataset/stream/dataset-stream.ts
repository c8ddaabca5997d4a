// A peer's access to a streamed dataset: the feed for its rounds, what it serves to members, and what it tells its user.

import { setTimeout } from 'node:timers/promises'
import type { PeerId } from '../../../base/ids.js'
import { contentName } from '../../../base/node/content-name.js'
import { bytesOfToken } from '../../../base/tokens.js'
import { Outage } from '../../../data/data-error.js'
import { readerStamp } from '../../../data/manifest.js'
import type { FileTimes } from '../../../data/stream/local-files.js'
import { MemberBlocks } from '../../../protocol/inner/member-blocks.js'
import { keptInMemory, type ReadBlock, TokenFeed } from '../../../protocol/inner/token-feed.js'
import type { Cursor } from '../../../protocol/inner/token-stream.js'
import type { Mesh } from '../../../protocol/ports/mesh.js'
import { canonicalJson } from '../../../protocol/swarmfile/canonical-json.js'
import { type DataManifest, type Genesis, originsOf } from '../../../protocol/swarmfile/genesis.js'
import { isPrivate } from '../../../protocol/swarmfile/private.js'
import { stageOf } from '../../../protocol/swarmfile/stages.js'
import { encodeBlock } from '../../../protocol/wire/block.js'
import { predictionsOf } from '../../../training/model/config.js'
import type { Reporter } from '../../reporter.js'
import type { PeerPaths } from '../../store/run-paths.js'
import { BackgroundWrites } from './background-writes.js'
import { blockCacheBytes, type CachedBlocks, cachedBlocks } from './block-cache.js'
import { OwnBlocks } from './own-blocks.js'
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

const noFiles = new Outage(
  'no member that has its files answers',
  'start such a peer, or give this one a copy with --corpus',
)

function unlessOutage(error: unknown): null {
  if (error instanceof Outage) return null
  throw error
}

export class DatasetStream {
  readonly feed: TokenFeed
  /** A simulation never calls `start`, and has no members to turn to. So it ends with the first error. */
  readonly simulation = new AbortController()
  readonly #own: OwnBlocks
  readonly #members: MemberBlocks
  readonly #writes = new BackgroundWrites()
  #mesh: Pick<Mesh, 'fetch'> | undefined
  /** Gives what this peer has cached or can read, and never waits for another. */
  #local: CachedBlocks
  #read: ReadBlock
  /** The shard that this peer last wanted for itself. */
  #shard = 0
  #reported = { at: Number.NEGATIVE_INFINITY, isOutage: false }

  /** @param files null if this peer has none */
  constructor(
    private readonly files: ReaderThreads | null,
    private readonly manifest: StreamManifest,
    readonly fileList: Uint8Array,
  ) {
    const format = formatOf(manifest)
    const { blockTokens, isWide } = format
    this.#own = new OwnBlocks(files?.read ?? (() => Promise.reject(noFiles)))
    this.#members = new MemberBlocks({ fetch: (...asked) => this.#mesh!.fetch(...asked) }, format, setTimeout)
    this.#local = this.#own.read
    const simulated: ReadBlock = (shard, cursor) => {
      const block = this.#own.read(shard, cursor)
      block.catch((error) => this.simulation.abort(error))
      return block
    }
    this.#read = keptInMemory(simulated, blocksInMemory)
    this.feed = new TokenFeed({
      read: (shard, cursor) => this.#read(shard, cursor),
      blockTokens,
      // The rest of the cache is for rounds that are repeated, and for what this peer reads for others.
      maxAheadTokens: blockCacheBytes / 2 / bytesOfToken(isWide),
      now: () => performance.now(),
    })
    if (files !== null) files.isAwaited = () => this.feed.wait !== undefined
  }

  /** When this machine's files were last modified. */
  get times(): FileTimes {
    return this.files?.setup.times ?? {}
  }

  /** Gets ready for rounds. @param folder the run's, if this peer is its founder */
  async start(
    paths: Pick<PeerPaths, 'blocks' | 'cursors'>,
    genesis: Genesis,
    folder?: string,
  ): Promise<void> {
    const { content, stream, packing } = this.manifest
    const { run } = genesis
    this.feed.useFor((packing?.context ?? predictionsOf(run.model)) * run.inner.batch, originsOf(genesis))
    const keyOf = (facts: object) => contentName(new TextEncoder().encode(canonicalJson(facts))).slice(0, 16)
    const listed = keyOf({ content, stream, packing, readerStamp })
    // The list of a large dataset does not show every edit. After one, a run begins a stage, and a site just goes on.
    const dataset = keyOf({ listed, edition: isPrivate(run) ? this.times : stageOf(genesis) })
    const writes = this.#writes
    this.#local = cachedBlocks(paths.blocks, this.#own.read, { ...formatOf(this.manifest), dataset, writes })
    const own = isPrivate(run) ? await ownCursors(paths.cursors, listed) : null
    if (own !== null) this.feed.restore(own.known)
    // A round and the reading ahead often wait for the same block.
    const shared = keptInMemory(this.#supply, 2)
    this.#read = async (shard, cursor) => {
      const block = await shared(shard, cursor)
      if (own !== null) await writes.run(() => own.add(block.next))
      return block
    }
    this.files?.prepare(folder)
  }

  /** Lets replicas supply the blocks that this peer cannot read. */
  useMembers(mesh: Pick<Mesh, 'fetch'>, replicas: () => readonly PeerId[]): void {
    ;[this.#mesh, this.#members.replicas] = [mesh, replicas]
  }

  /** A block for another member; null if this peer has not cached it and cannot read it. */
  async serve(shard: number, cursor: Cursor): Promise<Uint8Array | null> {
    return this.#local(shard, cursor).then(encodeBlock, unlessOutage)
  }

  /** Waits until this peer's files or a member give the block. */
  readonly #supply: ReadBlock = async (shard, cursor) => {
    this.#shard = shard
    const fromFiles = () => this.#local(shard, cursor).catch(unlessOutage)
    const block = await this.#members.read(shard, cursor, fromFiles)
    // A member's block is cached too.
    await this.#local(shard, cursor, block).catch(unlessOutage)
    return block
  }

  /** Tells the user if the dataset cannot be read, or if training waits for it. Call this about once a second. */
  reportWaits(reporter: Pick<Reporter, 'warn' | 'note'>, now = performance.now()): void {
    const outage = this.#own.outageOf(this.#shard)
    const isOutage = outage !== undefined && outage !== noFiles
    const { wait } = this.feed
    const isWaiting = wait !== undefined && now - wait.since > reportMs.first
    const isNew = isOutage !== this.#reported.isOutage
    this.#reported.isOutage = isOutage
    if (isNew && !isOutage) reporter.note('The dataset can be read again.')
    const cause = outage?.message ?? this.files?.doing ?? 'reading and tokenizing it takes time'
    const remedy = outage === undefined ? '' : ` To end the outage, ${outage.remedy}.`
    if (isNew && isOutage) {
      const spare = `what it has read ahead${this.#mesh === undefined ? '' : ' or gets from members'}`
      reporter.warn(
        `The dataset cannot be read at the moment: ${cause}. This peer trains on ${spare}, and keeps trying.${remedy}`,
      )
    } else if (isWaiting && now - this.#reported.at >= reportMs.again) {
      this.#reported.at = now
      reporter.warn(
        `Training has waited ${Math.round((now - wait.since) / 1000)} s for the dataset, with ${wait.done} of ${wait.blocks} blocks read: ${cause}. It goes on by itself.${remedy}`,
      )
    }
  }

  async close(): Promise<void> {
    await Promise.all([this.#members.close(), this.files?.close(), this.#writes.close()])
  }
}
