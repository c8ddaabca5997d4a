// The manifest of a contribution: its description without the payload.

import type { CodecName } from '../../../base/codec-names.js'
import type { AssignmentId, Hash, Version } from '../../../base/ids.js'
import type { MergeChoice } from '../../outer/apart.js'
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
  /** How long it had trained already when the round began, if the run overlaps training with transfers. */
  readonly aheadMs?: number
  /** Where a batch is split: the time that loading, encoding and saving took beside the steps. */
  readonly busyMs?: number
  /** Mean training loss over the round, in nats per token. */
  readonly loss: number
  /** Set if this merges a model that was trained without a leader. */
  readonly apart?: Apart & { readonly measured?: Measured }
  /** Set if the payload is a team's average: the rounds in it, the head's own first. */
  readonly parts?: readonly Part[]
  /** The rounds of a site whose updates its head found malformed. */
  readonly invalid?: readonly AssignmentId[]
  /** Set for a machine's part of its site's contribution. It is stored with it, and so holds after a restart. */
  readonly staysInSite?: true
}

/** One machine's contribution to the average of its team. */
export interface Part
  extends Pick<Manifest, 'assignment' | 'steps' | 'norm' | 'speed' | 'aheadMs' | 'busyMs' | 'loss'> {
  /** How long it waited at the head for the others. */
  readonly waitedMs?: number
  /** Its cosine similarity with the next part, or of the last with the first, if the run watches its workers. */
  readonly cosine?: number
}

export const partsOf = (manifest: Manifest): readonly Part[] => manifest.parts ?? [manifest]

/** What a merge chose, and the validation loss of the run's model before and after it, if anything is held out. */
export interface Measured {
  readonly choice: MergeChoice
  readonly before?: number
  readonly after?: number
}

/** How a worker's time without a leader ended. */
export interface Rejoined {
  readonly since: Version
  /** Local steps of its whole branch. */
  readonly steps: number
  /** Null if another peer had brought the branch's model already. */
  readonly measured: Measured | null
}

/** How far a round moved the parameters. */
export interface Moved {
  /** Euclidean norm of what was sent. */
  readonly norm: number
  /** Sum of the learning rates of its steps. */
  readonly reach: number
}
