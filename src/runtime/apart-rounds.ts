// The rounds of a worker that trains by itself, each continuing from the previous one. Nothing is sent.
import type { AssignmentId } from '../base/ids.js'
import type { EffectOf } from '../core/events.js'
import type { Verdict } from '../core/ledger/entries.js'
import type { ApartRecords } from '../inner/apart-records.js'
import type { StepReport, Trainer } from '../ports/trainer.js'
import { firstNonFinite } from '../tensor/vector.js'
import type { Dispatch } from './driver.js'
import type { Positions } from './positions.js'

/** A round, from its start until it has been reported. */
export interface Attempt {
  aborted: boolean
}

interface ApartParts {
  readonly trainer: Pick<Trainer, 'train'>
  readonly time: { stepped(report: StepReport): void; roundDone(emulatedMs: number): void }
  readonly dispatch: Dispatch
  /** Resolves once the data of a shard is available. */
  readonly need: (shard: number) => Promise<void>
  readonly records: ApartRecords
  readonly positions: Positions
}

export class ApartRounds {
  /** Where the latest of these rounds ended; null until this is known. */
  #position: Float32Array | null = null
  /**
   * The round that contributes this work to the run, until its verdict is known. Null if there is none, or if
   * the worker has trained by itself again since.
   */
  #contributedBy: AssignmentId | null = null

  constructor(private readonly parts: ApartParts) {}

  async position(): Promise<Float32Array> {
    this.#position ??= await this.parts.records.position()
    return this.#position
  }

  /** A round of the run has started from this position and will contribute it. */
  contributeWith(assignment: AssignmentId): void {
    this.#contributedBy = assignment
  }

  /** @param start where the round starts; null to continue where the previous one ended */
  async train(
    attempt: Attempt,
    { round, trained }: EffectOf<'train-apart'>,
    start: Float32Array | null,
    isFree: () => Promise<unknown>,
  ): Promise<void> {
    const { trainer, time, dispatch, need, positions, records } = this.parts
    const position = start ?? (await this.position())
    await need(round.shard)
    await isFree()
    if (attempt.aborted) return
    const result = await trainer.train({ ...round, theta: position }, (report) => time.stepped(report))
    time.roundDone(result.emulatedMs)
    const { steps, meanLoss: loss } = result
    const end = await positions.endOf(position, result.gradient)
    if (attempt.aborted) return
    const bad = firstNonFinite(end)
    if (bad >= 0) throw new Error(`parameter ${bad} has become ${end[bad]}`)
    this.#position = end
    this.#contributedBy = null
    await records.keep(end, { ...trained, steps: trained.steps + steps, rounds: trained.rounds + 1 })
    if (!attempt.aborted) dispatch({ type: 'trained-apart', steps, loss })
  }

  /** Resolves before the verdict is recorded elsewhere: merged work must not be contributed again. */
  async settle(assignment: AssignmentId, outcome: Verdict['kind'] | null): Promise<void> {
    if (assignment !== this.#contributedBy || outcome === null || outcome === 'expire') return
    this.#contributedBy = null
    this.#position = null
    await this.parts.records.forget()
  }
}
