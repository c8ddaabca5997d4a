// The recipe, which chooses hyperparameters from the model, the length of the run and the leader's measurements.
//
// `tuningFor` first chooses the round length: short rounds keep the workers' models close together, while long rounds
// lose less time to communication. The round length determines how much each worker can contribute, and so the
// effective number of machines. The outer learning rate, the momentum and the inner learning rate follow from that. A
// value that the user has set is never changed.
//
// The leader records the result in the ledger, so replicas do not depend on measurements of their own. Unless stated
// otherwise, lengths and times are measured in steps of the fastest worker. The constants are empirical, and
// docs/limits.md says how they were found.

import { sum } from '../../base/statistics.js'
import { sizesOf } from '../inner/muon-work.js'
import { isExternal, isLoop } from '../swarmfile/external.js'
import { isPrivate } from '../swarmfile/private.js'
import type { RunConfig } from '../swarmfile/run-schema.js'
import { recipeChooses, whitensAdapters } from './choices.js'
import { epochFactorFor, minSequentialSteps, minSplitRounds } from './global-batch.js'
import type { Horizon } from '../outer/horizon.js'
import { pacingOf } from '../outer/pacing.js'
import type { SiteDataset } from '../outer/site-shares.js'
import { batchesOf, effectiveMachines, stepShares, type WorkerMeasurement } from './worker-weights.js'

/** The hyperparameters that are currently in force, including those that the user has set. */
export interface Tuning {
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
}

/** The inputs of the recipe that stay the same throughout a run. */
export interface ModelFacts {
  readonly run: RunConfig
  readonly parameters: number
  readonly tokensPerStep: number
  /** Whether the run started from a trained model. */
  readonly isWarm?: boolean
  /** Set if the run goes on with that model's pretraining, on the tokens that follow. */
  readonly priorSteps?: number
  /** The kind of data in a fine-tune. It is undefined if the initial model has no knowledge that it could forget. */
  readonly newData?: 'answers' | 'text'
  /** How much the frozen linear layers amplify a random input; undefined if the founder has not measured it. */
  readonly weightGain?: number
}

/** All inputs of the recipe, including the leader's current measurements. */
export interface RunFacts extends ModelFacts {
  readonly workers: readonly WorkerMeasurement[]
  /** The number of contributions per round. By default each worker sends one. */
  readonly contributions?: number
  /** Whether even a single worker would wait after each round, either for remote voters or for its GPU's host. */
  readonly commitsSlowly?: boolean
  /** The time between rounds that every worker loses, in steps of the fastest worker. */
  readonly pause: number
  /** The CPU time that a replica spends per round on encoding and outer steps, in steps of the fastest worker. */
  readonly upkeep?: number
  /** Whether the leader trains on a GPU whose host may need longer for `upkeep` than a round lasts. */
  readonly hasSlowHost?: boolean
  /** The current multiplier on the number of epochs. It is undefined unless the stop rule is `epochs: auto`. */
  readonly epochFactor?: number
  /** The run's progress, assuming rounds of `defaultSteps` steps. It is null if the end cannot be predicted. */
  readonly horizon: Horizon | null
}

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

export function tuningFor(facts: RunFacts): Tuning {
  const { run, workers, horizon, contributions = workers.length } = facts
  const localSteps = recipeChooses(run, 'localSteps') ? chooseRoundLength(facts) : run.localSteps
  const length = runLengthInSteps(horizon, localSteps)
  const machines = effectiveMachines(stepShares(workers, localSteps))
  const bufferSize = recipeChooses(run, 'outer.bufferSize')
    ? Math.max(1, contributions)
    : run.outer.bufferSize
  const isSplit = run.inner.split && workers.length > 1
  const epochFactor = run.inner.split ? nextEpochFactor(facts, length, localSteps) : 1
  const splitTuning = isSplit ? tuneForSplitBatch(facts, length, epochFactor) : null
  const outer = splitTuning?.outer ?? chooseOuterStep(machines)
  return {
    bufferSize,
    ...(contributions < workers.length && { machines: workers.length }),
    localSteps,
    outerRate: recipeChooses(run, 'outer.learningRate') ? outer.rate : run.outer.learningRate,
    momentum: recipeChooses(run, 'outer.momentum') ? outer.momentum : run.outer.momentum,
    innerRate: splitTuning?.innerRate ?? innerRate(facts, length, machines),
    ...(splitTuning && { split: splitTuning.split }),
    ...(epochFactor > 1 && { epochFactor }),
    validateEvery: validateEvery(facts, bufferSize, localSteps),
  }
}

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
  const wanted = Math.min(
    workers.length,
    epochFactorFor(rounds, minSplitRounds(workers.length, whitensAdapters(run))),
  )
  return toTwoDigits(Math.max(1, wanted, used * epochFactor))
}

/**
 * With a split batch, the inner learning rate grows as the number of workers n to this power. AdamW normalizes by the
 * noise of each worker's own gradient, so the mean of n workers needs a rate up to sqrt(n) times as high.
 */
const splitPower = 0.4
/** With Muon, the outer learning rate does part of that, so the power is lower. */
const whitenedSplitPower = 0.3

/** From an outer learning rate of 2 on, the model would diverge in the directions on which all workers agree. */
const maxOuterRate = 1.6

/**
 * Chooses the outer step of a split batch, and the factor on the inner learning rate. With Muon for adapters, the mean of
 * the workers' updates is much shorter than each. A high outer learning rate makes up for that, where outer momentum
 * would overshoot.
 */
function splitStepFor(run: RunConfig, machines: number) {
  if (!whitensAdapters(run)) return { outer: chooseOuterStep(machines), innerFactor: machines ** splitPower }
  const rate = toTwoDigits(Math.min(machines, maxOuterRate))
  return { outer: { rate, momentum: 0 }, innerFactor: machines ** whitenedSplitPower }
}

/** Scales the settings so that workers that split a batch move about as far on the same data as a single worker. */
function tuneForSplitBatch(facts: RunFacts, length: number, epochFactor: number) {
  const { run, workers } = facts
  const batches = batchesOf(workers)
  const globalBatch = sum(batches)
  const alone = innerRate(facts, whitensAdapters(run) ? length : length * globalBatch)
  const machines = globalBatch / Math.max(...batches)
  const { outer, innerFactor } = splitStepFor(run, machines)
  const factor = recipeChooses(run, 'inner.learningRate') ? innerFactor : 1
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

/** Estimates the length of the whole run, in steps of the fastest worker. */
export const runLengthInSteps = (horizon: Horizon | null, localSteps: number): number =>
  horizon === null
    ? assumedRunLength
    : (horizon.by === 'versions' ? localSteps : defaultSteps) / horizon.perRound

const localStepsByEpochs = (length: number): number =>
  Math.min(defaultSteps, Math.ceil(length / minRoundsByEpochs))

/**
 * Chooses the round length H. It starts from the shortest useful length, and takes the number of doublings with the
 * best estimated progress per second: longer rounds lose less time to transfers, but learn less per step.
 */
function chooseRoundLength(facts: RunFacts): number {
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

/**
 * Chooses the outer learning rate and momentum. The mean of more machines is less noisy, so it tolerates more momentum.
 * A single machine gets rate 1 and no momentum, which adopts its parameters unchanged.
 */
function chooseOuterStep(machines: number): { rate: number; momentum: number } {
  const together = 1 - 1 / machines
  return { rate: toTwoDigits(1 - 0.2 * together), momentum: toTwoDigits(0.72 * together) }
}

/**
 * A reference run and its best Muon learning rate. Other runs scale that rate by power laws with the exponents below.
 */
const referenceRun = { rate: 0.016, parameters: 110_000, tokens: 512, length: 350 }
const powers = { parameters: -0.4, tokens: 0.2, length: -1 / 3 }
const rateFactors = { adamw: 0.35, warm: 0.25 }

/** The reference run's learning rate with this run's optimizer. */
export const referenceRate = ({ inner }: RunConfig): number =>
  referenceRun.rate * (inner.method === 'muon' ? 1 : rateFactors.adamw)

/** Models smaller than the reference gain nothing from a still higher rate. */
export const sizeFactor = (parameters: number, power = powers.parameters): number =>
  Math.max(1, parameters / referenceRun.parameters) ** power

/**
 * The maximum learning rate for a custom model, which may lack normalization and diverge at rates that suit a Llama.
 */
const maxCustomModelRate = 3e-3
/**
 * The learning rates of a full fine-tune with either optimizer. Higher rates learn little more, and forget much more.
 */
const fineTune = { rates: { answers: 1e-3, text: 3.5e-4 }, parameters: -1 / 3, length: 150, machines: 4 }
/** The learning rates of adapters at a reference width, and the exponent by which they scale with the width. */
const adapters = { rates: { answers: 1e-3, text: 3.5e-4 }, width: 576, power: -0.5 }
/**
 * Muon's whitened steps change the outputs less than AdamW's, so its rate for adapters is higher by this factor, in runs
 * of up to this length. The steps do not shrink with the gradient, and their noise adds up like a random walk. So
 * longer runs get a rate that falls with the square root of their length.
 */
const whitenedRate = { factor: 5, length: 60 }

/**
 * The adapter rates were fitted on SmolLM2, whose weights are unusually large: all its sizes have at least this gain.
 */
export const gains = { fitted: 4, least: 0.25 }

/**
 * Scales the adapter learning rate so that updates are in proportion to the frozen weights. A LoRA update is the
 * product of two trained matrices, so the rate follows the square root of the gain. With Muon, a model with small weights
 * forgets too much at that rate, so there it follows the gain itself.
 */
const weightGainFactor = ({ run, weightGain = gains.fitted }: ModelFacts): number =>
  (clamp(weightGain, gains.least, gains.fitted) / gains.fitted) ** (whitensAdapters(run) ? 1 : 0.5)

/**
 * Chooses the peak inner learning rate, which applies between warm-up and decay.
 *
 * @param length the length of the whole run, in steps of the fastest worker
 * @param machines the effective number of machines
 */
export function innerRate(modelFacts: ModelFacts, length: number, machines = 1): number {
  const { run, parameters, tokensPerStep, isWarm } = modelFacts
  const newData = modelFacts.newData ?? (run.adapter && 'text')
  if (!recipeChooses(run, 'inner.learningRate')) return run.inner.learningRate
  const byLength = whitensAdapters(run)
    ? whitenedRate.factor / Math.sqrt(Math.max(1, length / whitenedRate.length))
    : Math.max(1, length / referenceRun.length) ** powers.length
  if (newData !== undefined) {
    // Machines that share a few epochs take fewer steps each, so each step has to be larger. Muon's are large already.
    const together = clamp(
      whitensAdapters(run) ? 1 : fineTune.length / length,
      machines ** powers.tokens,
      Math.min(machines, fineTune.machines),
    )
    const alone =
      run.adapter === undefined
        ? fineTune.rates[newData] * sizeFactor(parameters, fineTune.parameters)
        : adapters.rates[newData] *
          (widthOf(run) / adapters.width) ** adapters.power *
          weightGainFactor(modelFacts)
    return toTwoDigits(alone * byLength * together)
  }
  const batches = Math.max(1 / 8, (machines * tokensPerStep) / referenceRun.tokens)
  const { maxLearningRate } = run.inner
  if (maxLearningRate !== undefined)
    return toTwoDigits(maxLearningRate * Math.min(1, byLength * batches ** powers.tokens))
  const rate = toTwoDigits(
    referenceRate(run) *
      sizeFactor(parameters) *
      byLength *
      Math.min(batches, 64) ** powers.tokens *
      (isWarm && modelFacts.priorSteps === undefined ? rateFactors.warm : 1),
  )
  return run.model.kind === 'own' ? Math.min(rate, maxCustomModelRate) : rate
}

const widthOf = ({ model }: RunConfig): number =>
  model.kind === 'transformers' ? (model.width ?? adapters.width) : sizesOf(model).width

/** Returns a site's multiplier on the learning rate. It is 1 unless its kind of data differs from the founder's. */
export function rateFactorOf(text: SiteDataset | undefined, { run, newData }: ModelFacts): number {
  const usual = newData ?? (run.adapter && 'text')
  if (text === undefined || usual === undefined || !recipeChooses(run, 'inner.learningRate')) return 1
  const { rates } = run.adapter === undefined ? fineTune : adapters
  return rates[text.answerTokens === undefined ? 'text' : 'answers'] / rates[usual]
}

/**
 * The target for learning rate * weight decay * steps, without and with replay. A run shorter than `steps` counts as
 * that long, so it decays less in total.
 */
const adapterDecay = { sum: 1.2, withReplay: 0.36, steps: 100 }
/**
 * The number of sites to assume. Each site's weight decay shrinks the shared adapters, but a site has to choose its
 * decay before it knows the other sites.
 */
const assumedSites = 3

/**
 * Chooses the weight decay of adapters, which pulls the model back to its base and so reduces forgetting. A longer run
 * gets less decay, because it must still remember its first examples at the end. So does a run with replay, which
 * already prevents most forgetting.
 */
export function adapterWeightDecay(modelFacts: ModelFacts, length: number): number {
  const sum =
    adapterDecay[modelFacts.run.inner.replay ? 'withReplay' : 'sum'] /
    (isPrivate(modelFacts.run) ? assumedSites : 1)
  return toTwoDigits(sum / innerRate(modelFacts, length) / Math.max(length, adapterDecay.steps))
}

/** Chooses the prompt dropout rate, which grows with the number of times that each prompt is read. */
export const promptDropoutFor = (epochs: number): number => toTwoDigits(clamp(0.03 * (epochs - 1), 0, 0.15))

/**
 * Validation takes at most this fraction of the leader's time, unless the run would get fewer than `minValidations`.
 */
const validatingShare = 0.02
const minValidations = 8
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

/** The learning rate decays over the last `decayShare` of a run, down to `finalShare` of its peak. */
const decayShare = 0.6
const finalShare = 0.02

/**
 * Returns the inner learning rates at two points of the run, ignoring warm-up. The rate stays at `peak`, and
 * then decays linearly.
 *
 * @param rounds the two points, in rounds from now
 */
export function ratesBetween(
  horizon: Horizon | null,
  rounds: readonly [number, number],
  peak: number,
  run: RunConfig,
) {
  const { done, perRound } = horizon ?? { done: 0, perRound: 0 }
  const least = recipeChooses(run, 'inner.minLearningRate')
    ? finalShare * peak
    : Math.min(peak, run.inner.minLearningRate)
  const [from, to] = rounds.map(
    (ahead) => least + (peak - least) * clamp((1 - done - ahead * perRound) / decayShare, 0, 1),
  )
  return { from, to }
}

/** A learning rate that has decayed rises again over this share of the steps that were left then. */
const rewarmShare = 0.1

/**
 * Limits a learning rate after the run was extended, or at the start of a run that continues another. The model has
 * settled at the rate `from`, and a jump would undo that.
 *
 * @param done the share of the run that is complete
 * @param since the share that was complete when it was extended
 */
export const rewarmed = (rate: number, from: number, done: number, since: number): number =>
  Math.min(rate, from + (rate - from) * clamp((done - since) / (rewarmShare * (1 - since)), 0, 1))

export const hasSameWorkers = (a: Tuning, b: Tuning): boolean =>
  a.bufferSize === b.bufferSize && a.machines === b.machines

/**
 * Whether two tunings differ enough to replace one with the other. Measurements are noisy, so without these thresholds
 * every round would add a ledger entry.
 */
export function differSignificantly(a: Tuning, b: Tuning): boolean {
  const differsBy = (key: Exclude<keyof Tuning, 'split' | 'epochFactor' | 'machines'>, factor: number) =>
    a[key] > b[key] * factor || b[key] > a[key] * factor
  return (
    differsBy('localSteps', 1.3) ||
    differsBy('innerRate', 1.2) ||
    differsBy('validateEvery', 2) ||
    Math.abs(a.momentum - b.momentum) > 0.05 ||
    Math.abs(a.outerRate - b.outerRate) > 0.1
  )
}

const clamp = (value: number, least: number, most: number): number => Math.min(most, Math.max(least, value))
const toTwoDigits = (value: number): number => Number(value.toPrecision(2))

/** Explains a tuning to the user in one line. */
export function explainTuning({ localSteps, split, epochFactor }: Tuning, facts: RunFacts): string {
  const { run, workers, horizon, isWarm, newData } = facts
  const shares = stepShares(workers, localSteps)
  const late = shares.filter((share) => share === 0).length
  const length = Number(runLengthInSteps(horizon, localSteps).toPrecision(2))
  const { given = [] } = run
  const [many, foremost, one] =
    pacingOf(run) === 'quotas' ? ['datasets', 'largest', 'dataset'] : ['workers', 'fastest', 'machine']
  const start = isWarm ? 'from a model with nothing to forget' : 'from scratch'
  return [
    workers.length <= 1
      ? 'one worker trains alone'
      : split !== undefined
        ? `${workers.length} workers split a batch of ${split.globalBatch} times a single machine's`
        : `${workers.length} ${many} count as ${effectiveMachines(shares).toFixed(1)} of the ${foremost}`,
    ...(late > 0 ? [`${late} of them on a link too slow for these rounds`] : []),
    ...(epochFactor ? [`about ${epochFactor} times the epochs, to make up for long rounds`] : []),
    ...(isLoop(run) ? [] : [newData === undefined ? start : `a fine-tune on ${newData}`]),
    horizon === null
      ? 'no end in sight'
      : `about ${length} step${length === 1 ? '' : 's'} in all on the ${foremost} ${one}`,
    ...(given.length > 0 ? [`you set ${given.map((key) => `run.${key}`).join(', ')}`] : []),
  ].join('; ')
}
