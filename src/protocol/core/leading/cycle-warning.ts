// Warns if a run without a recipe has an N that is far from the number of its workers.

import { outerOptimizer } from '../../outer/optimizer.js'
import { type LedgerState, presentWorkers } from '../ledger/ledger.js'
import { type StepContext, warn } from '../step-context.js'
import { teammatesIn } from '../teams/grouping.js'

/** From this factor on, the loss suffers more than any setting of rates makes up for. */
const farFactor = 2
/** Cycles after which everyone who starts with the run has joined. */
const settlingCycles = 2

/** Warns once the run has settled, and again whenever its workers change so that N no longer fits. */
export function warnOfCycle(ctx: StepContext, before: LedgerState, after: LedgerState): void {
  const { run, isUpper } = ctx.state.setup
  const { method, formulas, bufferSize: N } = run.outer
  const hasCycle = formulas
    ? formulas.milestone !== undefined
    : outerOptimizer(method).slots.includes('buffer')
  if (run.recipe !== undefined || !hasCycle) return
  const workersIn = (ledger: LedgerState) => presentWorkers(ledger).length - teammatesIn(ledger, run)
  const isFar = (ledger: LedgerState): boolean => {
    if (ledger.version < settlingCycles * N || ledger.finished !== null) return false
    const length = workersIn(ledger)
    return length > 0 && (length >= farFactor * N || N >= farFactor * length)
  }
  if (!isFar(after) || isFar(before)) return
  const length = workersIn(after)
  const key = isUpper ? 'run.hierarchy.outer.bufferSize' : 'run.outer.bufferSize'
  const effect =
    length < N ? 'the model learns more slowly than it could' : 'the model moves too far in each round'
  const orRecipe =
    isUpper || run.hierarchy || formulas
      ? ''
      : ', or remove it and set run.recipe: auto, which adapts to the number of workers'
  const who = length === 1 ? '1 worker trains' : `${length} workers train`
  const message = `${key} is ${N}, but ${who}${teammatesIn(after, run) > 0 ? ' (a cluster counts as one)' : ''}, so ${effect}. In a new run, set it to the number of workers${orRecipe}.`
  warn(ctx, message)
}
