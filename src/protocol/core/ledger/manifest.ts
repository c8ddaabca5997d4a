// What is known about a contribution besides its payload. `wire/manifest.ts` describes its manifest.

import type { Version } from '../../../base/ids.js'
import type { MergeChoice } from '../../outer/apart.js'
import type { Manifest, Part } from '../../wire/manifest.js'

export type { Manifest, Part }

export const partsOf = (manifest: Manifest): readonly Part[] => manifest.parts ?? [manifest]

/** The model that a merge chose and, if there is a validation set, the run's loss before and after the merge. */
export interface MergeEvaluation {
  readonly choice: MergeChoice
  readonly before?: number
  readonly after?: number
}

/** How a worker's time without a leader ended. */
export interface Rejoined {
  readonly since: Version
  /** Local steps of its whole branch. */
  readonly steps: number
  /** Null if another peer had already merged the branch's model. */
  readonly measured: MergeEvaluation | null
}

/** How far a round moved the parameters. */
export interface UpdateSize {
  /** Euclidean norm of what was sent. */
  readonly norm: number
  /** The sum of its steps' learning rates. For a user's loop it is the number of steps, and for a plain gradient 1. */
  readonly reach: number
}
