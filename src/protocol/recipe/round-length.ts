// Chooses the round length: short rounds keep the workers' models close together, while long rounds lose less time to
// communication. Lengths and times are measured in steps of the fastest worker.

import type { CodecName } from '../../base/codec-names.js'
import { clamp } from '../../base/statistics.js'
import { maxFullMesh } from '../core/ledger/limits.js'
import type { Horizon } from '../outer/horizon.js'
import { pacingOf } from '../outer/pacing.js'
import { allows } from '../swarmfile/combinations.js'
import { isExternal } from '../swarmfile/external.js'
import { whitensAdapters } from './choices.js'
import { chooseExchange, denseTransferShare, type Exchange, maxTransferShare } from './exchange.js'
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

/** Overlap makes at least one step stale, which costs about as much as waiting for half of one. */
const minWaitForOverlap = 0.5

/**
 * Whether workers train during their transfers. The founder has decided that for a split batch. In a crowd, keeping the
 * data of each worker's steps ahead apart would cost the leader too much.
 */
export function choosesOverlap(facts: RunFacts, codec?: CodecName): boolean {
  const { run, workers, pause, horizon, links } = facts
  const wait = Math.max(
    pause + medianOverhead(facts),
    ...(links?.clusters ?? []).map(({ overhead }) => overhead),
  )
  // The first round between clusters waits for the slowest link, which it measures.
  const pays =
    codec === 'sparse' ||
    links?.allow.sparser === false ||
    ((workers.length > 1 || links !== undefined) && wait >= minWaitForOverlap)
  const isPossible = workers.length <= maxFullMesh && horizon?.by !== 'versions' && !run.inner.split
  return run.inner.overlap ?? (pays && isPossible && allows(run, 'overlap'))
}

/** Chooses the round length H, which is the shortest useful one unless transfers take long, and the codec if it matters. */
export function chooseRounds(facts: RunFacts): Partial<Exchange> & Pick<Exchange, 'localSteps'> {
  const { run, workers, horizon, pause, links } = facts
  const length = runLengthInSteps(horizon, defaultSteps)
  const isAlone = independentWorkers(workers).length <= 1
  const usualFewest = workers.length <= 1 ? defaultSteps : minSteps
  const byEpochs =
    pacingOf(run) === 'quotas' && !isAlone
      ? Math.min(minSteps, Math.ceil(length / minFederatedRounds))
      : localStepsByEpochs(length)
  const fewest = horizon?.by === 'epochs' ? byEpochs : usualFewest
  const shortest = Math.round(clamp(length / enoughRounds, fewest, maxSteps))
  const waits = !choosesOverlap(facts) || (isAlone && !facts.commitsSlowly)
  if (horizon?.by === 'versions' || (waits && !links))
    return { localSteps: roundLengthWithWaits(facts, length, shortest) }
  if (isAlone && !links) return { localSteps: Math.max(shortest, roundLengthOfSingleWorker(facts, length)) }
  const usual = roundLengthWithOverlap(facts, length, shortest)
  if (run.inner.split) return { localSteps: usual }
  const chosen = links
    ? chooseExchange(links, usual, length, (1 - (horizon?.done ?? 0)) * length)
    : { localSteps: Math.max(usual, Math.ceil((pause + medianOverhead(facts)) / denseTransferShare)) }
  return {
    ...chosen,
    localSteps: Math.min(chosen.localSteps, Math.max(usual, Math.ceil(length / minRoundsByEpochs))),
  }
}

/** The median ignores a few slow links among fast ones. */
const medianOverhead = ({ workers }: RunFacts): number =>
  workers.map(({ overhead }) => overhead).sort((a, b) => a - b)[workers.length >> 1] ?? 0

/**
 * With a wait of w steps in a run of T, the progress per second is about H / (H + w) * T / (T + wastedRounds * H), which
 * is largest at H = sqrt(w T / wastedRounds).
 */
function roundLengthWithWaits(facts: RunFacts, length: number, usual: number): number {
  const { run, workers, pause, horizon } = facts
  const endsByVersions = horizon?.by === 'versions'
  const shortest = endsByVersions ? defaultSteps : usual
  // A single worker ignores timings, so that its seed alone determines the model. An external trainer is an exception,
  // because a GPU would then spend most of its time on the exchange.
  if (workers.length <= 1 && horizon?.by !== 'time' && !isExternal(run)) return shortest
  const overhead = medianOverhead(facts)
  // A busy machine causes pauses too, and must not prolong the run.
  if (endsByVersions)
    return Math.round(clamp(roundPerWait * overhead, shortest, maxGrowthByVersions * shortest))
  const wait = pause + overhead
  // A single worker has no outer momentum, and cannot drift from others. A team's failures last until its round ends.
  const best =
    independentWorkers(workers).length <= 1
      ? Math.min(Math.sqrt(wait * length), workers.length > 1 ? wait / upkeepShare : Infinity)
      : Math.min(roundPerWait * wait, Math.sqrt((wait * length) / wastedRounds))
  return Math.max(shortest, Math.floor(Math.min(best, length / minRounds)))
}

/** Encoding and outer steps may take at most this fraction of a round, unless that would leave too few rounds. */
const upkeepShare = 0.05
/** With a split batch, rounds are also this much longer than a transfer needs, as transfers then rarely wait for each other. */
const slack = 4

/**
 * Chooses the round length for workers that train during transfers, from their processors' time. With a split batch, a
 * round also has to outlast every transfer, because a worker whose link is too slow is put on standby.
 */
function roundLengthWithOverlap(
  { run, workers, upkeep = 0, hasSlowHost, epochFactor = 1 }: RunFacts,
  length: number,
  usual: number,
): number {
  const transfers = Math.max(...workers.map(({ transfer = 0 }) => transfer / maxTransferShare))
  // A GPU keeps training during encoding and outer steps, so a round only has to outlast them.
  const needed = Math.max(transfers, hasSlowHost ? upkeep / maxTransferShare : 0)
  const steps = Math.max(
    // Workers with small batches drift apart sooner.
    run.inner.split ? Math.min(maxSteps, length / enoughRounds) : usual,
    Math.min(
      Math.max(minSteps, upkeep / upkeepShare, slack * transfers),
      length / epochFactor / minSplitRounds(independentWorkers(workers).length, whitensAdapters(run)),
    ),
    Math.min(length / minRoundsByEpochs, needed),
  )
  return Math.ceil(steps)
}

/**
 * Chooses the round length of a single worker whose commits are slow. It cannot diverge from other workers, so its
 * rounds grow until the commit time is negligible, as long as enough versions are left to validate.
 */
const roundLengthOfSingleWorker = ({ pause, upkeep = 0 }: RunFacts, length: number): number =>
  Math.floor(Math.min((pause + upkeep) / upkeepShare, length / minValidations, maxSteps))
