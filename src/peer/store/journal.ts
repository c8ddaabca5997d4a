// An append-only journal with fsync, which appends that arrive while the disk is busy share (group commit).

import { type FileHandle, open, readFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { sweepTemporary, writeAll, writeFileAtomically } from './atomic.js'
import { checkFence } from './fence.js'
import { frame, journalOf, readFrames } from './journal-format.js'
import { failedTo, ifMissing, StoreError, storeError } from './store-error.js'
import { ensureFolder } from './versioned-files.js'

/** Bytes dropped from the end of a journal: a write interrupted by a crash, and so never acknowledged. */
export interface TornTail {
  readonly offset: number
  readonly bytes: number
}

export interface OpenedJournal {
  readonly journal: Journal
  readonly records: readonly Uint8Array[]
  readonly torn: TornTail | null
}

/** Bounded by the 32-bit length in a frame; this program's records are far smaller. */
const maxRecordBytes = 2 ** 31

interface Job {
  readonly kind: 'append' | 'rewrite'
  readonly records: readonly Uint8Array[]
  readonly resolve: () => void
  readonly reject: (error: unknown) => void
}

export class Journal {
  private readonly jobs: Job[] = []
  private working: Promise<void> | null = null
  /** The first failure. Later writes may depend on the one that failed, so all are rejected from then on. */
  private broken: StoreError | null = null
  private closed = false

  private constructor(
    private readonly path: string,
    private handle: FileHandle,
    /** Everything before this offset is durable. */
    private durableBytes: number,
  ) {}

  /**
   * Opens or creates a journal and reads all its records. A record truncated by a crash is dropped and
   * reported.
   *
   * @throws StoreError if it cannot be opened or is damaged anywhere else: the message gives the byte offset
   */
  static async open(path: string): Promise<OpenedJournal> {
    await ensureFolder(dirname(path))
    await sweepTemporary(dirname(path))
    const bytes = await readFile(path).catch(ifMissing(path, null))
    const { records, wholeBytes, end } = readFrames(bytes ?? new Uint8Array())
    if (end.kind === 'corrupt') throw journalDamaged(path, end.offset, end.what)
    if (wholeBytes === 0) await writeFileAtomically(path, journalOf([]))
    const handle = await openForWriting(path)
    const journal = new Journal(path, handle, wholeBytes || (await handle.stat()).size)
    if (bytes === null || end.kind === 'clean') return { journal, records, torn: null }
    await journal.cutBack()
    return { journal, records, torn: { offset: wholeBytes, bytes: bytes.length - wholeBytes } }
  }

  /**
   * Resolves once all records are durable, in order.
   *
   * @throws StoreError; the journal then rejects all writes until it is reopened
   */
  append(records: readonly Uint8Array[]): Promise<void> {
    const tooLong = records.find((record) => record.length >= maxRecordBytes)
    if (tooLong !== undefined) throw new RangeError(`a journal record has ${tooLong.length} bytes`)
    return this.queue('append', records)
  }

  /**
   * Replaces all records atomically (compaction).
   *
   * @throws StoreError; the journal then rejects all writes until it is reopened
   */
  rewrite(records: readonly Uint8Array[]): Promise<void> {
    return this.queue('rewrite', records)
  }

  /** Resolves once everything queued is done and the file is closed. */
  async close(): Promise<void> {
    this.closed = true
    await this.working
    await this.handle.close()
  }

  private queue(kind: Job['kind'], records: readonly Uint8Array[]): Promise<void> {
    return new Promise((resolve, reject) => {
      if (this.closed) throw new Error(`the journal ${this.path} is closed`)
      if (this.broken !== null) throw this.broken
      this.jobs.push({ kind, records, resolve, reject })
      this.working ??= this.work()
    })
  }

  private async work(): Promise<void> {
    while (this.jobs.length > 0) {
      const batch = this.nextBatch()
      try {
        if (this.broken !== null) throw this.broken
        if (batch[0].kind === 'rewrite') await this.replace(batch[0].records)
        else await this.write(batch.flatMap(({ records }) => records))
        for (const { resolve } of batch) resolve()
      } catch (error) {
        this.broken ??= storeError('write', this.path, error)
        for (const { reject } of batch) reject(this.broken)
      }
    }
    this.working = null
  }

  /** A single rewrite, or all appends up to the next rewrite. */
  private nextBatch(): Job[] {
    const rewrite = this.jobs.findIndex(({ kind }) => kind === 'rewrite')
    const count = rewrite < 0 ? this.jobs.length : Math.max(rewrite, 1)
    return this.jobs.splice(0, count)
  }

  private async write(records: readonly Uint8Array[]): Promise<void> {
    const bytes = Buffer.concat(records.flatMap(frame))
    await checkFence(this.path)
    try {
      await writeAll(this.handle, bytes, this.durableBytes)
    } catch (error) {
      await this.cutBack()
      throw error
    }
    // Never retried: after a failed fsync the system may have dropped the data and cleared the error.
    await this.handle.datasync()
    // A process that took the folder over meanwhile has its own copy of the file, which lacks these records.
    await checkFence(this.path)
    this.durableBytes += bytes.length
  }

  /** Truncates the file after the last durable record. */
  private async cutBack(): Promise<void> {
    try {
      await this.handle.truncate(this.durableBytes)
      await this.handle.datasync()
    } catch (error) {
      throw storeError('write', this.path, error)
    }
  }

  private async replace(records: readonly Uint8Array[]): Promise<void> {
    // Windows cannot replace an open file.
    await this.handle.close()
    // In one piece, to avoid thousands of small writes.
    await writeFileAtomically(this.path, [Buffer.concat(journalOf(records))])
    this.handle = await openForWriting(this.path)
    this.durableBytes = (await this.handle.stat()).size
  }
}

const openForWriting = (path: string): Promise<FileHandle> => open(path, 'r+').catch(failedTo('open', path))

/** The error for a journal that is damaged at a given byte. */
export function journalDamaged(path: string, offset: number, what: string): StoreError {
  return new StoreError(
    path,
    `the journal ${path} is damaged at byte ${offset}: ${what}`,
    'check the disk and restore the file from a backup; without one, start a new run from the latest checkpoint (run.warmStart)',
  )
}
