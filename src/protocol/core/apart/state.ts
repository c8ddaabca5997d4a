// What a worker keeps while it trains without a leader, and until the run has the result.
import type { Hash, PeerId } from '../../../base/ids.js'
import type { Apart, Stint } from '../ledger/stints.js'

/** Everything that a worker has trained without a leader so far. */
export interface TrainedApart extends Apart {
  readonly rounds: number
}

export interface WorkApart {
  readonly trained: TrainedApart
  /** The phase is `standing` between rounds and while awaiting a merge, and `over` once no further round may start. */
  readonly phase: 'training' | 'standing' | 'over'
  /** The number of failed attempts to merge this work into the run. */
  readonly failures: number
  readonly branch: Branch
}

/** A copy of a peer's model that the others in its branch may fetch. */
export interface Copy {
  /** Copies with the same number are averaged with each other. */
  readonly exchange: number
  readonly hash: Hash
  /** The run's steps before the leader was lost. `stints` has the steps that the copy includes beyond those. */
  readonly ran: number
  readonly stints: readonly Stint[]
}

/** This peer's view of its branch. Its companions are the other peers without a leader that it can reach. */
export interface Branch {
  readonly companions: Readonly<
    Record<PeerId, { readonly heardAt: number; readonly copies: readonly Copy[] }>
  >
  /** This peer's latest copies, oldest first. */
  readonly copies: readonly Copy[]
  /** The progress of the exchange for this peer's newest copy. */
  readonly exchange:
    | { readonly phase: 'done' | 'offered' }
    | { readonly phase: 'fetching' | 'fetched'; readonly theirs: Copy }
  /** When this peer last announced itself to the others; null if it has not yet. */
  readonly announcedAt: number | null
}

export const noBranch: Branch = { companions: {}, copies: [], exchange: { phase: 'done' }, announcedAt: null }

/** A weighted average of two copies. Its difference from `own` is added to the model, which has trained on since. */
export interface Mix {
  readonly own: Hash
  readonly theirs: Hash
  /** The weight of the companion's copy, from 0 to 1. */
  readonly weight: number
}
