// What the bench learns about a contestant while it trains, and what it can do to it.

/** Which machine to kill. The coordinator leads the others, or is how they found each other. */
export type Victim = 'worker' | 'coordinator'

/** Reported by a contestant while it trains. Times are in ms since 1970. */
export type TrainingEvent =
  /** All machines are ready, and the first training step begins. */
  | { readonly type: 'began'; readonly atMs: number }
  /** From now on, the contestant is as well prepared for the loss of a machine as it can be. */
  | { readonly type: 'settled' }
  /** The shared model was updated with what the machines learned. */
  | { readonly type: 'step'; readonly atMs: number }
  /** The validation loss, and the bytes between the clusters so far; null if unknown. */
  | { readonly type: 'loss'; readonly atMs: number; readonly loss: number; readonly bytes: number | null }
  /** No machine is training any more. */
  | { readonly type: 'ended'; readonly reason: string }

/** A contestant while it trains. */
export interface Training {
  /** Kills one of its machines, which does not come back. */
  kill(victim: Victim): Promise<void>
  /** Ends all its machines, and deletes the files they wrote. */
  end(): Promise<void>
}

/** Starts the machines of a contestant. The listener is never called before this returns. */
export type Start = (listener: (event: TrainingEvent) => void) => Training
