// Checks how far a contribution moves the parameters compared with the usual distance. A machine that
// computes nonsense also sends finite numbers, of any size. Contributions vary, but not by a factor of ten.

import type { PeerId } from '../../../base/ids.js'
import { median } from '../../../base/statistics.js'
import { rateAt } from '../../inner/learning-rate.js'
import { isLoop } from '../../swarmfile/external.js'
import { isPrivate } from '../../swarmfile/private.js'
import type { Assignment } from '../ledger/entries.js'
import type { LedgerState } from '../ledger/ledger.js'
import type { Moved } from '../ledger/manifest.js'
import type { PeerSetup } from '../state.js'

/** Largest accepted factor over the usual or possible distance. */
const MAX_FACTOR = 10
/** No optimizer's step moves the parameters by this many times its learning rate on average. */
const HONEST_FACTOR = 4
/** With fewer workers, a median cannot tell whether one sends too much or the other too little. */
const MIN_WORKERS = 3
/** Stands in for the unknown learning rate of a user's loop. It is the usual default of Adam. */
const LOOP_RATE = 1e-3

/** How far a round moved the parameters (the norm of what was sent), and how far its learning rates allowed. */
export function movedBy(norm: number, round: Assignment, setup: PeerSetup, steps = round.steps): Moved {
  const { run, scheduleSteps } = setup
  // The size of a gradient depends on its batch, not on a learning rate.
  if (run.inner.method === 'gradient') return { norm, reach: 1 }
  // The rates of a user's loop are unknown.
  if (isLoop(run)) return { norm, reach: steps }
  let reach = 0
  for (let step = 1; step <= steps; step++) reach += rateAt({ inner: run.inner, scheduleSteps }, round, step)
  return { norm, reach }
}

/** Returns why the distance is implausible, or null if it is plausible. */
export function implausible(
  { norm, reach }: Moved,
  { steps, worker }: Assignment,
  ledger: LedgerState,
  { run, parameters }: PeerSetup,
): string | null {
  const { inner } = run
  const { moved = [], tuned } = ledger
  const hasMajority = new Set([worker, ...moved.map((one) => one.worker)]).size >= MIN_WORKERS
  if (norm <= allowedFactor(run, hasMajority) * reach * Math.sqrt(parameters)) return null
  const knowsRates = inner.method !== 'gradient' && !isLoop(run)
  const own = knowsRates || hasMajority ? 0 : usualOf(reach, historyOf(worker, ledger))
  const usual = Math.max(own, usualOf(reach, moved))
  if (usual > 0)
    return norm <= MAX_FACTOR * usual
      ? null
      : `it moves the parameters ${short(norm / usual)} times as far as usual`
  if (!knowsRates) return null
  // In one step, AdamW moves no parameter by much more than the learning rate.
  const peak = tuned?.tuning.innerRate ?? inner.learningRate
  return norm <= MAX_FACTOR * peak * steps * Math.sqrt(parameters)
    ? null
    : `it moves the parameters by ${short(norm)}, farther than its steps could`
}

/** How far an update may move the average parameter, as a multiple of its reach, however little the other workers do. */
function allowedFactor(run: PeerSetup['run'], hasMajority: boolean): number {
  // A site with an unusual dataset may go much farther than the others.
  if (isPrivate(run)) return HONEST_FACTOR
  if (run.inner.method === 'gradient') return 0
  if (isLoop(run)) return hasMajority ? 0 : LOOP_RATE
  // A joiner's new optimizer takes steps of the full learning rate, even if the others have converged and hardly move.
  return hasMajority ? 1 : HONEST_FACTOR
}

/** The norm per step that the head of a site accepts from its machines, however small its own update is. */
export function allowedStepNorm(round: Assignment, setup: PeerSetup): number {
  const rate = isLoop(setup.run) ? LOOP_RATE : movedBy(0, round, setup).reach / round.steps
  return setup.run.inner.method === 'gradient' ? 0 : rate * Math.sqrt(setup.parameters)
}

/** A worker's distances up to its last applied update. Later ones were refused, and must not vouch for each other. */
function historyOf(worker: PeerId, { members, moved = [] }: LedgerState): typeof moved {
  const verdicts = members.get(worker)?.settled.filter(({ outcome }) => outcome !== 'expire') ?? []
  const refusedSince = verdicts.toReversed().findIndex(({ outcome }) => outcome === 'apply')
  const own = moved.filter((one) => one.worker === worker)
  return refusedSince < 0 ? [] : own.slice(0, Math.max(0, own.length - refusedSince))
}

/**
 * The usual distance for a round with this reach, or 0 before there is any data. It is the median over
 * workers of each worker's own median, so that a fast worker counts no more than the others. With an even
 * number of workers, the lower middle value is used.
 */
function usualOf(reach: number, moved: NonNullable<LedgerState['moved']>): number {
  const own = new Map<string, number[]>()
  for (const one of moved) {
    if (one.reach === 0) continue
    // Twice the steps lead at most twice as far, but half the steps may lead just as far.
    const alike = one.norm * Math.max(1, reach / one.reach)
    own.set(one.worker, [...(own.get(one.worker) ?? []), alike])
  }
  const middles = [...own.values()].map(median).sort((a, b) => a - b)
  return middles[(middles.length - 1) >> 1] ?? 0
}

const short = (value: number): string => String(Number(value.toPrecision(2)))
