// Chooses the round length: short rounds keep the workers' models close together, while long rounds lose less time to
// communication. Lengths and times are measured in steps of the fastest worker.

import { clamp } from '../../base/statistics.js'
import type { Horizon } from '../outer/horizon.js'
import { pacingOf } from '../outer/pacing.js'
import { isExternal } from '../swarmfile/external.js'
import { whitensAdapters } from './choices.js'
import { minSplitRounds } from './global-batch.js'
import type { RunFacts } from './run-facts.js'
import { independentWorkers } from './worker-weights.js'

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
/** However slow the links are, a run has at least this many rounds. */
const minRounds = 8
/** A fine-tune on a small dataset still gets about this many rounds, so that there are versions to choose from. */
const minRoundsByEpochs = 5
/** A federated run gets about this many rounds or more, because each site's round partly undoes those of the others. */
const minFederatedRounds = 24
/** A run that ends after a number of versions is prolonged by longer rounds, so they grow at most by this factor. */
const maxGrowthByVersions = 8
/** Once a round is this many times as long as the wait in it, the workers' drift costs more than a longer one saves. */
const roundPerWait = 6
/**
 * Workers in a run of R rounds make R / (R + this) of the progress per step that they would with very short rounds. The
 * outer momentum needs some rounds to build up, and to settle at the end.
 */
const wastedRounds = 10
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
 * Chooses the round length H. It is the shortest useful one, unless workers wait between rounds. With a wait of w steps
 * in a run of T, the progress per second is about H / (H + w) * T / (T + wastedRounds * H), which is largest at
 * H = sqrt(w T / wastedRounds).
 */
export function chooseRoundLength(facts: RunFacts): number {
  const { run, workers, pause, horizon } = facts
  const length = runLengthInSteps(horizon, defaultSteps)
  const endsByVersions = horizon?.by === 'versions'
  const isAlone = independentWorkers(workers).length <= 1
  const usualFewest = workers.length <= 1 ? defaultSteps : minSteps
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
  if (workers.length <= 1 && horizon?.by !== 'time' && !isExternal(run)) return shortest
  // The median ignores a few slow links among fast ones.
  const overhead = workers.map((one) => one.overhead).sort((a, b) => a - b)[workers.length >> 1] ?? 0
  // A busy machine causes pauses too, and must not prolong the run.
  if (endsByVersions)
    return Math.round(clamp(roundPerWait * overhead, shortest, maxGrowthByVersions * shortest))
  const wait = pause + overhead
  // A single worker has no outer momentum, and cannot drift from others. A team's failures last until its round ends.
  const best = isAlone
    ? Math.min(Math.sqrt(wait * length), workers.length > 1 ? wait / upkeepShare : Infinity)
    : Math.min(roundPerWait * wait, Math.sqrt((wait * length) / wastedRounds))
  return Math.max(shortest, Math.floor(Math.min(best, length / minRounds)))
}

/**
 * Transfers may take at most this fraction of a round, so that they finish in time even if they are slower than usual.
 */
export const maxTransferShare = 0.65
/** Encoding and outer steps may take at most this fraction of a round, unless that would leave too few rounds. */
const upkeepShare = 0.05
/** With a split batch, rounds are also this much longer than a transfer needs, as transfers then rarely wait for each other. */
const slack = 4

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
      Math.max(
        minSteps,
        upkeep / upkeepShare,
        ...(run.inner.split ? transfers : []).map((one) => slack * one),
      ),
      length / epochFactor / minSplitRounds(independentWorkers(workers).length, whitensAdapters(run)),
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
