// The manifest of a contribution: its description without the payload.

import type { CodecName } from '../../../base/codec-names.js'
import type { AssignmentId, Hash, Version } from '../../../base/ids.js'
import type { Bookmark } from '../../inner/token-stream.js'
import type { MergeChoice } from '../../outer/apart.js'
import type { SharingReport } from '../../wire/shared-steps.js'
import type { Apart } from './stints.js'

/** Describes a contribution without its payload. */
export interface Manifest {
  readonly assignment: AssignmentId
  readonly base: Version
  readonly steps: number
  /** How the pseudo-gradient is encoded in the payload. */
  readonly codec: CodecName
  /** The fragment of the parameters it covers; absent if all of them are sent at once. */
  readonly fragment?: number
  readonly payload: Hash
  readonly bytes: number
  readonly chunkBytes: number
  readonly chunks: readonly Hash[]
  /** Euclidean norm of what is sent. */
  readonly norm: number
  /** Measured local steps per second, including emulated slowdown. */
  readonly speed: number
  /** With overlap, how long the worker had already been training when the round began. */
  readonly aheadMs?: number
  /** With a split batch, the time that the worker spent loading, encoding and saving. */
  readonly busyMs?: number
  /** Set if the round's steps were shared with a team. */
  readonly shared?: SharingReport
  /** Then also the signs of a few values. They are only for the team head. */
  readonly signs?: string
  /** Mean training loss over the round, in nats per token. */
  readonly loss: number
  /** Where the round ended, if the dataset is streamed. */
  readonly bookmark?: Bookmark
  /** Set if this merges a model that was trained without a leader. */
  readonly apart?: Apart & { readonly measured?: MergeEvaluation }
  /** Set if the payload is a team's average: the rounds that it includes, beginning with the team head's. */
  readonly parts?: readonly Part[]
  /** In a site, the rounds whose updates the team head found invalid. */
  readonly invalid?: readonly AssignmentId[]
  /** Outside a site, the rounds for which the team head has waited in vain. */
  readonly late?: readonly AssignmentId[]
  /** Set on a machine's part, which must not leave its site. The flag is stored, so it also holds after a restart. */
  readonly staysInSite?: true
}

/** One machine's contribution to the average of its team. */
export interface Part
  extends Pick<
    Manifest,
    'assignment' | 'steps' | 'norm' | 'speed' | 'aheadMs' | 'busyMs' | 'shared' | 'loss' | 'bookmark'
  > {
  /** How long the part waited at the team head for the other parts. */
  readonly waitedMs?: number
  /** Its cosine similarity with the next part, in cyclic order; absent if the run does not compare its workers. */
  readonly cosine?: number
}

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
