// Stores the chunks of a download: in memory, in a file, or both, so that a restarted peer can resume. The
// file contains no index; its chunks are found again by their hashes.

import { type FileHandle, mkdir, open, readdir, rm, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import type { Hash } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import { moveFile } from '../../base/node/write-aside.js'
import type { BulkContent, FetchedFile } from '../../protocol/ports/mesh.js'
import { messageOf } from '../errors.js'
import type { ChunkMemory } from './chunk-buffers.js'
import { type ChunkList, ChunkSet } from './chunk-list.js'
import type { ChunkThread } from './chunk-thread.js'

/** Anything smaller is downloaded again after a restart. */
export const MIN_RESUMABLE_BYTES = 8 * 2 ** 20
/** How many unfinished downloads to keep, newest first. */
const KEPT_PARTS = 3
/** An unfinished download that was not continued for this long is no longer needed. */
const KEPT_MS = 24 * 3_600_000
const PART = '.part'

export interface ChunkStore {
  /** Chunks that were available from the start. */
  readonly found: ChunkSet
  /**
   * Stores a chunk if its hash is correct. Resolves with the hash once the chunk's buffer can be reused;
   * rejects if the chunk cannot be written.
   */
  take(index: number, chunk: ChunkMemory): Promise<Hash>
  read(index: number): Uint8Array | Promise<Uint8Array>
}

export class MemoryStore implements ChunkStore {
  readonly found: ChunkSet
  /** The whole content, once all chunks are here. */
  readonly bytes: Uint8Array

  /** @param file keeps the chunks across restarts; null for memory only */
  constructor(
    private readonly list: ChunkList,
    private readonly file: FileStore | null,
  ) {
    this.found = new ChunkSet(list.count)
    this.bytes = new Uint8Array(list.bytes)
  }

  /** Loads the chunks that the file already contains. */
  async load(): Promise<void> {
    if (this.file === null) return
    for (let index = 0; index < this.list.count; index++) {
      if (!this.file.found.has(index)) continue
      this.bytes.set(await this.file.read(index), this.list.start(index))
      this.found.add(index)
    }
  }

  /** Copies the chunks that this content shares with another one. */
  async adopt(deltaBase: BulkContent): Promise<void> {
    for await (const [index, chunk] of sharedChunks(this.list, this.found, deltaBase)) {
      this.bytes.set(chunk, this.list.start(index))
      this.found.add(index)
    }
  }

  async take(index: number, chunk: ChunkMemory): Promise<Hash> {
    const hash = this.file === null ? sha256(chunk) : await this.file.take(index, chunk)
    if (hash === this.list.hashes[index]) this.bytes.set(chunk, this.list.start(index))
    return hash
  }

  read(index: number): Uint8Array {
    return this.bytes.subarray(this.list.start(index), this.list.end(index))
  }
}

/** The chunks that are not found yet, and that another content has at the same positions. */
async function* sharedChunks(
  list: ChunkList,
  found: ChunkSet,
  other: BulkContent,
): AsyncGenerator<[index: number, Uint8Array]> {
  for (let index = 0; index < list.count && list.end(index) <= other.bytes; index++) {
    if (found.has(index)) continue
    await setImmediate()
    const chunk = await other.read(list.start(index), list.end(index))
    if (sha256(chunk) === list.hashes[index]) yield [index, chunk]
  }
}

export class FileStore implements ChunkStore {
  private constructor(
    private readonly list: ChunkList,
    private readonly path: string,
    private readonly handle: FileHandle,
    readonly found: ChunkSet,
    private readonly thread: ChunkThread,
  ) {}

  /**
   * Opens or creates `path` with `.part` appended.
   * @throws Error if the file cannot be opened
   */
  static async open(list: ChunkList, path: string, thread: ChunkThread): Promise<FileStore> {
    const part = path + PART
    await mkdir(dirname(path), { recursive: true })
    // 'a' creates the file without truncating it, but writing at a position needs 'r+'.
    await (await open(part, 'a')).close()
    const handle = await open(part, 'r+')
    try {
      const store = new FileStore(list, path, handle, new ChunkSet(list.count), thread)
      await store.#find()
      return store
    } catch (error) {
      await handle.close()
      throw error
    }
  }

  take(index: number, chunk: ChunkMemory): Promise<Hash> {
    const { list, path } = this
    const [expected, position] = [list.hashes[index], list.start(index)]
    return this.thread.take({ chunk, expected, path: path + PART, position })
  }

  read(index: number): Promise<Uint8Array> {
    return readFrom(this.handle, this.path, this.list.start(index), this.list.end(index))
  }

  /** Copies the chunks that this content shares with another one. */
  async adopt(deltaBase: BulkContent): Promise<void> {
    for await (const [index, chunk] of sharedChunks(this.list, this.found, deltaBase)) {
      const { bytesWritten } = await this.handle.write(chunk, 0, chunk.length, this.list.start(index))
      if (bytesWritten === chunk.length) this.found.add(index)
    }
  }

  /** Called when the content is complete: opens the file for its user, who can read it even after `remove`. */
  async handOver(): Promise<FetchedFile> {
    const handle = await open(this.path + PART, 'r')
    const read = (start: number, end: number) => readFrom(handle, this.path, start, end)
    return { bytes: this.list.bytes, descriptor: handle.fd, read, close: () => void handle.close() }
  }

  /** Called when the content is complete: flushes the file to disk and gives it its final name. */
  async finish(): Promise<void> {
    await this.handle.truncate(this.list.bytes)
    await this.handle.sync()
    await moveFile(this.path + PART, this.path)
  }

  /** Deletes the file, because the content is stored elsewhere. */
  async remove(): Promise<void> {
    await rm(this.path + PART, { force: true })
  }

  /** Called when there are no readers or writers left. */
  async close(): Promise<void> {
    this.thread.release(this.path + PART)
    await this.handle.close()
  }

  async #find(): Promise<void> {
    const { size } = await this.handle.stat()
    for (let index = 0; index < this.list.count && this.list.end(index) <= size; index++) {
      if (sha256(await this.read(index)) === this.list.hashes[index]) this.found.add(index)
    }
  }
}

async function readFrom(handle: FileHandle, path: string, start: number, end: number): Promise<Uint8Array> {
  const bytes = new Uint8Array(end - start)
  const { bytesRead } = await handle.read(bytes, 0, bytes.byteLength, start)
  if (bytesRead < bytes.byteLength) throw new Error(`${path}${PART} ends before byte ${end}`)
  return bytes
}

/**
 * Deletes unfinished downloads that are not worth keeping.
 * @param log receives errors
 */
export async function sweepParts(folder: string, log: (message: string) => void): Promise<void> {
  try {
    await mkdir(folder, { recursive: true })
    const parts: { readonly path: string; readonly ms: number }[] = []
    for (const name of await readdir(folder)) {
      if (!name.endsWith(PART)) continue
      const path = join(folder, name)
      parts.push({ path, ms: (await stat(path)).mtimeMs })
    }
    parts.sort((a, b) => b.ms - a.ms)
    const since = Date.now() - KEPT_MS
    for (const [age, { path, ms }] of parts.entries()) if (age >= KEPT_PARTS || ms < since) await rm(path)
  } catch (error) {
    log(`cannot clean up unfinished downloads in ${folder}: ${messageOf(error)}`)
  }
}
