// The recipe: the settings that a person would tune, from what the leader knows. docs/limits.md says how its
// constants were found.

import { sum } from '../../base/statistics.js'
import { sizesOf } from '../inner/muon-work.js'
import { isExternal, isLoop } from '../swarmfile/external.js'
import { isPrivate } from '../swarmfile/private.js'
import type { RunConfig } from '../swarmfile/run-schema.js'
import { isChosen } from './choices.js'
import { epochFactorFor, fewestSteps, leastRounds } from './global-batch.js'
import type { Horizon } from './horizon.js'
import { pacingOf } from './pacing.js'
import type { HomeText } from './site-shares.js'
import { batchesOf, type Measured, machinesOf, sharesOf } from './worker-weights.js'

/** The settings in force. Those that the user gave are repeated here. */
export interface Tuning {
  /** N: contributions per momentum update. */
  readonly bufferSize: number
  /** Set if more machines train than there are contributions in a round, because clusters send averages. */
  readonly machines?: number
  /** H: steps of the fastest worker in a round. */
  readonly localSteps: number
  readonly outerRate: number
  readonly momentum: number
  /** The inner learning rate between warm-up and decay. */
  readonly innerRate: number
  /** Versions between validations. */
  readonly validateEvery: number
  /** Set if workers split a batch: the one of all together, and the weight decay that suits it. */
  readonly split?: { readonly globalBatch: number; readonly weightDecay: number }
  /** On the automatic epochs, if a split batch has long rounds. */
  readonly epochFactor?: number
}

/** What the recipe knows of the model. */
export interface ModelFacts {
  readonly run: RunConfig
  readonly parameters: number
  readonly tokensPerStep: number
  /** Whether the run started from a trained model. */
  readonly isWarm?: boolean
  /** What that model is taught; undefined if it has nothing to forget. */
  readonly newData?: 'answers' | 'text'
  /** How much the frozen linear layers amplify a random input; undefined if the founder has not measured it. */
  readonly weightGain?: number
}

export interface RunFacts extends ModelFacts {
  readonly workers: readonly Measured[]
  /** In each round; by default one from each worker. */
  readonly contributions?: number
  /** Whether even a lone worker would wait after each round: for other machines that vote, or for the host of its GPU. */
  readonly commitsSlowly?: boolean
  /** Time per round that every worker loses, in steps of the fastest. */
  readonly pause: number
  /** Processor time that a round costs a replica, in the same unit. */
  readonly upkeep?: number
  /** Set if the leader trains on a GPU, whose host may need longer for the upkeep than a round lasts. */
  readonly hasSlowHost?: boolean
  /** The factor that is in force; undefined unless the run chooses its epochs. */
  readonly epochFactor?: number
  /** The end of the run, as seen with rounds of `defaultSteps`. */
  readonly horizon: Horizon | null
}

/** The length of rounds if their number is what ends the run: shorter ones would make it learn less. */
export const defaultSteps = 30
/** Shorter rounds would send more than a twentieth of what data-parallel training does. */
const minSteps = 10
/** Longer rounds gain no time, unless a line is slow, and lose more work when a machine fails. */
const maxSteps = 200
/** A run of this many rounds learns about as much as one of more. */
const enoughRounds = 200
/** However slow the lines, the models have to meet a few times. */
const minRounds = 8
/** A fine-tune on little data still needs a few versions, to choose the best of them. */
const minOfPasses = 5
/** Each site's round undoes some of what the others taught, so their models have to meet often. */
const minOfHomes = 24
/** A run that ends after a number of versions takes longer with each doubling of its rounds. */
const countedDoublings = 3
/** What is left of a run's progress if its rounds are twice as long. */
const afterDoubling = { together: 0.92, alone: 0.98 }
/** n machines reach a loss about n to this power times as soon as one. */
const speedupPower = 0.4
/** Steps of the fastest worker that are assumed for a run whose end cannot be foreseen. */
const endlessSteps = 30_000

export function tuningFor(facts: RunFacts): Tuning {
  const { run, workers, horizon, contributions = workers.length } = facts
  const localSteps = isChosen(run, 'localSteps') ? roundSteps(facts) : run.localSteps
  const length = lengthOf(horizon, localSteps)
  const machines = machinesOf(sharesOf(workers, localSteps))
  const bufferSize = isChosen(run, 'outer.bufferSize') ? Math.max(1, contributions) : run.outer.bufferSize
  const isSplit = run.inner.split && workers.length > 1
  const epochFactor = run.inner.split ? nextEpochFactor(facts, length, localSteps) : 1
  const divided = isSplit ? forGlobalBatch(facts, length, epochFactor) : null
  const outer = divided?.outer ?? outerStep(machines)
  return {
    bufferSize,
    ...(contributions < workers.length && { machines: workers.length }),
    localSteps,
    outerRate: isChosen(run, 'outer.learningRate') ? outer.rate : run.outer.learningRate,
    momentum: isChosen(run, 'outer.momentum') ? outer.momentum : run.outer.momentum,
    innerRate: divided?.innerRate ?? innerRate(facts, length, machines),
    ...(divided && { split: divided.split }),
    ...(epochFactor > 1 && { epochFactor }),
    validateEvery: validateEvery(facts, bufferSize, localSteps),
  }
}

/** It can only change before the learning rate decays, and must leave room for the whole decay. */
function nextEpochFactor(
  { epochFactor, horizon, workers }: RunFacts,
  length: number,
  localSteps: number,
): number {
  if (epochFactor === undefined || horizon?.by !== 'passes') return epochFactor ?? 1
  const used = horizon.done / (1 - decayShare)
  if (used >= 1) return epochFactor
  // A very short run has few rounds too, but workers do not drift apart in so few steps.
  const rounds = Math.max(fewestSteps, length / epochFactor) / localSteps
  const wanted = Math.min(workers.length, epochFactorFor(rounds))
  return rounded(Math.max(1, wanted, used * epochFactor))
}

/** AdamW divides by the noise of a worker's own gradient, so the mean of n workers needs a rate of up to sqrt(n) times. */
const splitPower = 0.4

/** Settings with which workers that split a batch go about as far on the same data as one does alone. */
function forGlobalBatch(facts: RunFacts, length: number, epochFactor: number) {
  const { run, workers } = facts
  const batches = batchesOf(workers)
  const globalBatch = sum(batches)
  const alone = innerRate(facts, length * globalBatch)
  const machines = globalBatch / Math.max(...batches)
  const factor = isChosen(run, 'inner.learningRate') ? machines ** splitPower : 1
  const outer = outerStep(machines)
  const stride = (factor * outer.rate) / (1 - outer.momentum)
  const { weightDecay } = run.inner
  return {
    innerRate: factor === 1 ? alone : rounded(alone * factor),
    outer,
    split: {
      globalBatch: rounded(globalBatch),
      weightDecay: isChosen(run, 'inner.weightDecay')
        ? rounded((weightDecay * globalBatch) / stride / epochFactor)
        : weightDecay,
    },
  }
}

/** Steps of the fastest worker in the whole run. */
export const lengthOf = (horizon: Horizon | null, localSteps: number): number =>
  horizon === null ? endlessSteps : (horizon.by === 'versions' ? localSteps : defaultSteps) / horizon.perRound

const roundOfPasses = (length: number): number => Math.min(defaultSteps, Math.ceil(length / minOfPasses))

/** As short as is worth it, and doubled while slow links lose more than longer rounds do. */
function roundSteps(facts: RunFacts): number {
  const { run, workers, pause, horizon } = facts
  const length = lengthOf(horizon, defaultSteps)
  const isCounted = horizon?.by === 'versions'
  const isAlone = workers.length <= 1
  const usualFewest = isAlone ? defaultSteps : minSteps
  const ofPasses =
    pacingOf(run) === 'quotas' && !isAlone
      ? Math.min(minSteps, Math.ceil(length / minOfHomes))
      : roundOfPasses(length)
  const fewest = horizon?.by === 'passes' ? ofPasses : usualFewest
  const shortest = isCounted ? defaultSteps : Math.round(within(length / enoughRounds, fewest, maxSteps))
  if (run.inner.overlap && !isAlone && !isCounted) return overlappedSteps(facts, length, shortest)
  if (run.inner.overlap && facts.commitsSlowly && !isCounted)
    return Math.max(shortest, loneSteps(facts, length))
  // A seed then gives the same model whatever the clock says. But a GPU would spend most of its time on the exchange.
  if (isAlone && horizon?.by !== 'time' && !isExternal(run)) return shortest
  const kept = isAlone ? afterDoubling.alone : afterDoubling.together
  const progress = (doublings: number): number => {
    const steps = shortest * 2 ** doublings
    const shares = sharesOf(workers, steps)
    // Longer rounds make such a run longer, so it should not get them just because a machine is busy.
    const busy = isCounted ? 1 : steps / (steps + pause)
    return busy * Math.max(...shares) * machinesOf(shares) ** speedupPower * kept ** doublings
  }
  const most = isCounted ? countedDoublings : Math.log2(length / minRounds / shortest)
  let best = 0
  for (let doublings = 1; doublings <= most; doublings++)
    if (progress(doublings) > progress(best)) best = doublings
  return shortest * 2 ** best
}

/** The most of a round that its transfers may last, so that they end in time also if they are slower than usual. */
export const transferShare = 0.65
/** The most of a round that its upkeep may take, unless the run would have too few rounds. */
const upkeepShare = 0.05

/** Transfers cost no time then, so a round only has to outlast them. Lines that are too slow for any round do not count. */
function overlappedSteps(
  { run, workers, pause, upkeep = 0, hasSlowHost, epochFactor = 1 }: RunFacts,
  length: number,
  usual: number,
): number {
  const longest = length / minOfPasses
  const transfers = workers.map(({ overhead, transfer = pause + overhead }) => transfer / transferShare)
  const steps = Math.max(
    // Workers with small batches drift apart sooner.
    run.inner.split ? Math.min(maxSteps, length / enoughRounds) : usual,
    Math.min(Math.max(minSteps, upkeep / upkeepShare), length / epochFactor / leastRounds),
    Math.min(longest, ...transfers),
    // A GPU trains during the upkeep, as it does during transfers.
    hasSlowHost ? Math.min(longest, upkeep / transferShare) : 0,
    // Where the batch is split, such workers stand by instead.
    ...transfers.map((needed) => (run.inner.split || needed <= longest ? Math.min(longest, needed) : 0)),
  )
  return Math.ceil(steps)
}

/**
 * A lone worker drifts apart from nobody. So if commits are slow, its rounds grow until the time of a commit hardly
 * matters, as long as enough versions are left to validate.
 */
const loneSteps = ({ pause, upkeep = 0 }: RunFacts, length: number): number =>
  Math.floor(Math.min((pause + upkeep) / upkeepShare, length / minValidations, maxSteps))

/** The mean of more machines has less noise, so momentum can carry it further. Alone, the step is the worker's own. */
function outerStep(machines: number): { rate: number; momentum: number } {
  const together = 1 - 1 / machines
  return { rate: rounded(1 - 0.2 * together), momentum: rounded(0.72 * together) }
}

/** The best rate of Muon in the run that it was fitted on, and the powers by which it follows each quantity. */
const fitted = { rate: 0.016, parameters: 110_000, tokens: 512, length: 350 }
const powers = { parameters: -0.4, tokens: 0.2, length: -1 / 3 }
const rateFactors = { adamw: 0.35, warm: 0.25 }
/** Nothing is known about a custom model. One without norms can diverge at the rates that suit a Llama. */
const maxForOwn = 3e-3
/** The rate of a fine-tune, with either optimizer. A higher rate learns little more, and forgets much more. */
const fineTune = { rates: { answers: 1e-3, text: 3.5e-4 }, parameters: -1 / 3, length: 150, machines: 4 }
/** The rate of adapters, at the width that it was chosen for. */
const adapters = { rates: { answers: 1e-3, text: 3.5e-4 }, width: 576, power: -0.5 }

/** That rate suits SmolLM2, whose weights are unusually large: all its sizes have at least this gain. */
const gains = { fitted: 4, least: 0.25 }

/** An update should be in proportion to the weights that it is added to. It is a product of two trained matrices, hence the root. */
const byWeights = ({ weightGain = gains.fitted }: ModelFacts): number =>
  Math.sqrt(within(weightGain, gains.least, gains.fitted) / gains.fitted)

/**
 * The inner learning rate between warm-up and decay.
 *
 * @param length steps of the fastest worker in the whole run
 */
export function innerRate(subject: ModelFacts, length: number, machines = 1): number {
  const { run, parameters, tokensPerStep, isWarm } = subject
  const newData = subject.newData ?? (run.adapter && 'text')
  if (!isChosen(run, 'inner.learningRate')) return run.inner.learningRate
  // Smaller models and shorter runs gain nothing from a still higher rate.
  const size = Math.max(1, parameters / fitted.parameters)
  const byLength = Math.max(1, length / fitted.length) ** powers.length
  if (newData !== undefined) {
    // Machines that share a few epochs take fewer steps each, so those have to go further.
    const together = within(
      fineTune.length / length,
      machines ** powers.tokens,
      Math.min(machines, fineTune.machines),
    )
    const alone =
      run.adapter === undefined
        ? fineTune.rates[newData] * size ** fineTune.parameters
        : adapters.rates[newData] * (widthOf(run) / adapters.width) ** adapters.power * byWeights(subject)
    return rounded(alone * byLength * together)
  }
  const rate = rounded(
    fitted.rate *
      size ** powers.parameters *
      byLength *
      within((machines * tokensPerStep) / fitted.tokens, 1 / 8, 64) ** powers.tokens *
      (run.inner.method === 'muon' ? 1 : rateFactors.adamw) *
      (isWarm ? rateFactors.warm : 1),
  )
  return run.model.kind === 'own' ? Math.min(rate, maxForOwn) : rate
}

const widthOf = ({ model }: RunConfig): number =>
  model.kind === 'transformers' ? (model.width ?? adapters.width) : sizesOf(model).width

/** The factor on the run's rate for a site, whose dataset may be of another kind than the founder's. */
export function rateFactorOf(text: HomeText | undefined, { run, newData }: ModelFacts): number {
  const usual = newData ?? (run.adapter && 'text')
  if (text === undefined || usual === undefined || !isChosen(run, 'inner.learningRate')) return 1
  const { rates } = run.adapter === undefined ? fineTune : adapters
  return rates[text.answerTokens === undefined ? 'text' : 'answers'] / rates[usual]
}

/** Rate times decay, summed over a run; and the steps of a run below which it is less. */
const adapterDecay = { sum: 1.2, withReplay: 0.36, steps: 100 }
/** The decay of every site acts on what all have taught, and none knows the others when it starts. */
const assumedHomes = 3

/**
 * The weight decay of adapters, which pulls the model back to its base, so that it forgets far less. It follows the
 * length of the run, as a long one must still remember its first data at the end. Replay does most of that work.
 */
export function adapterWeightDecay(subject: ModelFacts, length: number): number {
  const sum =
    adapterDecay[subject.run.inner.replay ? 'withReplay' : 'sum'] /
    (isPrivate(subject.run) ? assumedHomes : 1)
  return rounded(sum / innerRate(subject, length) / Math.max(length, adapterDecay.steps))
}

/** Prompts that are read more often need more variation. */
export const promptDropoutFor = (epochs: number): number => rounded(within(0.03 * (epochs - 1), 0, 0.15))

/** Validating takes at most this share of the leader's time, unless the run would then be validated too seldom. */
const validatingShare = 0.02
const minValidations = 8

function validateEvery(
  { run, horizon, commitsSlowly }: RunFacts,
  workers: number,
  localSteps: number,
): number {
  const length = lengthOf(horizon, localSteps)
  const { everyVersions, batches } = run.validation
  if (!isChosen(run, 'validation.everyVersions')) return everyVersions
  // A forward pass takes a third of a step.
  const steps = Math.min(batches / 3 / validatingShare, length / minValidations)
  // Other machines change the length of rounds. Rounding down would then validate more often than one machine does.
  if (run.inner.split && (workers > 1 || commitsSlowly))
    return workers * Math.ceil(Math.max(steps, roundOfPasses(length)) / localSteps)
  return Math.max(
    horizon?.by === 'passes' ? workers : everyVersions,
    workers * Math.floor(steps / localSteps),
  )
}

/** Share of a run during which the learning rate falls, and the share of the rate that is left at the end. */
const decayShare = 0.6
const finalShare = 0.02

/** The inner learning rates after warm-up, so many rounds from now: they hold, then fall in a line. */
export function ratesBetween(
  horizon: Horizon | null,
  rounds: readonly [number, number],
  peak: number,
  run: RunConfig,
) {
  const { done, perRound } = horizon ?? { done: 0, perRound: 0 }
  const least = isChosen(run, 'inner.minLearningRate')
    ? finalShare * peak
    : Math.min(peak, run.inner.minLearningRate)
  const [from, to] = rounds.map(
    (ahead) => least + (peak - least) * within((1 - done - ahead * perRound) / decayShare, 0, 1),
  )
  return { from, to }
}

export const hasSameWorkers = (a: Tuning, b: Tuning): boolean =>
  a.bufferSize === b.bufferSize && a.machines === b.machines

/** Measurements waver. Settings follow only changes that matter, or every round would have an entry. */
export function differ(a: Tuning, b: Tuning): boolean {
  const isApart = (key: Exclude<keyof Tuning, 'split' | 'epochFactor' | 'machines'>, factor: number) =>
    a[key] > b[key] * factor || b[key] > a[key] * factor
  return (
    isApart('localSteps', 1.3) ||
    isApart('innerRate', 1.2) ||
    isApart('validateEvery', 2) ||
    Math.abs(a.momentum - b.momentum) > 0.05 ||
    Math.abs(a.outerRate - b.outerRate) > 0.1
  )
}

const within = (value: number, least: number, most: number): number => Math.min(most, Math.max(least, value))
const rounded = (value: number): number => Number(value.toPrecision(2))

export function reasonFor({ localSteps, split, epochFactor }: Tuning, facts: RunFacts): string {
  const { run, workers, horizon, isWarm, newData } = facts
  const shares = sharesOf(workers, localSteps)
  const late = shares.filter((share) => share === 0).length
  const length = Number(lengthOf(horizon, localSteps).toPrecision(2))
  const { given = [] } = run
  const [many, foremost, one] =
    pacingOf(run) === 'quotas' ? ['datasets', 'largest', 'dataset'] : ['workers', 'fastest', 'machine']
  const start = isWarm ? 'from a model with nothing to forget' : 'from scratch'
  return [
    workers.length <= 1
      ? 'one worker trains alone'
      : split !== undefined
        ? `${workers.length} workers split a batch of ${split.globalBatch} times a single machine's`
        : `${workers.length} ${many} count as ${machinesOf(shares).toFixed(1)} of the ${foremost}`,
    ...(late > 0 ? [`${late} of them on a link too slow for these rounds`] : []),
    ...(epochFactor ? [`about ${epochFactor} times the epochs, to make up for long rounds`] : []),
    ...(isLoop(run) ? [] : [newData === undefined ? start : `a fine-tune on ${newData}`]),
    horizon === null
      ? 'no end in sight'
      : `about ${length} step${length === 1 ? '' : 's'} in all on the ${foremost} ${one}`,
    ...(given.length > 0 ? [`you set ${given.map((key) => `run.${key}`).join(', ')}`] : []),
  ].join('; ')
}
