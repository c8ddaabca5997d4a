// Saves the model that a peer trains without a leader. The file is an ordinary checkpoint, so commands can use it
// before the run has merged it.

import { existsSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import pLimit from 'p-limit'
import * as z from 'zod'
import type { TrainedApart } from '../../protocol/core/apart/state.js'
import type { ApartRecords } from '../../protocol/inner/apart-records.js'
import { apartFields } from '../../protocol/wire/apart.js'
import { reasonOf } from '../runtime/reason.js'
import { apartPath, loadCheckpoint } from './checkpoints.js'
import { type CheckpointedRun, writeApart } from './run-checkpoints.js'

/** Writing takes at most this fraction of the time. A crash loses only the rounds since the last write. */
const writingShare = 0.04

const trainedSchema = z.object({ ...apartFields, rounds: z.int().nonnegative() })

interface ApartModel {
  readonly position: Float32Array
  readonly trained: TrainedApart
}

export class ApartCheckpointer implements ApartRecords {
  /** The latest model, which may be newer than the file. It is null if there is nothing left to merge. */
  #latest: ApartModel | null = null
  #isWritten = true
  #nextWriteMs = 0
  readonly #queue = pLimit(1)
  readonly #path: string

  constructor(
    private readonly run: CheckpointedRun,
    private readonly peer: string,
    private readonly warn: (message: string) => void,
    /** A monotonic clock, in ms. */
    private readonly now: () => number = () => performance.now(),
  ) {
    this.#path = apartPath(run.folder, peer)
  }

  /** The training that the run is not yet known to have merged, or null if there is none. */
  get trained(): TrainedApart | null {
    return this.#latest?.trained ?? null
  }

  /** Loads the checkpoint after a restart. A file that is damaged or from another run is ignored with a warning. */
  async restore(): Promise<void> {
    if (!existsSync(this.#path)) return
    try {
      const { theta, metadata } = await loadCheckpoint(this.#path, () => this.run.figures.model.layout)
      const { data: trained } = trainedSchema.safeParse(metadata?.apart)
      // A stage that was handed over has the versions of those before it.
      const isOfRun = metadata?.run === this.run.id || this.run.genesis.handover !== undefined
      if (trained !== undefined && isOfRun) this.#latest = { position: theta, trained }
      else this.warn(`${this.#path} belongs to a different run, so this run will not use it.`)
    } catch (error) {
      this.warn(`Could not restore what this peer had trained without a leader: ${reasonOf(error)}`)
    }
  }

  async keep(position: Float32Array, trained: TrainedApart): Promise<void> {
    this.#latest = { position, trained }
    this.#isWritten = false
    if (this.now() >= this.#nextWriteMs) await this.#queue(() => this.#write())
  }

  async position(): Promise<Float32Array> {
    if (this.#latest === null) throw new Error('this peer has not trained without a leader')
    return this.#latest.position
  }

  async forget(): Promise<void> {
    this.#latest = null
    await this.#queue(() => rm(this.#path, { force: true }))
  }

  /** Writes the latest model before the peer stops, if its write was deferred or has failed. */
  async close(): Promise<void> {
    await this.#queue(() => this.#write())
  }

  /** Returns the warning for a run that ended before it merged this model, or null if there is nothing to merge. */
  unmergedWarning(): string | null {
    if (this.#latest === null) return null
    const { steps } = this.#latest.trained
    return `The run ended before it could include the ${steps} steps that this peer trained without a leader; the resulting model is in ${this.#path}.`
  }

  async #write(): Promise<void> {
    if (this.#latest === null || this.#isWritten) return
    const { position, trained } = this.#latest
    const beganMs = this.now()
    this.#isWritten = true
    try {
      await writeApart(this.run, this.peer, position, trained)
    } catch (error) {
      this.#isWritten = false
      this.warn(
        `Could not save what this peer is training without a leader, so it is only in memory: ${reasonOf(error)}`,
      )
    }
    const endedMs = this.now()
    this.#nextWriteMs = endedMs + (endedMs - beganMs) / writingShare
  }
}
