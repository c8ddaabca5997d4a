// Saves the newest and the best version that a peer has, whether or not it leads the run.
//
// The newest version is written in the background, at a limited rate, so versions may be skipped and a failure only
// causes a warning. Other writes are required, and throw if they fail: the run's scheduled checkpoints, the best
// version, and the newest version when the peer stops.
//
// Peers may share a run folder. They take a lock to write, and do not rewrite a checkpoint that already has the same
// parameters. All operations of one peer are serialized.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as after } from 'node:timers/promises'
import pLimit from 'p-limit'
import type { Version } from '../../base/ids.js'
import { type Vector, whileKept } from '../../base/vectors.js'
import type { EffectOf } from '../../protocol/core/events.js'
import type { Report } from '../../protocol/core/reports.js'
import type { BestStore } from '../runtime/best-version.js'
import { reasonOf } from '../runtime/reason.js'
import { type FolderLock, tryLock } from '../store/folder-lock.js'
import { listVersions, versionPath } from '../store/versioned-files.js'
import { markBest, markedBest } from './best-checkpoint.js'
import { checkpointVector, holdsTheta, openTheta, writeLossesInPlace } from './checkpoint-file.js'

/** Background writes take at most this fraction of the time, because the disk has other work to do. */
const writingShare = 0.02
/** How long to wait before checking again whether another peer has finished writing. */
const lockRetryMs = 20
/** How long a required write waits for the lock. It then proceeds without the lock, since writes are atomic. */
const lockTimeoutMs = 10_000

interface Model {
  readonly version: Version
  /** Loads the parameters, or returns undefined if they are no longer held. */
  readonly theta: () => Promise<Vector | undefined>
  /**
   * Whether the parameters are a broadcast, which never overwrites a checkpoint and is replaced by the exact version.
   */
  readonly isApproximate?: boolean
}

export interface CheckpointerParts {
  /** The folder of the checkpoints. */
  readonly folder: string
  /** Writes a checkpoint. @returns its path */
  readonly write: (
    version: Version,
    theta: Vector,
    loss: number | null,
    firstLoss: number | null,
  ) => Promise<string>
  /** Removes the checkpoints that are no longer needed. */
  readonly prune: () => Promise<void>
  /** Returns a version's validation loss, or null if this peer does not know it. */
  readonly lossOf: (version: Version) => number | null
  /** Returns the validation loss of the initial model, or null if this peer does not know it. */
  readonly firstLoss: () => number | null
  /** Whether commands use the best version instead of the newest. */
  readonly isBestResult: boolean
  readonly report: (report: Report) => void
  /** A monotonic clock, in ms. */
  readonly now?: () => number
}

export class Checkpointer implements BestStore {
  #newest: Model | null = null
  /** The version that `close` wrote. A download or an outer step may still deliver another, which is not saved. */
  #final: Model | null = null
  /** The version of the latest successful write. The newest version is not written again while it equals this one. */
  #written: Version = 0
  /** The version of the latest `checkpoint` report. */
  #reported: Version = 0
  /** The version whose checkpoint this peer wrote from a broadcast, and which the exact parameters may replace. */
  #approximate: Version | null = null
  readonly #queue = pLimit(1)
  #isWriteScheduled = false
  #isClosed = false
  #nextWriteMs = 0

  constructor(private readonly parts: CheckpointerParts) {}

  /** Schedules a background write of a new version. If a newer version is offered first, only that one is written. */
  readonly offer = (version: Version, theta: Model['theta'], isExact = true): void => {
    this.#newest = { version, theta, isApproximate: !isExact }
    if (isExact && version === this.#approximate) this.#written = 0
    if (this.#isWriteScheduled || version === 0) return
    this.#isWriteScheduled = true
    const waitMs = Math.max(0, this.#nextWriteMs - this.#now())
    void after(waitMs, undefined, { ref: false }).then(() => {
      this.#isWriteScheduled = false
      if (!this.#isClosed) void this.#queue(() => this.#writeNewest(false)).catch(() => {})
    })
  }

  /** Writes and reports a version for which the run requires a checkpoint. @throws StoreError */
  async keep(version: Version, theta: Vector, loss: number | null): Promise<void> {
    const save = () => this.#save({ version, theta: async () => theta }, loss, this.parts.firstLoss())
    await this.#queue(async () => {
      const path = await this.#withLock(save)
      this.#written = version
      if (path !== null) this.#report(version, path)
    })
  }

  /**
   * Marks a version as the best, and writes its checkpoint unless that exists. The mark moves to an earlier version
   * only at the end of the run, when the effect has donors.
   *
   * @returns whether the version is now both marked and on disk
   * @throws StoreError
   */
  keepBest({ best, firstLoss, donors }: EffectOf<'keep-best'>, theta: Model['theta']): Promise<boolean> {
    const { folder, prune, report, isBestResult: isResult } = this.parts
    const { version, loss } = best
    const keep = async () => {
      // A later version is marked if another peer in this folder is ahead, or if this peer is replaying its log.
      if (donors === null && version < ((await markedBest(folder))?.version ?? 0)) return false
      const path = await this.#save({ version, theta }, loss, firstLoss)
      await markBest(folder, { version, loss, firstLoss, isResult })
      if (path === null) return false
      await prune()
      report({ type: 'best', version, loss, firstLoss, isResult, path })
      return true
    }
    return this.#queue(() => this.#withLock(keep))
  }

  /** Records a validation loss in the version's checkpoint, if that exists. @throws StoreError */
  async validated(version: Version, loss: number): Promise<void> {
    const { folder, firstLoss } = this.parts
    await this.#queue(() =>
      writeLossesInPlace(versionPath(folder, version), { loss, firstLoss: firstLoss() }),
    )
  }

  /** Opens the bytes of a version's parameters, or returns null if they are not on disk. @throws StoreError */
  open(version: Version): ReturnType<typeof openTheta> {
    return this.#queue(() => openTheta(versionPath(this.parts.folder, version)))
  }

  /**
   * Returns a version as a vector that reads from its checkpoint, and so is valid only until that is pruned. Returns
   * undefined if the version is not on disk.
   *
   * @throws StoreError
   */
  async read(version: Version): Promise<Vector | undefined> {
    return (await this.#queue(() => checkpointVector(versionPath(this.parts.folder, version)))) ?? undefined
  }

  /** Returns the parameters of the version that `close` wrote, from memory or else from disk. @throws StoreError */
  async newest(): Promise<Vector | undefined> {
    const model = this.#final
    return model === null ? undefined : ((await model.theta()) ?? this.read(model.version))
  }

  /** Writes the newest version before the peer stops, and ends background writes. @throws StoreError */
  async close(): Promise<void> {
    this.#isClosed = true
    await this.#queue(() => {
      this.#final = this.#newest
      return this.#writeNewest(true)
    })
  }

  /** After `close`, reports the final checkpoint if it exists but is unreported, as it is after a background write. */
  reportNewest(): void {
    const version = this.#final?.version ?? 0
    const path = versionPath(this.parts.folder, version)
    if (version !== this.#reported && existsSync(path)) this.#report(version, path)
  }

  #report(version: Version, path: string): void {
    this.#reported = version
    this.parts.report({ type: 'checkpoint', version, path })
  }

  async #writeNewest(isLast: boolean): Promise<void> {
    const model = this.#newest
    if (model === null || model.version === 0 || model.version === this.#written) return
    const beganMs = this.#now()
    try {
      await this.#write(model, isLast)
    } catch (error) {
      if (isLast) throw error
      this.parts.report({ type: 'warning', message: `Could not save a checkpoint: ${reasonOf(error)}` })
    }
    const endedMs = this.#now()
    this.#nextWriteMs = endedMs + (endedMs - beganMs) / writingShare
  }

  /**
   * Writes a version, but usually not if the folder already has that version or a newer one.
   *
   * @param isRequired whether to wait for the lock and report the checkpoint. Otherwise the write is skipped while
   *   another peer is writing.
   */
  async #write(model: Model, isRequired: boolean): Promise<void> {
    const { folder, lossOf, firstLoss } = this.parts
    const { version, isApproximate } = model
    const minVersion = version === this.#approximate && !isApproximate ? version + 1 : version
    const isOnDisk = async () => (await listVersions(folder)).some((file) => file.version >= minVersion)
    if (!isRequired && (await isOnDisk())) return
    const lock = await this.#lock(isRequired)
    if (lock === null && !isRequired) return
    try {
      const loss = isApproximate ? null : lossOf(version)
      // Another peer may have written it meanwhile. Without a loss to add, there is then nothing to do.
      if (loss !== null || !(await isOnDisk())) {
        if (isApproximate) this.#approximate = version
        const path = await this.#save(model, loss, firstLoss())
        if (path === null) return
        if (!isApproximate) this.#approximate = null
        if (isRequired) this.#report(version, path)
      }
      // If the exact parameters arrived while their broadcast was being written, they still have to be written.
      if (!isApproximate || this.#newest === model) this.#written = version
    } finally {
      await lock?.release()
    }
  }

  /**
   * Writes a checkpoint, or only updates its losses if the file already has these parameters.
   *
   * @returns its path, or null if the version is neither in memory nor on disk
   */
  async #save(
    { version, theta }: Model,
    loss: number | null,
    firstLoss: number | null,
  ): Promise<string | null> {
    const path = versionPath(this.parts.folder, version)
    const values = await theta()
    const losses = { loss, firstLoss }
    if (values === undefined) {
      await writeLossesInPlace(path, losses)
      return existsSync(path) ? path : null
    }
    return whileKept(values, async () => {
      const isOnDisk = (await holdsTheta(path, values)) && (await writeLossesInPlace(path, losses))
      return isOnDisk ? path : this.parts.write(version, values, loss, firstLoss)
    })
  }

  async #withLock<Result>(work: () => Promise<Result>): Promise<Result> {
    const lock = await this.#lock(true)
    try {
      return await work()
    } finally {
      await lock?.release()
    }
  }

  /**
   * Takes the folder's write lock. Returns null if another writer holds it.
   *
   * @param waits whether to keep trying until the timeout
   */
  async #lock(waits: boolean): Promise<FolderLock | null> {
    const endMs = this.#now() + lockTimeoutMs
    for (;;) {
      const lock = await tryLock(join(this.parts.folder, 'writer'))
      if ('release' in lock) return lock
      if (!waits || this.#now() > endMs) return null
      await after(lockRetryMs)
    }
  }

  #now(): number {
    return (this.parts.now ?? (() => performance.now()))()
  }
}
