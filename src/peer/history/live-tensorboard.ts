// Writes a peer's metrics for TensorBoard while it trains.

import { appendFile } from 'node:fs/promises'
import { join } from 'node:path'
import { mean } from '../../base/statistics.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import { type RecordOf, timeOf } from '../../protocol/records.js'
import { type TokenCount, tokensAfter } from '../../protocol/swarmfile/schedule.js'
import { ensureFolder } from '../store/versioned-files.js'
import { changeMetrics, headerEvent, metricEvents, sourceMetrics } from './tensorboard-format.js'

/** A point is the mean over the steps of this much time, which keeps a day's file at a few megabytes. */
const pointMs = 10_000

/** The tokens of a step are zero if they are unknown, as for a user's loop. */
export interface TensorBoardParts extends TokenCount {
  readonly folder: string
  /** The steps of all workers that the run has applied. */
  readonly runSteps: () => number
  readonly warn: (message: string) => void
}

type Metrics = Parameters<typeof metricEvents>[2]

interface Point {
  readonly record: EventRecord
  readonly steps: number
  readonly metrics: Metrics
}

export class LiveTensorBoard {
  /** The steps since the last point, and the time at which the first of them began. */
  #steps: RecordOf<'step-loss'>[] = []
  #sinceMs: number | null = null
  /** The run's step that the latest of them will be, if its round is applied. */
  #position = 0
  /** Points wait until the run has reached their step, since a round that is lost is trained again. */
  #waiting: Point[] = []
  #writtenSteps = 0
  #path: string | null = null
  #written: Promise<unknown> = Promise.resolve()
  #hasFailed = false

  constructor(private readonly parts: TensorBoardParts) {}

  readonly hear = (record: EventRecord): void => {
    const runSteps = this.parts.runSteps()
    if (record.type === 'validated')
      this.#write(record, record.steps ?? runSteps, {
        validation_loss: record.loss,
        ...sourceMetrics(record.sources),
      })
    if (record.type === 'changed') this.#write(record, record.steps, changeMetrics(record))
    if (record.type === 'step-loss') {
      const isFirst = this.#sinceMs === null
      this.#sinceMs ??= timeOf(record) - record.ms
      this.#steps.push(record)
      this.#position = runSteps + record.step
      if (timeOf(record) - this.#sinceMs >= pointMs || isFirst) this.#addPoint(this.#position)
    }
    this.#writeUntil(runSteps)
  }

  /** Resolves once everything is in the file. */
  async close(): Promise<void> {
    const runSteps = this.parts.runSteps()
    this.#addPoint(Math.min(this.#position, runSteps))
    this.#writeUntil(runSteps)
    await this.#written
  }

  #addPoint(position: number): void {
    const steps = this.#steps.splice(0)
    const record = steps.at(-1)
    if (record === undefined) return
    const norms = steps.flatMap(({ gradientNorm }) => gradientNorm ?? [])
    const seconds = Math.max(timeOf(record) - (this.#sinceMs ?? 0), 1) / 1000
    this.#sinceMs = timeOf(record)
    const metrics = {
      training_loss: mean(steps.map(({ loss }) => loss)),
      learning_rate: record.learningRate,
      gradient_norm: norms.length > 0 ? mean(norms) : undefined,
      tokens_per_second: (steps.length * this.parts.tokensPerStep) / seconds || undefined,
    }
    this.#waiting = [
      ...this.#waiting.filter((one) => one.steps < position),
      { record, steps: position, metrics },
    ]
  }

  #writeUntil(runSteps: number): void {
    while (this.#waiting.length > 0 && this.#waiting[0].steps <= runSteps) {
      const { record, steps, metrics } = this.#waiting.shift()!
      if (steps > this.#writtenSteps) this.#write(record, steps, metrics)
      this.#writtenSteps = Math.max(this.#writtenSteps, steps)
    }
  }

  #write(record: EventRecord, steps: number, metrics: Metrics): void {
    const { folder, tokensPerStep, warn } = this.parts
    const seconds = timeOf(record) / 1000
    const events = metricEvents(
      seconds,
      { by_steps: steps, ...(tokensPerStep > 0 && { by_tokens: tokensAfter(steps, this.parts) }) },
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
