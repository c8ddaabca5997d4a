// Chooses the round length: short rounds keep the workers' models close together, while long rounds lose less time to
// communication. Lengths and times are measured in steps of the fastest worker.

import { clamp } from '../../base/statistics.js'
import type { Horizon } from '../outer/horizon.js'
import { pacingOf } from '../outer/pacing.js'
import { isExternal } from '../swarmfile/external.js'
import { whitensAdapters } from './choices.js'
import { minSplitRounds } from './global-batch.js'
import type { RunFacts } from './run-facts.js'
import { effectiveMachines, stepShares } from './worker-weights.js'

/**
 * The default round length. A run that ends after a number of versions never gets less, as it would then train less.
 */
export const defaultSteps = 30
/** The usual minimum round length. Shorter rounds would exceed a twentieth of the traffic of data-parallel training. */
const minSteps = 10
/**
 * The usual maximum round length. Longer rounds save time only on slow links, and lose more work if a machine fails.
 */
const maxSteps = 200
/** Dividing a run into more rounds than this hardly improves its result. */
const enoughRounds = 200
/** However slow the links are, rounds are doubled only while the run still has this many. */
const minRounds = 8
/** A fine-tune on a small dataset still gets about this many rounds, so that there are versions to choose from. */
const minRoundsByEpochs = 5
/** A federated run gets about this many rounds or more, because each site's round partly undoes those of the others. */
const minFederatedRounds = 24
/** A run that ends after a number of versions doubles its rounds at most this often, as each doubling prolongs it. */
const maxDoublingsByVersions = 3
/** The fraction of the progress per step that remains each time the round length doubles. */
const efficiencyPerDoubling = { together: 0.92, alone: 0.98 }
/**
 * Workers in a run of R rounds make R / (R + this) of the progress per step that they would with very short rounds. The
 * outer momentum needs some rounds to build up, and to settle at the end.
 */
const wastedRounds = 10
/** With n machines, the speedup to a given loss is about n to this power. */
const speedupPower = 0.4
/** The length to assume for a run whose end cannot be predicted. */
const assumedRunLength = 30_000

/** A run is validated at least this often. */
export const minValidations = 8

/** Estimates the length of the whole run, in steps of the fastest worker. */
export const runLengthInSteps = (horizon: Horizon | null, localSteps: number): number =>
  horizon === null
    ? assumedRunLength
    : (horizon.by === 'versions' ? localSteps : defaultSteps) / horizon.perRound

export const localStepsByEpochs = (length: number): number =>
  Math.min(defaultSteps, Math.ceil(length / minRoundsByEpochs))

/**
 * Chooses the round length H. It starts from the shortest useful length, and takes the number of doublings with the
 * best estimated progress per second: longer rounds lose less time to transfers, but learn less per step.
 */
export function chooseRoundLength(facts: RunFacts): number {
  const { run, workers, pause, horizon } = facts
  const length = runLengthInSteps(horizon, defaultSteps)
  const endsByVersions = horizon?.by === 'versions'
  const isAlone = workers.length <= 1
  const usualFewest = isAlone ? defaultSteps : minSteps
  const byEpochs =
    pacingOf(run) === 'quotas' && !isAlone
      ? Math.min(minSteps, Math.ceil(length / minFederatedRounds))
      : localStepsByEpochs(length)
  const fewest = horizon?.by === 'epochs' ? byEpochs : usualFewest
  const shortest = endsByVersions ? defaultSteps : Math.round(clamp(length / enoughRounds, fewest, maxSteps))
  if (run.inner.overlap && !isAlone && !endsByVersions) return roundLengthWithOverlap(facts, length, shortest)
  if (run.inner.overlap && facts.commitsSlowly && !endsByVersions)
    return Math.max(shortest, roundLengthOfSingleWorker(facts, length))
  // A single worker ignores timings, so that its seed alone determines the model. An external trainer is an exception,
  // because a GPU would then spend most of its time on the exchange.
  if (isAlone && horizon?.by !== 'time' && !isExternal(run)) return shortest
  const perDoubling = isAlone ? efficiencyPerDoubling.alone : efficiencyPerDoubling.together
  const byRounds = (steps: number) =>
    isAlone || endsByVersions ? 1 : length / (length + wastedRounds * steps)
  const progress = (doublings: number): number => {
    const steps = shortest * 2 ** doublings
    const shares = stepShares(workers, steps)
    // If the run ends after a number of versions, longer rounds prolong it, so a busy machine must not cause them.
    const busy = endsByVersions ? 1 : steps / (steps + pause)
    const efficiency = Math.min(perDoubling ** doublings, byRounds(steps) / byRounds(shortest))
    return busy * Math.max(...shares) * effectiveMachines(shares) ** speedupPower * efficiency
  }
  const most = endsByVersions ? maxDoublingsByVersions : Math.log2(length / minRounds / shortest)
  let best = 0
  for (let doublings = 1; doublings <= most; doublings++)
    if (progress(doublings) > progress(best)) best = doublings
  return shortest * 2 ** best
}

/**
 * Transfers may take at most this fraction of a round, so that they finish in time even if they are slower than usual.
 */
export const maxTransferShare = 0.65
/** Encoding and outer steps may take at most this fraction of a round, unless that would leave too few rounds. */
const upkeepShare = 0.05

/**
 * Chooses the round length for workers that train during transfers. Transfers cost no time then, so a round
 * only has to outlast them. Without a split batch, a link that is too slow even for the longest allowed round
 * is ignored, unless all links are.
 */
function roundLengthWithOverlap(
  { run, workers, pause, upkeep = 0, hasSlowHost, epochFactor = 1 }: RunFacts,
  length: number,
  usual: number,
): number {
  const longest = length / minRoundsByEpochs
  const transfers = workers.map(({ overhead, transfer = pause + overhead }) => transfer / maxTransferShare)
  const steps = Math.max(
    // Workers with small batches drift apart sooner.
    run.inner.split ? Math.min(maxSteps, length / enoughRounds) : usual,
    Math.min(
      Math.max(minSteps, upkeep / upkeepShare),
      length / epochFactor / minSplitRounds(workers.length, whitensAdapters(run)),
    ),
    Math.min(longest, ...transfers),
    // A GPU keeps training during encoding and outer steps, so a round only has to outlast them.
    hasSlowHost ? Math.min(longest, upkeep / maxTransferShare) : 0,
    // With a split batch every link counts, because a worker whose link is too slow is put on standby.
    ...transfers.map((needed) => (run.inner.split || needed <= longest ? Math.min(longest, needed) : 0)),
  )
  return Math.ceil(steps)
}

/**
 * Chooses the round length of a single worker whose commits are slow. It cannot diverge from other workers, so its
 * rounds grow until the commit time is negligible, as long as enough versions are left to validate.
 */
const roundLengthOfSingleWorker = ({ pause, upkeep = 0 }: RunFacts, length: number): number =>
  Math.floor(Math.min((pause + upkeep) / upkeepShare, length / minValidations, maxSteps))
