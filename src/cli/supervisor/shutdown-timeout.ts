// How long a peer may take to exit when asked to stop. The limit only ends a peer that hangs, so it is far above
// the time that saving takes on a busy machine.
import type { EventRecord } from '../../protocol/core/reports.js'

/** The timeout before a peer has entered its run. It has nothing to save, and may be busy with a long download. */
const unstartedMs = 2_000
/** The fixed part of the timeout. It covers handing over the vote, a running validation, and a stalled machine. */
const allowanceMs = 5 * 60_000
/** The optimizer's state is saved after the step in progress, which may be this many times slower than the last. */
const stepFactor = 4
/** Bytes per second that a memory card or a network disk can write. */
const diskSpeed = 10e6
/** Model-sized vectors that a peer writes when it stops: the outer state, the checkpoint, and its current round. */
const vectors = 6

export const CUT_SHORT = 'it may not have finished saving, so --resume continues from the last complete save'

/** Learns from a run's records how large its model is, and how long its steps take. */
export class ShutdownTimeout {
  #parameters: number | null = null
  readonly #stepMs = new Map<string, number>()

  heard(record: EventRecord): void {
    if (record.type === 'run-started') this.#parameters = record.parameters
    if (record.type === 'step-loss') this.#stepMs.set(record.peer, record.ms)
    if (record.type === 'engine' && record.stepsPerSecond !== null)
      this.#stepMs.set(record.peer, 1_000 / record.stepsPerSecond)
  }

  get hasStateToSave(): boolean {
    return this.#parameters !== null
  }

  get ms(): number {
    if (this.#parameters === null) return unstartedMs
    const writingMs = (1_000 * vectors * Float32Array.BYTES_PER_ELEMENT * this.#parameters) / diskSpeed
    return allowanceMs + stepFactor * Math.max(0, ...this.#stepMs.values()) + writingMs
  }
}
