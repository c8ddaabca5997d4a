// Writes a peer's metrics for TensorBoard while it trains.

import { appendFile } from 'node:fs/promises'
import { join } from 'node:path'
import { mean } from '../../base/statistics.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import { type RecordOf, timeOf } from '../../protocol/records.js'
import { ensureFolder } from '../store/versioned-files.js'
import { headerEvent, metricEvents } from './tensorboard-format.js'

/** A point is the mean over the steps of this much time, which keeps a day's file at a few megabytes. */
const pointMs = 10_000

export interface TensorBoardParts {
  readonly folder: string
  /** The number of tokens in a step; zero if that is unknown, as for a user's loop. */
  readonly tokensPerStep: number
  /** The steps of all workers that the run has applied. */
  readonly runSteps: () => number
  readonly warn: (message: string) => void
}

export class LiveTensorBoard {
  /** The steps since the last point, and the time at which the first of them began. */
  #steps: RecordOf<'step-loss'>[] = []
  #sinceMs: number | null = null
  #position = 0
  #path: string | null = null
  #written: Promise<unknown> = Promise.resolve()
  #hasFailed = false

  constructor(private readonly parts: TensorBoardParts) {}

  readonly hear = (record: EventRecord): void => {
    if (record.type === 'validated')
      this.#write(record, this.parts.runSteps(), { validation_loss: record.loss })
    if (record.type !== 'step-loss') return
    this.#sinceMs ??= timeOf(record) - record.ms
    this.#steps.push(record)
    if (timeOf(record) - this.#sinceMs >= pointMs || this.#position === 0) this.#writeSteps()
  }

  /** Resolves once everything is in the file. */
  async close(): Promise<void> {
    this.#writeSteps()
    await this.#written
  }

  #writeSteps(): void {
    const steps = this.#steps.splice(0)
    const last = steps.at(-1)
    if (last === undefined) return
    const { tokensPerStep, runSteps } = this.parts
    const norms = steps.flatMap(({ gradientNorm }) => gradientNorm ?? [])
    const seconds = Math.max(timeOf(last) - (this.#sinceMs ?? 0), 1) / 1000
    this.#sinceMs = timeOf(last)
    // The run does not count the steps of this round yet.
    this.#position = Math.max(this.#position + 1, runSteps() + last.step)
    this.#write(last, this.#position, {
      training_loss: mean(steps.map(({ loss }) => loss)),
      learning_rate: last.learningRate,
      gradient_norm: norms.length > 0 ? mean(norms) : undefined,
      tokens_per_second: (steps.length * tokensPerStep) / seconds || undefined,
    })
  }

  #write(record: EventRecord, steps: number, metrics: Parameters<typeof metricEvents>[2]): void {
    const { folder, tokensPerStep, warn } = this.parts
    const seconds = timeOf(record) / 1000
    const events = metricEvents(
      seconds,
      { by_steps: steps, ...(tokensPerStep > 0 && { by_tokens: steps * tokensPerStep }) },
      metrics,
    )
    // TensorBoard reads the files of a folder in the order of their names, so each start gets a new one.
    if (this.#path === null) events.unshift(headerEvent(seconds))
    this.#path ??= join(folder, `events.out.tfevents.${timeOf(record)}.skein`)
    const path = this.#path
    this.#written = this.#written
      .then(() => ensureFolder(folder))
      .then(() => appendFile(path, Buffer.concat(events)))
      .catch((error: Error) => {
        if (!this.#hasFailed) warn(`Cannot write the metrics for TensorBoard: ${error.message}`)
        this.#hasFailed = true
      })
  }
}
