// A remote file that is fetched in blocks as it is read. Blocks are kept on disk and never fetched twice.
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { DataFile } from '../corpus/data-file.js'
import { writeToCache } from './cache.js'

/** The unit of downloading and caching. An interruption loses only the blocks in flight. */
export const blockBytes = 8 * 2 ** 20

/** Concurrent downloads. While one waits for its first byte, the others keep the connection busy. */
const blocksAtOnce = 4

/** Reads a whole file in order, several blocks at a time. */
export async function* readAhead({ bytes, read }: DataFile): AsyncGenerator<Uint8Array> {
  const coming: Promise<Uint8Array>[] = []
  try {
    for (let at = 0; at < bytes; at += blockBytes) {
      const block = read(at, Math.min(bytes, at + blockBytes))
      // Its failure is thrown when its turn comes.
      block.catch(() => {})
      if (coming.push(block) === blocksAtOnce) yield coming.shift()!
    }
    yield* coming
  } finally {
    // What still arrives after a failure is kept for the next attempt.
    await Promise.allSettled(coming)
  }
}

/**
 * @param folder used for blocks of this file only
 * @param had receives the size of each block once it is available, from disk or from the server
 */
export function cachedFile(remote: DataFile, folder: string, had: (bytes: number) => void): DataFile {
  const { name, bytes } = remote
  /** The last block, because files are mostly read from front to back. */
  let last: { readonly index: number; readonly block: Promise<Uint8Array> } | null = null
  const blockAt = (index: number): Promise<Uint8Array> => {
    if (last?.index === index) return last.block
    const [start, end] = [index * blockBytes, Math.min(bytes, (index + 1) * blockBytes)]
    const block = keptBlock(join(folder, String(index)), end - start, () => remote.read(start, end))
    last = { index, block }
    block.then(
      () => had(end - start),
      () => {
        last = null
      },
    )
    return block
  }
  const read = async (start: number, end: number): Promise<Uint8Array> => {
    const taken = new Uint8Array(end - start)
    for (let at = start; at < end;) {
      const index = Math.floor(at / blockBytes)
      const from = index * blockBytes
      const part = (await blockAt(index)).subarray(at - from, end - from)
      taken.set(part, at - start)
      at += part.length
    }
    return taken
  }
  return { name, bytes, read }
}

async function keptBlock(
  path: string,
  length: number,
  fetch: () => Promise<Uint8Array>,
): Promise<Uint8Array> {
  const kept = await readFile(path).catch(() => null)
  if (kept?.length === length) return kept
  const fetched = await fetch()
  await writeToCache(path, fetched)
  return fetched
}
