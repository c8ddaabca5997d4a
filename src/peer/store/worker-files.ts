// A worker's files. With a large model, storing everything with every round would write gigabytes. Then a round's file
// has little more than the contribution, which is all that being applied exactly once depends on.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import pLimit from 'p-limit'
import type { AssignmentId } from '../../base/ids.js'
import type { Vector, WritableVector } from '../../base/vectors.js'
import type { FinishedRound, WorkerRecord, WorkerRecords } from '../../protocol/inner/worker-record.js'
import type { InnerState, Trainer } from '../../protocol/ports/trainer.js'
import type { Outcome } from './round-files.js'
import type { PeerPaths } from './run-paths.js'
import { openSealed, writeSealed } from './sealed.js'
import { StoreError } from './store-error.js'
import { temporaryFile } from './temporary-file.js'
import { VectorFiles } from './vector-files.js'
import { ensureFolder } from './versioned-files.js'
import { loadWorkerRecord, momentTensors, saveWorkerRecord, settleContribution } from './worker-record.js'

/** How often the inner state of a large model is saved. After a crash, older moments cost no more than a few steps. */
export const innerEveryMs = 15 * 60_000

export class WorkerFiles implements WorkerRecords {
  #saved: { readonly atMs: number; readonly updates: number }
  #residuals: VectorFiles | null = null
  #places = 0
  #isClosed = false
  readonly #writes = pLimit(1)

  /** @param now in ms */
  constructor(
    private readonly paths: Pick<PeerPaths, 'worker' | 'residuals'>,
    private readonly isLarge: boolean,
    private readonly now: () => number = () => performance.now(),
  ) {
    this.#saved = { atMs: now(), updates: 0 }
  }

  get needsInner(): boolean {
    return !this.isLarge || this.now() - this.#saved.atMs >= innerEveryMs
  }

  /** @throws StoreError */
  save(round: FinishedRound<Vector>): Promise<void> {
    return this.#write(() => this.#save(round))
  }

  async #save(round: FinishedRound<Vector>): Promise<void> {
    const { worker } = this.paths
    if (!this.isLarge) return saveWorkerRecord(worker, round)
    const { codec, fragment } = round.contribution.manifest
    // With other codecs it is only a rounding error. An older one would be worse than none: it has been sent.
    const isProgress = codec === 'topk' || fragment !== undefined
    await saveWorkerRecord(worker, { ...round, inner: null, residual: isProgress ? round.residual : null })
    if (round.inner !== null && this.needsInner) await this.#saveInner(round.inner)
  }

  /** @throws StoreError */
  settle(assignment: AssignmentId, outcome: Outcome): Promise<void> {
    return this.#write(() => settleContribution(this.paths.worker, assignment, outcome))
  }

  /** Room for a residual. That of a large model is in a file, which is not flushed and ends with the process. */
  readonly newVector = async (length: number): Promise<WritableVector> => {
    if (!this.isLarge) return new Float32Array(length)
    this.#residuals ??= await this.#write(() => VectorFiles.create(this.paths.residuals, length))
    return this.#residuals.vector(this.#places++)
  }

  /** Room for a large broadcast or delta. @throws StoreError */
  readonly newFile = (bytes: number) => temporaryFile(this.paths.residuals, bytes)

  /**
   * Gives the trainer the newest inner state that was saved.
   *
   * @returns the rest of the record; null if no round was ever saved
   * @throws StoreError if a file is damaged
   */
  async restore(trainer: Pick<Trainer, 'restore'>): Promise<Omit<WorkerRecord, 'inner'> | null> {
    const record = await loadWorkerRecord(this.paths.worker)
    const inner = record?.inner ?? (await this.#loadInner())
    if (inner !== null) await trainer.restore(inner)
    if (inner !== null && record?.inner !== inner) this.#saved = { ...this.#saved, updates: inner.updates }
    if (record === null) return null
    const { inner: _, ...rest } = record
    return rest
  }

  /** Saves the inner state when the peer stops, unless every round has. @throws StoreError */
  async finish(trainer: Pick<Trainer, 'abort' | 'inner'>): Promise<void> {
    if (!this.isLarge) return
    trainer.abort()
    // No round follows, and the moments need the room.
    await this.#write(async () => this.#residuals?.close())
    await this.#saveInner(await trainer.inner())
  }

  /** An aborted round may still be writing, which must not go on once the peer has unlocked its folder. */
  async close(): Promise<void> {
    this.#isClosed = true
    await this.#writes(() => {})
    this.#residuals?.close()
  }

  async #write<Result>(write: () => Promise<Result>): Promise<Result> {
    if (this.#isClosed) throw new Error('the peer has stopped')
    return this.#writes(write)
  }

  get #innerPath(): string {
    return join(this.paths.worker, 'optimizer.safetensors')
  }

  async #saveInner(inner: InnerState<Vector>): Promise<void> {
    const { updates } = inner
    if (updates === this.#saved.updates) return
    await ensureFolder(this.paths.worker)
    await writeSealed(this.#innerPath, momentTensors(inner), { updates: String(updates) })
    this.#saved = { atMs: this.now(), updates }
  }

  async #loadInner(): Promise<InnerState<Vector> | null> {
    const path = this.#innerPath
    if (!existsSync(path)) return null
    const { metadata, tensors } = await openSealed(path)
    const [m, v] = [tensors.get('m')?.data, tensors.get('v')?.data]
    if (m !== undefined && v !== undefined) return { m, v, updates: Number(metadata.get('updates')) }
    throw new StoreError(
      path,
      `${path} is not an optimizer's state`,
      'remove the file and continue with --resume',
    )
  }
}
