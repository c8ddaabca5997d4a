// The interfaces through which the runtime drives a worker's rounds and records their time.

import type { CodecName } from '../../base/codec-names.js'
import type { AssignmentId, Hash } from '../../base/ids.js'
import type { Vector } from '../../base/vectors.js'
import type { Assignment, Verdict } from '../../protocol/core/ledger/entries.js'
import type { Manifest } from '../../protocol/core/messages.js'
import type { Round, RoundResult, StepProgress } from '../../protocol/ports/trainer.js'
import type { GradientEncoder } from './coding.js'

/** Carries out a worker's rounds. */
export interface Work {
  /**
   * Starts a round. Unless it is aborted, its outcome is dispatched as a `trained` or `training-failed` event.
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
  /** The encoder for a team's average. It is absent if this worker cannot be a team head. */
  readonly coding?: GradientEncoder
  /** Ends the current round after the step in progress. The round still contributes. */
  cutShort?(): void
  /** Takes steps only to time them. Rejects with RoundAborted if other work begins. */
  trial?(round: Round): Promise<RoundResult>
  /** The payload of a finished contribution that has no verdict yet. */
  payload(manifest: Manifest): Uint8Array | null
  /** A finished contribution's payload by its hash, for peers that pull it. */
  held(hash: Hash): Uint8Array | null
  /**
   * Drops a contribution that is no longer needed.
   *
   * @param outcome its verdict, or null if this peer never learned it
   */
  forget(assignment: AssignmentId, outcome: Verdict['kind'] | null): void
}

/** Keeps track of how a worker spends its time. */
export interface TimeTracker {
  /** Called at the start of every round; time counts from the first. */
  begin(): void
  stepped(report: StepProgress): void
  roundDone(emulatedMs: number): void
}
