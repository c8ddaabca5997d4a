// Rejects contributions whose norm is implausibly large.
//
// A faulty machine may send finite numbers of any size, whereas honest norms do not vary by a factor of ten. A norm is
// accepted if the round's learning rates explain it, or if it is within that factor of the typical recent norm. Rounds
// are compared by their reach, which is the sum of the learning rates of their steps.

import type { PeerId } from '../../../base/ids.js'
import { median, toTwoDigits } from '../../../base/statistics.js'
import { rateAt } from '../../inner/learning-rate.js'
import { isLoop } from '../../swarmfile/external.js'
import { isPrivate } from '../../swarmfile/private.js'
import type { Assignment } from '../ledger/entries.js'
import { type LedgerState, standsBy } from '../ledger/ledger.js'
import type { UpdateSize } from '../ledger/manifest.js'
import type { PeerSetup } from '../state.js'

/** A norm may be at most this many times the typical norm or, if there is none yet, the bound for its steps. */
const MAX_FACTOR = 10
/** No optimizer changes the average parameter by this many times the learning rate in one step. */
const HONEST_FACTOR = 4
/** With fewer workers, a median cannot tell whether one worker's updates are too large or the other's too small. */
const MIN_WORKERS = 3
/** The learning rate that is assumed for a user's loop, whose real rate is unknown. It is Adam's usual default. */
const LOOP_RATE = 1e-3

/** Pairs the norm of a contribution with the reach of its round. */
export function movedBy(norm: number, round: Assignment, setup: PeerSetup, steps = round.steps): UpdateSize {
  const { run, scheduleSteps } = setup
  // The size of a gradient depends on its batch, not on a learning rate.
  if (run.inner.method === 'gradient') return { norm, reach: 1 }
  // The rates of a user's loop are unknown.
  if (isLoop(run)) return { norm, reach: steps }
  let reach = 0
  for (let step = 1; step <= steps; step++) reach += rateAt({ inner: run.inner, scheduleSteps }, round, step)
  return { norm, reach }
}

/** Returns why a contribution's norm is implausible, or null if it is plausible. */
export function normProblem(
  { norm, reach }: UpdateSize,
  { steps, worker }: Assignment,
  ledger: LedgerState,
  { run, parameters }: PeerSetup,
): string | null {
  const { inner } = run
  const { moved = [], tuned } = ledger
  const hasEnoughWorkers = new Set([worker, ...moved.map((one) => one.worker)]).size >= MIN_WORKERS
  if (norm <= allowedFactor(run, hasEnoughWorkers) * reach * Math.sqrt(parameters)) return null
  const knowsRates = inner.method !== 'gradient' && !isLoop(run)
  const own = knowsRates || hasEnoughWorkers ? 0 : typicalNorm(reach, trustedHistory(worker, ledger))
  const usual = Math.max(own, typicalNorm(reach, comparableHistory(ledger)))
  if (usual > 0)
    return norm <= MAX_FACTOR * usual
      ? null
      : `it moves the parameters ${toTwoDigits(norm / usual)} times as far as usual`
  if (!knowsRates) return null
  // In one step, AdamW moves no parameter by much more than the learning rate.
  const peak = tuned?.tuning.innerRate ?? inner.learningRate
  return norm <= MAX_FACTOR * peak * steps * Math.sqrt(parameters)
    ? null
    : `it moves the parameters by ${toTwoDigits(norm)}, farther than its steps could`
}

/**
 * The root mean square change per parameter that is always accepted, as a multiple of the round's reach. It does not
 * depend on how small the other workers' updates are.
 */
function allowedFactor(run: PeerSetup['run'], hasEnoughWorkers: boolean): number {
  // A site with an unusual dataset may send much larger updates than the others.
  if (isPrivate(run)) return HONEST_FACTOR
  if (run.inner.method === 'gradient') return 0
  if (isLoop(run)) return hasEnoughWorkers ? 0 : LOOP_RATE
  // A joiner's new optimizer takes steps of the full learning rate, even if the others have converged and hardly move.
  return hasEnoughWorkers ? 1 : HONEST_FACTOR
}

/** The norm per step that a site's team head always accepts from its machines, however small its own update is. */
export function allowedStepNorm(round: Assignment, setup: PeerSetup): number {
  const rate = isLoop(setup.run) ? LOOP_RATE : movedBy(0, round, setup).reach / round.steps
  return setup.run.inner.method === 'gradient' ? 0 : rate * Math.sqrt(setup.parameters)
}

/** A worker's norms up to its last applied update. Later updates were refused, so they must not raise the bound. */
function trustedHistory(worker: PeerId, { members, moved = [] }: LedgerState): typeof moved {
  const verdicts = members.get(worker)?.settled.filter(({ outcome }) => outcome !== 'expire') ?? []
  const refusedSince = verdicts.toReversed().findIndex(({ outcome }) => outcome === 'apply')
  const own = moved.filter((one) => one.worker === worker)
  return refusedSince < 0 ? [] : own.slice(0, Math.max(0, own.length - refusedSince))
}

/**
 * The recent norms without those of workers on standby, which may date from the warm-up and would outvote the others.
 * They stay if no two other workers can be compared.
 */
function comparableHistory({ members, moved = [] }: LedgerState): typeof moved {
  const current = moved.filter(({ worker }) => {
    const member = members.get(worker)
    return member === undefined || !standsBy(member)
  })
  return current.some(({ worker }) => worker !== current[0].worker) ? current : moved
}

/**
 * The typical norm of a round with this reach, or 0 if there is no history. It is the median over workers of each
 * worker's own median, so that a fast worker counts no more than the others. With an even number of workers, the lower
 * middle value is used.
 */
function typicalNorm(reach: number, moved: NonNullable<LedgerState['moved']>): number {
  // Norms are only scaled up: twice the steps give at most twice the norm, but half the steps may give the same norm.
  const scaledNorm = (one: UpdateSize) => one.norm * Math.max(1, reach / one.reach)
  const known = moved.filter((one) => one.reach !== 0)
  const byWorker = Map.groupBy(known, ({ worker }) => worker)
  const medians = [...byWorker.values()].map((own) => median(own.map(scaledNorm))).sort((a, b) => a - b)
  return medians[(medians.length - 1) >> 1] ?? 0
}
