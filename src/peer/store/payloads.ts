// Stores payloads of contributions by hash. A ledger entry may refer to one only after `put` has resolved.

import { access, open, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import type { Hash } from '../../base/ids.js'
import { ContentHasher } from '../../base/node/content-name.js'
import { moveFile } from '../../base/node/write-aside.js'
import { sweepTemporary, writeFileAtomically } from './atomic.js'
import { removeFenced } from './fence.js'
import { failedTo, ifMissing } from './store-error.js'
import { ensureFolder } from './versioned-files.js'

const hashName = /^[0-9a-f]{64}$/
/** Bytes read and hashed without a pause: about a millisecond, so the thread keeps answering the network. */
const pieceBytes = 2 ** 20

export class PayloadStore {
  /** The latest operation on each payload; operations on the same payload run one at a time. */
  private readonly turns = new Map<Hash, Promise<unknown>>()

  private constructor(
    private readonly folder: string,
    private readonly warn: (message: string) => void,
  ) {}

  /** @param warn called for each damaged file @throws StoreError */
  static async open(folder: string, warn: (message: string) => void): Promise<PayloadStore> {
    await ensureFolder(folder)
    await sweepTemporary(folder)
    return new PayloadStore(folder, warn)
  }

  /**
   * Stores `bytes`, whose hash the caller has checked. They are durable once this resolves.
   *
   * @throws StoreError
   */
  put(hash: Hash, bytes: Uint8Array): Promise<void> {
    return this.inTurn(hash, async () => {
      const path = this.pathOf(hash)
      await access(path).catch(() => writeFileAtomically(path, [bytes]))
    })
  }

  /**
   * Reads a payload; null if the payload is not stored. A file that no longer matches its hash is set aside and counts
   * as missing, since other peers have a copy.
   *
   * @throws StoreError if the file cannot be read
   */
  async get(hash: Hash): Promise<Uint8Array | null> {
    const file = await readIfStored(this.pathOf(hash))
    if (file === null || file.hash === hash) return file?.bytes ?? null
    return this.inTurn(hash, () => this.quarantine(hash))
  }

  /** Checks again first, because the payload may have been stored anew meanwhile. */
  private async quarantine(hash: Hash): Promise<Uint8Array | null> {
    const path = this.pathOf(hash)
    const file = await readIfStored(path)
    if (file === null || file.hash === hash) return file?.bytes ?? null
    await moveFile(path, damagedPath(path)).catch(failedTo('set aside', path))
    this.warn(
      `The payload ${path} is damaged: its content has the hash ${file.hash}. The file was renamed to end in .damaged, and the payload will be fetched again when needed. Check the disk.`,
    )
    return null
  }

  /**
   * Removes a payload, and any damaged copy that was set aside. Does nothing if the payload is not stored.
   *
   * @throws StoreError
   */
  delete(hash: Hash): Promise<void> {
    return this.inTurn(hash, async () => {
      const path = this.pathOf(hash)
      await removeFenced(path)
      await removeFenced(damagedPath(path))
    })
  }

  /** Lists the stored payloads, in no particular order. @throws StoreError */
  async list(): Promise<Hash[]> {
    const names = await readdir(this.folder).catch(failedTo('read', this.folder))
    return names.filter((name): name is Hash => hashName.test(name))
  }

  /** Runs `work` once earlier operations on the same payload have finished, whether they succeeded or not. */
  private inTurn<T>(hash: Hash, work: () => Promise<T>): Promise<T> {
    const done = (this.turns.get(hash) ?? Promise.resolve()).then(work, work)
    this.turns.set(hash, done)
    const leave = (): void => {
      if (this.turns.get(hash) === done) this.turns.delete(hash)
    }
    done.then(leave, leave)
    return done
  }

  private pathOf(hash: Hash): string {
    if (!hashName.test(hash)) throw new RangeError(`not a SHA-256 in lower-case hex: ${hash}`)
    return join(this.folder, hash)
  }
}

const damagedPath = (path: string): string => `${path}.damaged`

const readIfStored = (path: string) => readHashed(path).catch(ifMissing(path, null))

async function readHashed(path: string): Promise<{ readonly bytes: Uint8Array; readonly hash: string }> {
  await using handle = await open(path, 'r')
  const bytes = new Uint8Array((await handle.stat()).size)
  const hasher = new ContentHasher(bytes.length)
  for (let done = 0; done < bytes.length;) {
    const { bytesRead } = await handle.read(bytes, done, Math.min(pieceBytes, bytes.length - done), done)
    if (bytesRead === 0) throw new Error(`it ends at byte ${done}`)
    hasher.update(bytes.subarray(done, done + bytesRead))
    done += bytesRead
  }
  return { bytes, hash: hasher.name() }
}
