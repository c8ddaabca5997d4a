// What the leader adapts to the machines. The round length determines how much each worker can contribute, and so the
// effective number of machines. The outer step and the inner learning rate follow from that. The result goes into the
// ledger, so replicas do not depend on measurements of their own. A value that the user has set is never changed.

import type { CodecName } from '../../base/codec-names.js'
import { sum, toTwoDigits } from '../../base/statistics.js'
import { hasWindows, pacingOf } from '../outer/pacing.js'
import { isPrivate } from '../swarmfile/private.js'
import { recipeChooses, whitensAdapters } from './choices.js'
import { decayShare } from './decay.js'
import { type Exchange, overheadWith } from './exchange.js'
import { epochFactorFor, minSequentialSteps, minSplitRounds } from './global-batch.js'
import { kindOf } from './kinds.js'
import { innerRate } from './plan.js'
import {
  chooseRounds,
  choosesOverlap,
  localStepsByEpochs,
  minValidations,
  runLengthInSteps,
} from './round-length.js'
import type { RunFacts } from './run-facts.js'
import type { TeamChoice } from './shared-steps.js'
import { batchesOf, effectiveMachines, independentWorkers, stepShares } from './worker-weights.js'

/** The hyperparameters that are currently in force, including those that the user has set. */
export interface Tuning extends Pick<Exchange, 'standby' | 'needReplicas'> {
  /** N: contributions per momentum update. */
  readonly bufferSize: number
  /** The number of training machines. It is present only if teams make it exceed the contributions per round. */
  readonly machines?: number
  /** H: steps of the fastest worker in a round. */
  readonly localSteps: number
  readonly outerRate: number
  readonly momentum: number
  /** The peak inner learning rate, which applies between warm-up and decay. */
  readonly innerRate: number
  /** The number of versions between validations. */
  readonly validateEvery: number
  /** If workers split a batch, the global batch size in full batches, and the weight decay that suits it. */
  readonly split?: { readonly globalBatch: number; readonly weightDecay: number }
  /** The multiplier on the automatic number of epochs, which compensates for long rounds with a split batch. */
  readonly epochFactor?: number
  /** The codec for what crosses the network in each round, if the run leaves that to the recipe. */
  readonly codec?: CodecName
  /** Set if workers train during their transfers, although the run leaves that open. */
  readonly overlaps?: true
  /** Whether the machines of each cluster share their steps, once that is decided. */
  readonly teams?: readonly TeamChoice[]
}

export function tuningFor(facts: RunFacts): Tuning {
  const { run, horizon, links, contributions = facts.workers.length, teams = [] } = facts
  const {
    localSteps,
    codec = denseCodecFor(facts),
    ...clusters
  }: ReturnType<typeof chooseRounds> = recipeChooses(run, 'localSteps')
    ? chooseRounds(facts)
    : { localSteps: run.localSteps }
  const overlaps = choosesOverlap(facts, codec)
  const workers = facts.workers.map(({ overhead, ...one }) => ({
    ...{ ...one, overlaps },
    overhead: links ? overheadWith(codec, overhead, links) : overhead,
  }))
  const length = runLengthInSteps(horizon, localSteps)
  const machines = effectiveMachines(stepShares(workers, localSteps))
  const bufferSize = recipeChooses(run, 'outer.bufferSize')
    ? Math.max(1, contributions)
    : run.outer.bufferSize
  const isSplit = run.inner.split && workers.length > 1
  const epochFactor = run.inner.split ? nextEpochFactor(facts, length, localSteps) : 1
  const splitTuning = isSplit ? tuneForSplitBatch(facts, length, epochFactor) : null
  const models = effectiveMachines(stepShares(independentWorkers(workers), localSteps))
  const outer = splitTuning?.outer ?? chooseOuterStep(models, codec)
  return {
    bufferSize,
    ...(contributions < workers.length && { machines: workers.length }),
    localSteps,
    outerRate: recipeChooses(run, 'outer.learningRate') ? outer.rate : run.outer.learningRate,
    momentum: recipeChooses(run, 'outer.momentum') ? outer.momentum : run.outer.momentum,
    innerRate: facts.keptRate ?? splitTuning?.innerRate ?? innerRate(facts, length, machines),
    ...(splitTuning && { split: splitTuning.split }),
    ...(epochFactor > 1 && { epochFactor }),
    validateEvery: validateEvery(facts, bufferSize, localSteps),
    ...(run.compression.codec === 'auto' && hasWindows(pacingOf(run)) && { codec }),
    ...(run.inner.overlap === undefined && overlaps && { overlaps }),
    ...clusters,
    ...(teams.length > 0 && { teams }),
  }
}

/**
 * Several models learn as much from updates of two bits as from four, and a slow link then allows shorter rounds. A
 * single model can make its rounds as long as it likes. Adapters and sites have too few rounds to send the errors later.
 */
const denseCodecFor = ({ run, workers }: RunFacts): CodecName =>
  independentWorkers(workers).length > 1 && run.adapter === undefined && !isPrivate(run) ? 'int2' : 'int4'

/**
 * Returns the new multiplier on the number of epochs. It is frozen once the learning rate has begun to decay, and never
 * shortens the run so much that the decay would be cut.
 */
function nextEpochFactor(
  { run, epochFactor, horizon, workers }: RunFacts,
  length: number,
  localSteps: number,
): number {
  if (epochFactor === undefined || horizon?.by !== 'epochs') return epochFactor ?? 1
  const used = horizon.done / (1 - decayShare)
  if (used >= 1) return epochFactor
  // A very short run has few rounds too, but workers do not drift apart in so few steps.
  const rounds = Math.max(minSequentialSteps, length / epochFactor) / localSteps
  const models = independentWorkers(workers).length
  const wanted = Math.min(models, epochFactorFor(rounds, minSplitRounds(models, whitensAdapters(run))))
  return toTwoDigits(Math.max(1, wanted, used * epochFactor))
}

/**
 * Chooses the outer learning rate and momentum. The mean of more machines is less noisy, so it tolerates more momentum.
 * A single machine gets rate 1 and no momentum, which adopts its parameters unchanged. Sparse updates are late already,
 * so a higher rate replaces most of their momentum. It is higher for many machines, whose updates rarely coincide.
 */
function chooseOuterStep(machines: number, codec?: CodecName): { rate: number; momentum: number } {
  const together = 1 - 1 / machines
  const [rate, momentum] = codec === 'sparse' ? [Math.min(0.7, 1.25 * together ** 2), 0.25] : [-0.2, 0.72]
  return { rate: toTwoDigits(1 + rate * together), momentum: toTwoDigits(momentum * together) }
}

/** The share of another worker's residual that a worker's own predicts. */
const residualAgreement = 0.13

/** How far the model will move along the residual of a worker or team with this weight, once all residuals are sent. */
export const lookaheadFor = ({ outerRate, momentum }: Tuning, weight: number): number =>
  toTwoDigits(Math.min(1, (outerRate / (1 - momentum)) * (weight + residualAgreement * (1 - weight))))

/** From an outer learning rate of 2 on, the model would diverge in the directions on which all workers agree. */
const maxOuterRate = 1.6

/** Scales the settings so that workers that split a batch move about as far on the same data as a single worker. */
function tuneForSplitBatch(facts: RunFacts, length: number, epochFactor: number) {
  const { run, workers } = facts
  const batches = batchesOf(independentWorkers(workers))
  const globalBatch = sum(batches)
  const alone = innerRate(facts, whitensAdapters(run) ? length : length * globalBatch)
  const machines = effectiveMachines(batches)
  // With Muon, the mean update is much shorter than each. A high outer rate makes up for that, where momentum would overshoot.
  const outer = whitensAdapters(run)
    ? { rate: toTwoDigits(Math.min(machines, maxOuterRate)), momentum: 0 }
    : chooseOuterStep(machines)
  // The larger batch of a team that shares its steps averages out noise, as several machines do.
  const averaged = Math.max(machines, globalBatch)
  const factor = recipeChooses(run, 'inner.learningRate') ? averaged ** kindOf(run).splitPower : 1
  const stride = (factor * outer.rate) / (1 - outer.momentum)
  const { weightDecay } = run.inner
  return {
    innerRate: factor === 1 ? alone : toTwoDigits(alone * factor),
    outer,
    split: {
      globalBatch: toTwoDigits(globalBatch),
      weightDecay: recipeChooses(run, 'inner.weightDecay')
        ? toTwoDigits((weightDecay * globalBatch) / stride / epochFactor)
        : weightDecay,
    },
  }
}

/**
 * Validation takes at most this fraction of the leader's time, unless the run would get fewer than `minValidations`.
 */
const validatingShare = 0.02
/** With Muon, adapters improve until the end of their few epochs, so validation only has to show the progress. */
const whitenedValidations = 3

function validateEvery(
  { run, horizon, commitsSlowly }: RunFacts,
  workers: number,
  localSteps: number,
): number {
  const length = runLengthInSteps(horizon, localSteps)
  const { everyVersions, batches } = run.validation
  if (!recipeChooses(run, 'validation.everyVersions')) return everyVersions
  const isWhitened = whitensAdapters(run)
  // A forward pass takes a third of a step.
  const steps = Math.min(
    batches / 3 / validatingShare,
    length / (isWhitened ? whitenedValidations : minValidations),
  )
  // The round length depends on the other machines here. Rounding up avoids validating more often than
  // a single machine.
  if (run.inner.split && (workers > 1 || commitsSlowly || isWhitened))
    return workers * Math.ceil(Math.max(steps, localStepsByEpochs(length)) / localSteps)
  return Math.max(
    horizon?.by === 'epochs' ? workers : everyVersions,
    workers * Math.floor(steps / localSteps),
  )
}
