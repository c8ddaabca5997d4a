// A virtual disk. Writes become durable in order, some time after they are issued. A crash loses those that
// are not durable yet, except for a few of the oldest, which had reached the disk but were not acknowledged.
// Records are written completely or not at all.

import type { AssignmentId, Hash } from '../../base/ids.js'
import type { DurablePayloads } from '../../peer/runtime/contributions.js'
import type { DurableEntries, DurableSnapshots } from '../../peer/runtime/replica-duties.js'
import type { TrainedApart } from '../../protocol/core/apart/state.js'
import type { HardState } from '../../protocol/core/events.js'
import type { Entry } from '../../protocol/core/ledger/entries.js'
import { compacted, type Log, termAt, withEntries } from '../../protocol/core/ledger/log.js'
import type { LogPoint } from '../../protocol/core/messages.js'
import type { ApartRecords } from '../../protocol/inner/apart-records.js'
import {
  type FinishedContribution,
  type FinishedRound,
  isSuperseded,
  type SavedRound,
  type WorkerRecord,
  WorkerRecordBuilder,
  type WorkerRecords,
} from '../../protocol/inner/worker-record.js'
import type { Snapshot } from '../../protocol/outer/snapshot.js'
import type { VirtualClock } from './clock.js'

/** Number of snapshots to keep: the newest, and the previous one in case the newest is damaged. */
const snapshotsKept = 2
/** Duration of a flush on a fast disk. */
const flushMs = 2

/** Durable content, which survives crashes. */
interface Content {
  hard: HardState
  log: Log
  readonly payloads: Map<Hash, Uint8Array>
  /** Oldest first. */
  snapshots: readonly Snapshot[]
  /** For workers: the rounds that are still needed, oldest first. */
  rounds: readonly KeptRound[]
  /** What the worker trained while it was apart. */
  apart: { readonly position: Float32Array; readonly trained: TrainedApart } | null
}

interface KeptRound extends SavedRound {
  readonly round: FinishedRound
}

interface Write {
  readonly run: () => void
  readonly cancel: () => void
}

export class VirtualDisk implements DurablePayloads, DurableEntries, DurableSnapshots<Snapshot> {
  #content: Content = emptyContent()
  #pending: Write[] = []
  /** Payloads that are durable or being written. */
  #written = new Set<Hash>()
  #freeAt = 0
  /** Delivers a completed write to the process that owns the disk. */
  heard: (act: () => void) => void = (act) => act()
  /** How many times longer a flush takes than on a fast disk. */
  slowness = 1
  /** The best version of the run. Nothing else depends on it, so it is durable at once. */
  best: { readonly version: number; readonly theta: Float32Array } | null = null

  constructor(
    private readonly clock: VirtualClock,
    /** Returns a new random number in [0, 1) with every call. */
    private readonly roll: () => number,
  ) {}

  get hard(): HardState {
    return this.#content.hard
  }
  get log(): Log {
    return this.#content.log
  }
  get payloads(): ReadonlyMap<Hash, Uint8Array> {
    return this.#content.payloads
  }
  get snapshots(): readonly Snapshot[] {
    return this.#content.snapshots
  }
  /** A worker's contributions without a known verdict. */
  get contributions(): ReadonlyMap<AssignmentId, FinishedContribution> {
    const open = this.#content.rounds.filter(({ outcome }) => outcome === null)
    return new Map(open.map(({ assignment, round }) => [assignment, round.contribution]))
  }

  /** The state from which a worker resumes; null if it has not finished a round. */
  get workerRecord(): WorkerRecord | null {
    const record = new WorkerRecordBuilder()
    for (const { round, outcome } of this.#content.rounds) record.add(round, outcome)
    return record.build()
  }

  /** Writes hard state and entries as one record, which survives a crash either completely or not at all. */
  persist(hard: HardState | null, entries: readonly Entry[]): Promise<void> {
    return this.#durable((content) => {
      if (hard !== null) content.hard = hard
      content.log = withEntries(content.log, entries)
    })
  }

  compact(base: LogPoint): Promise<void> {
    return this.#durable((content) => {
      const { log } = content
      if (base.index <= log.base.index) return
      content.log = termAt(log, base.index) === base.term ? compacted(log, base) : { base, log: [] }
    })
  }

  /** Replaces the log, after all earlier writes. */
  reset(base: LogPoint): Promise<void> {
    return this.#durable((content) => {
      content.log = { base, log: [] }
    })
  }

  /** Payloads that already exist are not written again. */
  put(payload: Hash, bytes: Uint8Array): Promise<void> {
    const ms = this.#written.has(payload) ? 0 : flushMs
    this.#written.add(payload)
    return this.#durable(({ payloads }) => payloads.set(payload, bytes), ms)
  }

  async get(payload: Hash): Promise<Uint8Array | null> {
    return this.payloads.get(payload) ?? null
  }

  delete(payload: Hash): Promise<void> {
    this.#written.delete(payload)
    return this.#durable(({ payloads }) => payloads.delete(payload), 0)
  }

  save(snapshot: Snapshot): Promise<void> {
    return this.#durable((content) => {
      content.snapshots = [...content.snapshots, snapshot].slice(-snapshotsKept)
    })
  }

  replaceBy(snapshot: Snapshot): Promise<void> {
    const { version } = snapshot.ledger
    return this.#durable((content) => {
      const before = content.snapshots.filter(({ ledger }) => ledger.version <= version)
      content.snapshots = [...before, snapshot].slice(-snapshotsKept)
    })
  }

  /** States in a simulation are small, so they are served from memory. */
  async open(): Promise<null> {
    return null
  }

  clear(): Promise<void> {
    return this.#durable((content) => {
      content.snapshots = []
    })
  }

  /** Persists the rounds of a worker. */
  readonly workerRecords: WorkerRecords = {
    save: (round) =>
      this.#durable((content) => {
        const { assignment } = round.contribution.manifest
        const sequence = (content.rounds.at(-1)?.sequence ?? 0) + 1
        // Simulated peers keep no vectors in files.
        const saved = { sequence, assignment, outcome: null, settledAt: null, round: round as FinishedRound }
        content.rounds = counting([...content.rounds, saved])
      }),
    settle: (assignment, outcome) =>
      this.#durable((content) => {
        const settledAt = content.rounds.at(-1)?.sequence ?? 0
        content.rounds = counting(
          content.rounds.map((saved) =>
            saved.assignment === assignment && saved.outcome === null
              ? { ...saved, outcome, settledAt }
              : saved,
          ),
        )
      }),
  }

  /** What a worker trained while it was apart; null if all of it has been merged into the run. */
  get apart(): TrainedApart | null {
    return this.#content.apart?.trained ?? null
  }

  readonly apartRecords: ApartRecords = {
    keep: (position, trained) =>
      this.#durable((content) => {
        content.apart = { position, trained }
      }),
    position: async () => this.#content.apart?.position ?? noApartRecord(),
    forget: () =>
      this.#durable((content) => {
        content.apart = null
      }),
  }

  /**
   * Simulates a crash of the process. Writes that were not durable are lost, except for some of the oldest.
   */
  crash(): void {
    const survivors = Math.floor(this.roll() * (this.#pending.length + 1))
    for (const [i, write] of this.#pending.entries()) {
      write.cancel()
      if (i < survivors) write.run()
    }
    this.#pending = []
    this.#written = new Set(this.payloads.keys())
    this.#freeAt = 0
  }

  /** Whether there is an older snapshot from which the log can be replayed. */
  get hasFallback(): boolean {
    const { snapshots, log } = this.#content
    const before = snapshots.at(-2)?.ledger
    return before !== undefined && termAt(log, before.index) === before.term
  }

  /** Makes the newest snapshot unreadable, so that the previous one has to be used. */
  damageNewestSnapshot(): void {
    const { snapshots } = this.#content
    if (snapshots.length > 1) this.#content.snapshots = snapshots.slice(0, -1)
  }

  wipe(): void {
    this.crash()
    this.#content = emptyContent()
    this.#written.clear()
    this.best = null
  }

  /**
   * Resolves once the process learns that the change is durable; never if the process dies first.
   * @param ms duration on a fast disk
   */
  #durable(change: (content: Content) => void, ms = flushMs): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    const { now } = this.clock
    this.#freeAt = Math.max(this.#freeAt, now) + ms * this.slowness
    const run = () => change(this.#content)
    const cancel = this.clock.after(this.#freeAt - now, () => {
      this.#pending.shift()
      run()
      this.heard(resolve)
    })
    this.#pending.push({ run, cancel })
    return promise
  }
}

const emptyContent = (): Content => ({
  hard: { term: 0, vote: null, epoch: 0 },
  log: { base: { index: 0, term: 0 }, log: [] },
  payloads: new Map(),
  snapshots: [],
  rounds: [],
  apart: null,
})

const noApartRecord = (): never => {
  throw new Error('this worker has not trained apart')
}

const counting = (rounds: readonly KeptRound[]): readonly KeptRound[] =>
  rounds.filter((round, at) => !isSuperseded(round, rounds.slice(at + 1)))
