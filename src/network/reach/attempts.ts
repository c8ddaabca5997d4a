// Remembers the latest attempt to dial each address, to explain why a peer cannot be reached.
import { LRUCache } from 'lru-cache'
import type { Attempt } from '../../protocol/ports/paths.js'

/** How many addresses to remember. The oldest is forgotten first. */
const MAX_ADDRESSES = 256

/** Starts the clock of a dial. Returns a function that describes the attempt once it is over. */
export function beginAttempt(dialed: Pick<Attempt, 'peer' | 'address' | 'by'>) {
  const startedMs = performance.now()
  return (outcome: Attempt['outcome'], reason = ''): Attempt => ({
    ...dialed,
    outcome,
    reason,
    ms: Math.round(performance.now() - startedMs),
  })
}

export class Attempts {
  readonly #last = new LRUCache<string, Attempt>({ max: MAX_ADDRESSES })

  constructor(private readonly reported: (attempt: Attempt) => void) {}

  note(attempt: Attempt): void {
    this.#last.set(attempt.address, attempt)
    this.reported(attempt)
  }

  list(): readonly Attempt[] {
    return [...this.#last.values()].reverse()
  }
}
