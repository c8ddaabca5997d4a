// The founder's plan for training from scratch: the batch size, the optimizer and the warm-up. They
// follow from the model's size and the budget of tokens, and are stored with the run.

import { sizesOf, supportsMuon } from '../inner/muon-work.js'
import { withValues } from '../swarmfile/fitted.js'
import { isPrivate } from '../swarmfile/private.js'
import type { RunConfig } from '../swarmfile/run-schema.js'
import { recipeChooses } from './choices.js'
import { prefersMuon } from './optimizer.js'
import { innerRate, isLargeModel } from './plan.js'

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

/** The warm-up of a large model takes this share of the run, up to this many steps. */
const warmup = { share: 0.04, steps: 2000 }

const isPlanned = (run: RunConfig): boolean =>
  run.recipe !== undefined && supportsMuon(run.model) && run.adapter === undefined && !isPrivate(run)

/** @param budget in tokens; undefined if something else ends the run */
export function planPretraining(
  written: RunConfig,
  { parameters, machines }: PretrainingFacts,
  budget: number | undefined,
): RunConfig {
  if (!isPlanned(written) || budget === undefined) return written
  const { context } = sizesOf(written.model)
  const run = withBatchFor(written, globalBatchFor(budget) / machines / context)
  if (!isLargeModel(run, parameters) || !recipeChooses(run, 'inner.warmupSteps')) return run
  const steps = Math.round((warmup.share * budget) / (machines * run.inner.batch * context))
  return withValues(run, {
    'inner.warmupSteps': Math.max(run.inner.warmupSteps, Math.min(warmup.steps, steps)),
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
