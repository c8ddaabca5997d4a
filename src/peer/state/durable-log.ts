// A replica's log as the core writes it: in order, and with a durable marker that the log exists, written
// before its first record.

import type { HardState } from '../../protocol/core/events.js'
import type { Entry } from '../../protocol/core/ledger/entries.js'
import type { LogPoint } from '../../protocol/core/messages.js'
import { CONTROL_CAP_BYTES, decode, encode } from '../../protocol/wire/codec.js'
import { entrySchema } from '../../protocol/wire/entries.js'
import type { DurableEntries } from '../runtime/replica-duties.js'
import type { EntryCodec, HeldLog, ReplicaLog } from '../store/replica-log.js'

export const entryCodec: EntryCodec = {
  encode: (entry) => encode(entry),
  decode: (bytes) => decode(bytes, entrySchema, CONTROL_CAP_BYTES),
}

export class DurableLog implements DurableEntries {
  #base: LogPoint
  #marked: Promise<void> | null = null
  /** Resolves when the log may be written to again. */
  #ready: Promise<void> = Promise.resolve()
  /** Resolves once everything requested so far is durable. */
  #durable: Promise<void> = Promise.resolve()

  /**
   * @param held what the log contains already
   * @param mark durably records that there is a log
   */
  constructor(
    private readonly log: ReplicaLog,
    { base }: HeldLog,
    private readonly mark: () => Promise<void>,
  ) {
    this.#base = base
  }

  /** Resolves once this write and all earlier ones are durable. @throws StoreError */
  persist(hard: HardState | null, entries: readonly Entry[]): Promise<void> {
    return this.#inOrder(() => this.log.persist(hard, entries))
  }

  /**
   * Drops the entries up to `base`, which a durable snapshot covers. Drops all of them if the log has a
   * different entry there or none, or starts later.
   *
   * @throws StoreError
   */
  compact(base: LogPoint): Promise<void> {
    if (base.index < this.#base.index) return this.reset(base)
    this.#base = base
    return this.#inOrder(() => this.log.compact(base))
  }

  /**
   * Drops all entries; only term, vote and generation stay.
   *
   * @param ready resolves when this may happen
   * @throws StoreError
   */
  reset(base: LogPoint, ready: Promise<void> = Promise.resolve()): Promise<void> {
    this.#base = base
    this.#ready = Promise.all([this.#ready, ready]).then(() => {})
    return this.#inOrder(() => this.log.reset(base))
  }

  /** Resolves once everything requested is done and the file is closed. */
  async close(): Promise<void> {
    await this.#durable.catch(() => {})
    await this.log.close()
  }

  /** Passes calls on to the log in order. Calls made while the disk is busy share one flush. */
  #inOrder(work: () => Promise<void>): Promise<void> {
    this.#marked ??= this.mark()
    const ready = Promise.all([this.#marked, this.#ready])
    this.#durable = Promise.all([this.#durable, ready.then(work)]).then(() => {})
    return this.#durable
  }
}
