// The founder's plan for training from scratch: the batch size, the optimizer, the learning rate and the warm-up. They
// follow from the model's size and the budget of tokens, and are stored with the run.

import { sizesOf, supportsMuon } from '../inner/muon-work.js'
import { withValues } from '../swarmfile/fitted.js'
import { isPrivate } from '../swarmfile/private.js'
import type { RunConfig } from '../swarmfile/run-schema.js'
import { prefersMuon, recipeChooses } from './choices.js'
import { innerRate, referenceRate, sizeFactor } from './tuning.js'

export interface PretrainingFacts {
  readonly parameters: number
  /** The number of machines that are expected to train. */
  readonly machines: number
}

/**
 * The best global batch size in tokens, for a budget of tokens. The curve goes through the optimum of a tiny model, 512
 * for a budget of 2M, and those of Step Law (arXiv 2503.04715), from 262k for 4B to 2M for 100B.
 */
const globalBatchFor = (tokens: number): number => 0.01 * tokens ** 0.75

/**
 * The learning rate of small models falls quickly with their size. Published optima of large ones hardly do: they stay at
 * this fraction of the reference rate up to this width, and then fall with the square root of the width.
 */
const largeModels = { factor: 1 / 3, width: 1024 }
/** The warm-up of a large model takes this share of the run, up to this many steps. */
const warmup = { share: 0.04, steps: 2000 }

const isPlanned = (run: RunConfig): boolean =>
  run.recipe !== undefined && supportsMuon(run.model) && run.adapter === undefined && !isPrivate(run)

/**
 * Fits a new run to its model and budget. Models of up to 1.7M parameters keep the learning rate of `innerRate`.
 *
 * @param budget in tokens; undefined if something else ends the run
 */
export function planPretraining(
  written: RunConfig,
  { parameters, machines }: PretrainingFacts,
  budget: number | undefined,
): RunConfig {
  if (!isPlanned(written)) return written
  const { context, width } = sizesOf(written.model)
  const run =
    budget === undefined ? written : withBatchFor(written, globalBatchFor(budget) / machines / context)
  if (sizeFactor(parameters) >= largeModels.factor) return run
  const { batch, warmupSteps, maxLearningRate } = run.inner
  const factor = largeModels.factor * Math.min(1, Math.sqrt(largeModels.width / width))
  const steps = (budget ?? 0) / (machines * batch * context)
  return withValues(run, {
    ...(recipeChooses(run, 'inner.learningRate') && {
      'inner.maxLearningRate': maxLearningRate ?? Number((factor * referenceRate(run)).toPrecision(2)),
    }),
    ...(recipeChooses(run, 'inner.warmupSteps') && {
      'inner.warmupSteps': Math.max(warmupSteps, Math.min(warmup.steps, Math.round(warmup.share * steps))),
    }),
  })
}

/** Enlarges the batch by a whole factor. That can make Muon pay, whose update costs the same for any batch. */
function withBatchFor(run: RunConfig, rows: number): RunConfig {
  const factor = Math.round(rows / run.inner.batch)
  if (!recipeChooses(run, 'inner.batch') || factor <= 1) return run
  const larger = withValues(run, { 'inner.batch': factor * run.inner.batch })
  // A warm start keeps the optimizer of the run that it continues.
  const choosesMethod = recipeChooses(run, 'inner.method') && run.warmStart === undefined
  return choosesMethod && prefersMuon(larger) ? withValues(larger, { 'inner.method': 'muon' }) : larger
}

/** The settings that a run from scratch begins with, if its machines are equally fast. */
export interface PlannedRecipe {
  readonly optimizer: RunConfig['inner']['method']
  readonly learningRate: number
  /** The global batch size: the tokens in one step of all machines. */
  readonly batchTokens: number
  readonly warmupSteps: number
  readonly weightDecay: number
  /** The length of the run on each machine. */
  readonly steps: number
}

/** Null unless the recipe trains the run from scratch. @param allSteps those of all machines together */
export function plannedRecipe(
  run: RunConfig,
  { parameters, machines }: PretrainingFacts,
  allSteps: number,
): PlannedRecipe | null {
  if (!isPlanned(run) || run.warmStart !== undefined) return null
  const { method, batch, warmupSteps, weightDecay } = run.inner
  const tokensPerStep = batch * sizesOf(run.model).context
  const steps = Math.ceil(allSteps / machines)
  return {
    optimizer: method,
    learningRate: innerRate({ run, parameters, tokensPerStep }, steps, machines),
    batchTokens: machines * tokensPerStep,
    warmupSteps,
    weightDecay,
    steps,
  }
}
