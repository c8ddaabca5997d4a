// Everything that a replica must never forget, in one journal: its term, vote and generation, the ledger entries
// after its snapshot, and the point where they start. Later records override earlier ones.

import type { Index } from '../../base/ids.js'
import type { HardState } from '../../protocol/core/events.js'
import type { Entry } from '../../protocol/core/ledger/entries.js'
import type { LogPoint } from '../../protocol/core/messages.js'
import { Journal, journalDamaged, type TornTail } from './journal.js'
import { frameOffset } from './journal-format.js'
import { type Piece, piecesOf, recordOf } from './replica-records.js'

/** Encodes ledger entries. `decode` throws if the bytes are not an entry. */
export interface EntryCodec {
  encode(entry: Entry): Uint8Array
  decode(bytes: Uint8Array): Entry
}

export interface HeldLog {
  readonly hard: HardState
  /** The last entry covered by a snapshot; index and term are 0 if there is none. */
  readonly base: LogPoint
  /** The entries after `base`, in order and without gaps. */
  readonly entries: readonly Entry[]
}

export interface OpenedReplicaLog {
  readonly log: ReplicaLog
  readonly held: HeldLog
  /** A write interrupted by a crash, hence never acknowledged, that was dropped. */
  readonly torn: TornTail | null
}

export class ReplicaLog {
  private constructor(
    private readonly journal: Journal,
    private readonly codec: EntryCodec,
    /** What the file will hold once all queued writes are durable. */
    private readonly contents: Contents,
  ) {}

  /**
   * Opens or creates a log and reads it.
   *
   * @throws StoreError if it cannot be opened or is damaged: the message gives the byte offset
   */
  static async open(path: string, codec: EntryCodec): Promise<OpenedReplicaLog> {
    const { journal, records, torn } = await Journal.open(path)
    try {
      const contents = replay(path, records, codec)
      return { log: new ReplicaLog(journal, codec, contents), held: contents.held(), torn }
    } catch (error) {
      await journal.close()
      throw error
    }
  }

  /**
   * Writes everything durably or nothing at all. Calls made while the disk is busy share one fsync. An entry
   * with an existing index replaces that entry and all after it. If `hard` is null, the hard state stays as
   * it is.
   *
   * @throws StoreError; the log then rejects all writes until it is reopened
   * @throws Error if an entry does not follow the existing ones
   */
  async persist(hard: HardState | null, entries: readonly Entry[]): Promise<void> {
    if (hard === null && entries.length === 0) return
    const kept = entries.map((entry) => ({ entry, bytes: this.codec.encode(entry) }))
    this.contents.put(kept)
    if (hard !== null) this.contents.hard = hard
    const pieces: Piece[] = kept.map(({ bytes }) => ({ kind: 'entry', bytes }))
    await this.journal.append([recordOf(hard === null ? pieces : [{ kind: 'hard', hard }, ...pieces])])
  }

  /**
   * Drops the entries up to `base`, which a durable snapshot covers. Drops all of them if the log has no such
   * entry, as after receiving another replica's snapshot. Runs in order with calls to `persist`.
   *
   * @throws StoreError; the log then rejects all writes until it is reopened
   * @throws Error if the log already starts later
   */
  async compact(base: LogPoint): Promise<void> {
    this.contents.beginAfter(base)
    await this.journal.rewrite(this.contents.records())
  }

  /**
   * Drops all entries unconditionally, because a different history replaces them. Term, vote and generation stay.
   * Runs in order with calls to `persist`.
   *
   * @throws StoreError; the log then rejects all writes until it is reopened
   */
  async reset(base: LogPoint): Promise<void> {
    this.contents.reset(base)
    await this.journal.rewrite(this.contents.records())
  }

  /** Resolves once everything queued is done and the file is closed. */
  close(): Promise<void> {
    return this.journal.close()
  }
}

interface KeptEntry {
  readonly entry: Entry
  readonly bytes: Uint8Array
}

/** The log's content in memory. */
class Contents {
  hard: HardState = { term: 0, vote: null, epoch: 0 }
  private base: LogPoint = { index: 0, term: 0 }
  private entries: KeptEntry[] = []

  held(): HeldLog {
    return { hard: this.hard, base: this.base, entries: this.entries.map(({ entry }) => entry) }
  }

  /** The records of a file with exactly this content. */
  records(): Uint8Array[] {
    const start = recordOf([
      { kind: 'hard', hard: this.hard },
      { kind: 'base', base: this.base },
    ])
    return [start, ...this.entries.map(({ bytes }) => recordOf([{ kind: 'entry', bytes }]))]
  }

  /** @throws Error, with nothing changed, if an entry does not follow the previous one */
  put(entries: readonly KeptEntry[]): void {
    this.checkOrder(entries)
    for (const kept of entries) {
      this.entries.length = kept.entry.index - this.base.index - 1
      this.entries.push(kept)
    }
  }

  private checkOrder(entries: readonly KeptEntry[]): void {
    const { index: base } = this.base
    let last: Index = base + this.entries.length
    for (const { entry } of entries) {
      if (entry.index <= base)
        throw new Error(`entry ${entry.index} comes before the log's first entry, ${base + 1}`)
      if (entry.index > last + 1) throw new Error(`entry ${entry.index} does not follow entry ${last}`)
      last = entry.index
    }
  }

  reset(base: LogPoint): void {
    this.entries = []
    this.base = base
  }

  /** @throws Error, with nothing changed, if the log already starts later */
  beginAfter(base: LogPoint): void {
    const covered = base.index - this.base.index
    if (covered < 0)
      throw new Error(`the log starts at entry ${this.base.index + 1} and cannot start at ${base.index + 1}`)
    const term = covered === 0 ? this.base.term : this.entries[covered - 1]?.entry.term
    // If the log's entry here is not the snapshot's last, the entries after it belong to another history.
    this.entries = term === base.term ? this.entries.slice(covered) : []
    this.base = base
  }
}

function replay(path: string, records: readonly Uint8Array[], codec: EntryCodec): Contents {
  const contents = new Contents()
  for (const [number, record] of records.entries()) {
    try {
      for (const piece of piecesOf(record)) {
        if (piece.kind === 'hard') contents.hard = piece.hard
        else if (piece.kind === 'base') contents.beginAfter(piece.base)
        else contents.put([{ entry: codec.decode(piece.bytes), bytes: piece.bytes }])
      }
    } catch (error) {
      throw journalDamaged(path, frameOffset(records, number), (error as Error).message)
    }
  }
  return contents
}
