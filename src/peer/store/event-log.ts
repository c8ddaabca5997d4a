// events.jsonl: one JSON object per line, appended by several processes. Training continues without it.
import { type FileHandle, open } from 'node:fs/promises'
import { dirname } from 'node:path'
import { privateFile } from '../../base/node/owner-only.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import { failedTo, type StoreError, storeError } from './store-error.js'
import { ensureFolder } from './versioned-files.js'

/** Lines to buffer at most while the disk is slow; more are dropped, so the log cannot exhaust memory. */
const maxPendingLines = 10_000
const newline = 0x0a

export class EventLog {
  private readonly pending: Uint8Array[] = []
  private writing: Promise<void> | null = null
  /** Whether a failed write may have left an incomplete line, so that the next record starts a new one. */
  private midLine = false
  private failed = false

  private constructor(
    private readonly path: string,
    private readonly handle: FileHandle,
    private readonly onFailure: (error: StoreError) => void,
  ) {}

  /**
   * @param onFailure called once, for the first record that could not be written
   * @throws StoreError if the file cannot be opened
   */
  static async open(path: string, onFailure: (error: StoreError) => void): Promise<EventLog> {
    await ensureFolder(dirname(path))
    const handle = await open(path, 'a', privateFile).catch(failedTo('open', path))
    return new EventLog(path, handle, onFailure)
  }

  /** Queues a record. Never throws or waits. */
  write(record: EventRecord): void {
    if (this.pending.length >= maxPendingLines) {
      this.fail(new Error(`${maxPendingLines} records are waiting for the disk`))
      return
    }
    this.pending.push(new TextEncoder().encode(`${JSON.stringify(record)}\n`))
    this.writing ??= this.drain()
  }

  /** Resolves once every record queued so far has been handed to the operating system or has failed. */
  async flush(): Promise<void> {
    await this.writing
  }

  /** Writes all queued records, makes them durable and closes the file. Never rejects. */
  async close(): Promise<void> {
    await this.flush()
    try {
      await this.handle.sync()
    } catch (error) {
      this.fail(error)
    } finally {
      await this.handle.close()
    }
  }

  private async drain(): Promise<void> {
    while (this.pending.length > 0) {
      for (const line of this.pending.splice(0)) await this.append(line)
    }
    this.writing = null
  }

  /** One write per line: with O_APPEND the system appends each write as a whole, even if others write too. */
  private async append(line: Uint8Array): Promise<void> {
    const bytes = this.midLine ? Buffer.concat([Uint8Array.of(newline), line]) : line
    try {
      const { bytesWritten } = await this.handle.write(bytes)
      if (bytesWritten > 0) this.midLine = bytesWritten < bytes.length
      if (bytesWritten < bytes.length) throw new Error('a record was only partly written')
    } catch (error) {
      this.fail(error)
    }
  }

  private fail(error: unknown): void {
    if (this.failed) return
    this.failed = true
    this.onFailure(storeError('write events to', this.path, error))
  }
}
