// How long a peer may take to save and exit when asked to stop.
import type { EventRecord } from '../../protocol/core/reports.js'

/** An ordinary run is promised to stop within 2 s; this leaves 0.2 s to kill a peer that does not respond. */
const usualMs = 1_800
/** Bytes per second that a busy disk can write. */
const diskSpeed = 100e6
/** Model-sized vectors that a peer writes when it stops: the outer state, the checkpoint, and its current round. */
const vectors = 6

/** Learns from a run's records how large its model is, and how long its steps take. */
export class ShutdownTimeout {
  #parameters = 0
  readonly #stepMs = new Map<string, number>()

  heard(record: EventRecord): void {
    if (record.type === 'run-started') this.#parameters = record.parameters
    if (record.type === 'step-loss') this.#stepMs.set(record.peer, record.ms)
    if (record.type === 'engine' && record.stepsPerSecond !== null)
      this.#stepMs.set(record.peer, 1_000 / record.stepsPerSecond)
  }

  get ms(): number {
    // The optimizer's state can only be saved after the step in progress, which may be slower than the last.
    const endingMs = Math.max(usualMs, 2 * Math.max(0, ...this.#stepMs.values()))
    return endingMs + (1_000 * vectors * Float32Array.BYTES_PER_ELEMENT * this.#parameters) / diskSpeed
  }
}
