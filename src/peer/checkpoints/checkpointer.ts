// Saves the newest and the best model that a peer has, whoever leads the run. Peers that share a run folder write
// one at a time, and only what is not there yet.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as after } from 'node:timers/promises'
import type { Version } from '../../base/ids.js'
import { SerialQueue } from '../../base/serial-queue.js'
import { type Vector, whileKept } from '../../base/vectors.js'
import type { EffectOf } from '../../protocol/core/events.js'
import type { Report } from '../../protocol/core/reports.js'
import type { BestStore } from '../runtime/best-version.js'
import { reasonOf } from '../runtime/reason.js'
import { type FolderLock, tryLock } from '../store/folder-lock.js'
import { listVersions, versionPath } from '../store/versioned-files.js'
import { markBest, markedBest } from './best-checkpoint.js'
import { holdsTheta, noteLosses, openTheta, thetaIn } from './checkpoint-file.js'

/** The share of time that writing may take during the run, because the disk has other work to do. */
const writingShare = 0.02
/** How long to wait before checking again whether another peer has finished writing. */
const lookAgainMs = 20
/** How long a stopping peer waits for another writer; then it writes anyway, since writes are atomic. */
const patienceMs = 10_000

interface Model {
  readonly version: Version
  /** Undefined if it is no longer held. */
  readonly theta: () => Promise<Vector | undefined>
  /** Set for a broadcast, which is approximate: it never overwrites a checkpoint, and the exact version replaces it. */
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
  /** The loss of a version, if it was validated and this peer knows. */
  readonly lossOf: (version: Version) => number | null
  /** The loss of the version that the run began with, if this peer knows. */
  readonly firstLoss: () => number | null
  /** Whether commands use the best version instead of the newest. */
  readonly isBestResult: boolean
  readonly report: (report: Report) => void
  /** In ms. */
  readonly now?: () => number
}

export class Checkpointer implements BestStore {
  #newest: Model | null = null
  #written: Version = 0
  #reported: Version = 0
  /** The latest version for which this peer wrote a broadcast, until it has written the version itself. */
  #approximate: Version | null = null
  readonly #turns = new SerialQueue()
  #isWaiting = false
  #isClosed = false
  #nextMs = 0

  constructor(private readonly parts: CheckpointerParts) {}

  /** This peer has a new version, which will be written soon unless a newer one replaces it. */
  readonly offer = (version: Version, theta: Model['theta'], isExact = true): void => {
    this.#newest = { version, theta, isApproximate: !isExact }
    if (isExact && version === this.#approximate) this.#written = 0
    if (this.#isWaiting || version === 0) return
    this.#isWaiting = true
    const waitMs = Math.max(0, this.#nextMs - this.#now())
    void after(waitMs, undefined, { ref: false }).then(() => {
      this.#isWaiting = false
      if (!this.#isClosed) void this.#turns.take(() => this.#writeNewest(false)).catch(() => {})
    })
  }

  /** Writes and reports a version for which the run requires a checkpoint. @throws StoreError */
  async keep(version: Version, theta: Vector, loss: number | null): Promise<void> {
    await this.#turns.take(() => this.#require({ version, theta: async () => theta }, loss))
  }

  /** Marks a version as the best, and writes it unless it is there. @throws StoreError */
  keepBest({ best, firstLoss, donors }: EffectOf<'keep-best'>, theta: Model['theta']): Promise<boolean> {
    const { folder, prune, report, isBestResult: isResult } = this.parts
    const { version, loss } = best
    const keep = async () => {
      // Another peer in this folder is further on, or this one repeats its log after a restart.
      if (donors === null && version < ((await markedBest(folder))?.version ?? 0)) return false
      const path = await this.#save({ version, theta }, loss, firstLoss)
      await markBest(folder, { version, loss, firstLoss, isResult })
      if (path === null) return false
      await prune()
      report({ type: 'best', version, loss, firstLoss, isResult, path })
      return true
    }
    return this.#turns.take(() => this.#alone(keep))
  }

  /** Adds its loss to the checkpoint of a version, if there is one. @throws StoreError */
  async validated(version: Version, loss: number): Promise<void> {
    const { folder, firstLoss } = this.parts
    await this.#turns.take(() => noteLosses(versionPath(folder, version), { loss, firstLoss: firstLoss() }))
  }

  /** The bytes of a version's theta; null if it is not on disk. @throws StoreError */
  open(version: Version): ReturnType<typeof openTheta> {
    return this.#turns.take(() => openTheta(versionPath(this.parts.folder, version)))
  }

  /** Reads a version from its file, for as long as that is kept. Undefined if it is not on disk. @throws StoreError */
  async read(version: Version): Promise<Vector | undefined> {
    return (await this.#turns.take(() => thetaIn(versionPath(this.parts.folder, version)))) ?? undefined
  }

  /** The newest version that this peer has, if any. @throws StoreError */
  async newest(): Promise<Vector | undefined> {
    const model = this.#newest
    return model === null ? undefined : ((await model.theta()) ?? this.read(model.version))
  }

  /** Writes the newest version to disk before the peer stops. One that arrives later is not written. @throws StoreError */
  async close(): Promise<void> {
    this.#isClosed = true
    await this.#turns.take(() => this.#writeNewest(true))
  }

  /** Names the newest checkpoint, if it was written in passing. */
  reportNewest(): void {
    const version = this.#newest?.version ?? 0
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
    this.#nextMs = endedMs + (endedMs - beganMs) / writingShare
  }

  /**
   * @param mustBe waits for other writers and reports the checkpoint; otherwise the write may be left to the
   * next version
   */
  async #write(model: Model, mustBe: boolean): Promise<void> {
    const { folder, lossOf, firstLoss } = this.parts
    const { version, isApproximate } = model
    const least = version === this.#approximate && !isApproximate ? version + 1 : version
    const isThere = async () => (await listVersions(folder)).some((file) => file.version >= least)
    if (!mustBe && (await isThere())) return
    const lock = await this.#lock(mustBe)
    if (lock === null && !mustBe) return
    try {
      const loss = isApproximate ? null : lossOf(version)
      // Another peer has written it meanwhile.
      if (loss === null && (await isThere())) return
      this.#approximate = isApproximate ? version : null
      const path = await this.#save(model, loss, firstLoss())
      if (mustBe && path !== null) this.#report(version, path)
    } finally {
      // The version itself may have arrived meanwhile.
      if (!isApproximate || this.#newest === model) this.#written = version
      await lock?.release()
    }
  }

  async #require(model: Model, loss: number | null): Promise<void> {
    const { version } = model
    const path = await this.#alone(() => this.#save(model, loss, this.parts.firstLoss()))
    this.#written = version
    if (path !== null) this.#report(version, path)
  }

  /** Writes a version, or only its losses if it is there. @returns its path; null if this peer does not have it */
  async #save(
    { version, theta }: Model,
    loss: number | null,
    firstLoss: number | null,
  ): Promise<string | null> {
    const path = versionPath(this.parts.folder, version)
    const values = await theta()
    const losses = { loss, firstLoss }
    if (values === undefined) {
      await noteLosses(path, losses)
      return existsSync(path) ? path : null
    }
    return whileKept(values, async () => {
      const isThere = (await holdsTheta(path, values)) && (await noteLosses(path, losses))
      return isThere ? path : this.parts.write(version, values, loss, firstLoss)
    })
  }

  async #alone<Result>(work: () => Promise<Result>): Promise<Result> {
    const lock = await this.#lock(true)
    try {
      return await work()
    } finally {
      await lock?.release()
    }
  }

  /** Null if another process is writing to this folder. */
  async #lock(waits: boolean): Promise<FolderLock | null> {
    const endMs = this.#now() + patienceMs
    for (;;) {
      const lock = await tryLock(join(this.parts.folder, 'writer'))
      if ('release' in lock) return lock
      if (!waits || this.#now() > endMs) return null
      await after(lookAgainMs)
    }
  }

  #now(): number {
    return (this.parts.now ?? (() => performance.now()))()
  }
}
