// What a job needs from the thread that runs it.
import type { Hash } from '../../../base/ids.js'

export interface JobHost {
  /** Called between slices; resolves once other pending work has had its turn. */
  yieldToEventLoop(): Promise<void>
  /** Begins to hash content of this size, which then arrives in order. */
  hasher(bytes: number): { update(piece: Uint8Array): void; chunks(): readonly Hash[]; name(): Hash }
}
