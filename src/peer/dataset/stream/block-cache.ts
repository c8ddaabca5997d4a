// Keeps the latest blocks of a streamed dataset on disk: those that were read ahead, and those that a round may need again.

import { rmSync } from 'node:fs'
import { mkdir, readdir, readFile, stat, utimes } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { LRUCache } from 'lru-cache'
import { contentName } from '../../../base/node/content-name.js'
import type { ReadBlock } from '../../../protocol/inner/token-feed.js'
import type { Block, Cursor } from '../../../protocol/inner/token-stream.js'
import { type BlockFormat, decodeBlock, encodeBlock } from '../../../protocol/wire/block.js'
import { writeFileAtomically } from '../../store/atomic.js'
import { errorCode } from '../../store/store-error.js'
import type { BackgroundWrites } from './background-writes.js'

/** The most that a peer's cache holds. */
export const blockCacheBytes = 2 ** 30

export interface CacheOptions extends BlockFormat {
  /** Identifies the dataset and how it is read. */
  readonly dataset: string
  readonly writes: BackgroundWrites
  readonly maxBytes?: number
}

/** @param given is stored in place of reading the block */
export type CachedBlocks = (shard: number, cursor: Cursor, given?: Block) => Promise<Block>

/** Removes the blocks that were not used for longest. Two requests for the same block share one reading. */
export function cachedBlocks(
  folder: string,
  read: ReadBlock,
  { dataset, writes, maxBytes = blockCacheBytes, ...format }: CacheOptions,
): CachedBlocks {
  const reading = new Map<string, Promise<Block>>()
  const sizes = new LRUCache<string, number>({
    maxSize: maxBytes,
    sizeCalculation: (size) => Math.max(1, size),
    disposeAfter: (_, name, why) => why === 'evict' && rmSync(join(folder, name), { force: true }),
  })
  let listing: Promise<void> | undefined
  const readOnce = async (name: string, get: () => Block | Promise<Block>): Promise<Block> => {
    listing ??= oldestFirst(folder).then((files) => {
      for (const file of files) sizes.set(file.name, file.size)
    })
    await listing
    const path = join(folder, name)
    if (sizes.get(name) !== undefined)
      try {
        await utimes(path, new Date(), new Date())
        return decodeBlock(await readFile(path), format)
      } catch {
        // A file that is damaged or gone is replaced.
      }
    const block = await get()
    await writes.run(async () => {
      const bytes = encodeBlock(block)
      await store(path, bytes)
      sizes.set(name, bytes.length)
    })
    return block
  }
  return (shard, cursor, given) => {
    const key = `${dataset} ${shard} ${cursor.block} ${cursor.places}`
    const name = `${shard}-${cursor.block}-${contentName(new TextEncoder().encode(key)).slice(0, 16)}`
    const get = () => given ?? read(shard, cursor)
    return reading.getOrInsertComputed(name, () => readOnce(name, get).finally(() => reading.delete(name)))
  }
}

/** The folder may be deleted at any time, even while a block is being written, which is then not kept. */
async function store(path: string, bytes: Uint8Array): Promise<void> {
  try {
    await mkdir(dirname(path), { recursive: true })
    await writeFileAtomically(path, [bytes])
  } catch (error) {
    if (errorCode((error as Error).cause ?? error) !== 'ENOENT') throw error
  }
}

async function oldestFirst(folder: string) {
  const described = async (name: string) => ({ name, ...(await stat(join(folder, name))) })
  const found = await Promise.allSettled((await readdir(folder).catch(() => [])).map(described))
  const files = found.flatMap((one) => (one.status === 'fulfilled' ? one.value : []))
  return files.sort((a, b) => a.mtimeMs - b.mtimeMs)
}
