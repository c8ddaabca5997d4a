// What the runtime needs of a worker, whether that is a trainer or a whole cluster.

import type { CodecName } from '../../base/codec-names.js'
import type { AssignmentId, Hash } from '../../base/ids.js'
import type { Vector } from '../../base/vectors.js'
import type { Assignment, Verdict } from '../../protocol/core/ledger/entries.js'
import type { Manifest } from '../../protocol/core/messages.js'
import type { Round, RoundResult, StepProgress } from '../../protocol/ports/trainer.js'
import type { Coding } from './coding.js'

/** Carries out a worker's rounds. */
export interface Work {
  /**
   * Trains from a version.
   *
   * @param theta returns the parameters of the assignment's base version; undefined if it is no longer held
   * @param without the worker's own contributions that the version lacks, and from which the round continues
   * @param codec how the result is encoded for sending
   */
  train(
    assignment: Assignment,
    theta: () => Promise<Vector | undefined>,
    without: readonly AssignmentId[],
    codec: CodecName,
  ): void
  abort(): void
  /** Absent if this worker cannot head a team. */
  readonly coding?: Coding
  cutShort?(): void
  /** Takes steps only to time them. Rejects with RoundAborted if other work begins. */
  trial?(round: Round): Promise<RoundResult>
  /** The payload of a finished contribution that has no verdict yet. */
  payload(manifest: Manifest): Uint8Array | null
  /** A finished contribution's payload by its hash, for peers that pull it. */
  held(hash: Hash): Uint8Array | null
  /** A contribution is no longer needed. @param outcome null if this peer never learned how it was settled */
  forget(assignment: AssignmentId, outcome: Verdict['kind'] | null): void
}

/** Keeps track of how a worker spends its time. */
export interface TimeTracker {
  /** Called at the start of every round; time counts from the first. */
  begin(): void
  stepped(report: StepProgress): void
  roundDone(emulatedMs: number): void
}
