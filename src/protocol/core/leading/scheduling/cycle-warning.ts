// Warns if the buffer size N of Alg. 3 is far from the number of workers, in a run without a recipe to adapt it.

import { hasCycle } from '../../../outer/optimizer.js'
import { type LedgerState, presentWorkers } from '../../ledger/ledger.js'
import { type StepContext, warn } from '../../step-context.js'
import { teammatesIn } from '../../teams/leader/grouping.js'

/** If the two differ by this factor or more, no choice of learning rates makes up for it. */
const mismatchFactor = 2
/** The check begins after this many cycles of N versions, when the initial workers have all joined. */
const settlingCycles = 2

/** Warns if the entry between these two ledger states starts a mismatch. A lasting mismatch is reported only once. */
export function warnOfBufferSizeMismatch(ctx: StepContext, before: LedgerState, after: LedgerState): void {
  const { run } = ctx.state.setup
  const { formulas, bufferSize: N } = run.outer
  if (run.recipe !== undefined || !hasCycle(run.outer)) return
  const workersIn = (ledger: LedgerState) => presentWorkers(ledger).length - teammatesIn(ledger, run)
  const isMismatched = (ledger: LedgerState): boolean => {
    if (ledger.version < settlingCycles * N || ledger.finished !== null) return false
    const length = workersIn(ledger)
    return length > 0 && (length >= mismatchFactor * N || N >= mismatchFactor * length)
  }
  if (!isMismatched(after) || isMismatched(before)) return
  const length = workersIn(after)
  const effect =
    length < N ? 'the model learns more slowly than it could' : 'the model moves too far in each round'
  const orRecipe = formulas
    ? ''
    : ', or remove it and set run.recipe: auto, which adapts to the number of workers'
  const who = length === 1 ? '1 worker trains' : `${length} workers train`
  const message = `run.outer.bufferSize is ${N}, but ${who}${teammatesIn(after, run) > 0 ? ' (a cluster counts as one)' : ''}, so ${effect}. In a new run, set it to the number of workers${orRecipe}.`
  warn(ctx, message)
}
