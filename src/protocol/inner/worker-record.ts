// The durable state of a worker. Every round is saved before it is reported, so that after a restart the worker can
// offer the same contribution again, and continue with the same optimizer state and residual.
//
// The residual is the compression error that error feedback adds to the next pseudo-gradient. It is updated on the
// assumption that a round will be applied. If the round is refused or expires, its change to the residual is undone.

import type { AssignmentId } from '../../base/ids.js'
import type { Vector } from '../../base/vectors.js'
import type { Verdict } from '../core/ledger/entries.js'
import type { Manifest } from '../core/messages.js'
import type { InnerState } from '../ports/trainer.js'
import { type Residual, withoutRound } from '../vectors/error-feedback.js'

export interface FinishedContribution {
  readonly manifest: Manifest
  readonly payload: Uint8Array
}

/** The results of one round. */
export interface FinishedRound<Values extends Vector = Float32Array> {
  readonly contribution: FinishedContribution
  /** The inner optimizer's state, or null if it is not saved with this round. */
  readonly inner: InnerState<Values> | null
  /** The residual before and after this round was encoded, or null if all encoding has been lossless. */
  readonly residual: Residual<Values> | null
  /** Parameters at the end of the round; null if no round continues from them. */
  readonly thetaEnd: Float32Array | null
  /** The offset that the worker keeps from theta, in runs that mix local and global fragments. */
  readonly drift?: Float32Array
}

/** A contribution without a verdict, and how encoding it changed the residual. */
export interface OpenContribution extends FinishedContribution {
  readonly residual: Residual | null
}

/** Everything that a worker needs to continue after a restart. */
export interface WorkerRecord {
  /** Contributions without a verdict, oldest first. */
  readonly contributions: readonly OpenContribution[]
  /** The inner optimizer's state after the newest round; null if it was not stored with it. */
  readonly inner: InnerState | null
  /** The accumulated compression error, excluding refused and expired rounds, or null if there is none. */
  readonly residual: Float32Array | null
  /** Parameters at the end of the newest round. */
  readonly thetaEnd: { readonly assignment: AssignmentId; readonly theta: Float32Array } | null
  /** Drift of the newest round, in runs that use mixing. */
  readonly drift?: Float32Array
  /** The newest round and its fragment, if it was applied. */
  readonly takenIn?: { readonly assignment: AssignmentId; readonly fragment: number }
}

/** The storage interface for a worker's rounds and their verdicts. */
export interface WorkerRecords {
  /** False if the next round may be saved without the inner state. */
  readonly needsInner?: boolean
  /** Adds a round, which becomes the newest one. Resolves once it is durable. */
  save(round: FinishedRound<Vector>): Promise<void>
  /** Records the verdict on an assignment. */
  settle(assignment: AssignmentId, outcome: Verdict['kind']): Promise<void>
}

/** The bookkeeping for a stored round, which decides when the round can be deleted. */
export interface SavedRound {
  /** A number that increases with every stored round. */
  readonly sequence: number
  readonly assignment: AssignmentId
  /** The verdict on the round, or null until it is known. */
  readonly outcome: Verdict['kind'] | null
  /** Sequence number of the newest round at the time of the verdict; null until then. */
  readonly settledAt: number | null
}

/**
 * Decides whether a stored round can be deleted. The newest round is always kept. An older round is superseded if it
 * was applied, or if its assignment was trained again. A refused or expired round is superseded only by a round that
 * was stored after the verdict: the residual of any earlier round still includes the failed round's change, which a
 * restart has to undo.
 *
 * @param newer the rounds that were stored after this round, oldest first
 */
export function isSuperseded(
  { outcome, settledAt, assignment }: SavedRound,
  newer: readonly SavedRound[],
): boolean {
  const newest = newer.at(-1)
  if (newest === undefined) return false
  if (outcome === 'apply' || newer.some((round) => round.assignment === assignment)) return true
  return settledAt !== null && newest.sequence > settledAt
}

/**
 * Rebuilds a worker's record from its stored rounds. Rounds are large, so they are added one at a time, oldest first.
 */
export class WorkerRecordBuilder {
  readonly #contributions: OpenContribution[] = []
  /** The residual changes of refused or expired rounds, which the newest round's residual still includes. */
  readonly #undone: Residual[] = []
  #newest: FinishedRound | null = null
  #isApplied = false

  add(round: FinishedRound, outcome: Verdict['kind'] | null): void {
    const { contribution, residual } = round
    this.#newest = round
    this.#isApplied = outcome === 'apply'
    if (outcome === null) this.#contributions.push({ ...contribution, residual })
    else if (outcome !== 'apply' && residual !== null) this.#undone.push(residual)
  }

  /** Returns the combined record, or null if no round was added. */
  build(): WorkerRecord | null {
    if (this.#newest === null) return null
    const { contribution, inner, residual, thetaEnd: theta, drift } = this.#newest
    const { assignment, fragment } = contribution.manifest
    return {
      contributions: this.#contributions,
      inner,
      // Rounds are undone from newest to oldest. Undoing only the newest restores the previous residual exactly.
      residual: residual === null ? null : this.#undone.reduceRight(withoutRound, residual.after),
      thetaEnd: theta === null ? null : { assignment, theta },
      ...(drift !== undefined && { drift }),
      ...(this.#isApplied && fragment !== undefined && { takenIn: { assignment, fragment } }),
    }
  }
}
