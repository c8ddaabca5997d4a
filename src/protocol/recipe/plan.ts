// The founder's plan for the learning rate, and the formula by which the leader adapts it to the machines.

import { clamp, toTwoDigits } from '../../base/statistics.js'
import { sizesOf, supportsMuon } from '../inner/muon-work.js'
import type { SiteDataset } from '../outer/site-shares.js'
import type { Plan } from '../swarmfile/plan-schema.js'
import type { RunConfig } from '../swarmfile/run-schema.js'
import { recipeChooses } from './choices.js'
import { kindOf, reference } from './kinds.js'

/** The inputs of the recipe that stay the same throughout a run. */
export interface ModelFacts {
  readonly run: RunConfig
  readonly parameters: number
  /** The mean number of tokens that a local step reads. */
  readonly tokensPerStep: number
  /** Whether the run started from a trained model. */
  readonly isWarm?: boolean
  /** Set if the run goes on with that model's pretraining: the steps of this run's size that have been taken before. */
  readonly priorSteps?: number
  /** The kind of data in a fine-tune. It is undefined if the initial model has no knowledge that it could forget. */
  readonly newData?: 'answers' | 'text'
  /** How much the frozen linear layers amplify a random input; undefined if the founder has not measured it. */
  readonly weightGain?: number
  /** The plan that the run was founded with, if it stores one. */
  readonly plan?: Plan
}

/** The learning rate grows with this power of the global batch size, which includes the number of machines. */
const batchPower = 0.2
/** Plain text makes a model forget sooner than answers do. A model that returns to its own data has already settled. */
const factors = { answers: 1, text: 0.35, warm: 0.25 }
/** Published optima of large models hardly fall with their size: they stay at this factor up to this width. */
const largeModels = { factor: 1 / 3, width: 1024 }
/** A custom model may lack normalization, and diverge at rates that suit a Llama. */
const maxCustomModelRate = 3e-3

const sizeFactor = (parameters: number, power: number): number =>
  Math.max(1, parameters / reference.parameters) ** -power

/** Whether a GPT or Llama is so large that published optima set its learning rate and warm-up: from 1.7M parameters on. */
export const isLargeModel = (run: RunConfig, parameters: number): boolean =>
  supportsMuon(run.model) && sizeFactor(parameters, kindOf(run).powers.parameters ?? 0) < largeModels.factor

const newDataOf = ({ run, newData }: ModelFacts) => newData ?? (run.adapter && 'text')

export function planFor(facts: ModelFacts): Plan {
  const { run, parameters, tokensPerStep, isWarm, priorSteps, weightGain = reference.gain } = facts
  const newData = newDataOf(facts)
  const { rate, powers, shortRun, sequentialSteps } = kindOf(run, newData !== undefined)
  const schedule = { shortRun, lengthPower: powers.length, sequentialSteps }
  const widthOver = (usual: number) =>
    (run.model.kind === 'transformers' ? (run.model.width ?? usual) : sizesOf(run.model).width) / usual
  const sized =
    rate *
    (powers.width === undefined
      ? sizeFactor(parameters, powers.parameters ?? 0)
      : widthOver(reference.width) ** -powers.width) *
    clamp(weightGain / reference.gain, 1 / 16, 1) ** (powers.gain ?? 0)
  if (newData !== undefined) return { ...schedule, learningRate: sized * factors[newData] }
  const isLarge = isLargeModel(run, parameters)
  const peak =
    (isLarge ? (rate * largeModels.factor) / Math.sqrt(Math.max(1, widthOver(largeModels.width))) : sized) *
    (isWarm && priorSteps === undefined ? factors.warm : 1)
  const most = isLarge ? peak : peak * 64 ** batchPower
  return {
    ...schedule,
    learningRate: peak * Math.max(1 / 8, tokensPerStep / reference.batchTokens) ** batchPower,
    maxLearningRate: run.model.kind === 'own' ? Math.min(most, maxCustomModelRate) : most,
  }
}

/**
 * Returns the peak inner learning rate, which applies between warm-up and decay.
 *
 * @param length the length of the whole run, in steps of the fastest worker
 * @param machines the effective number of machines
 */
export function innerRate(facts: ModelFacts, length: number, machines = 1): number {
  if (!recipeChooses(facts.run, 'inner.learningRate')) return facts.run.inner.learningRate
  const { learningRate, maxLearningRate = Infinity, ...plan } = facts.plan ?? planFor(facts)
  const byLength = Math.max(1, length / plan.shortRun) ** -plan.lengthPower
  const together = Math.max(machines ** batchPower, Math.min(plan.sequentialSteps / length, machines, 4))
  return toTwoDigits(Math.min(maxLearningRate, learningRate * byLength * together))
}

/** Returns a site's multiplier on the learning rate. It is 1 unless its kind of data differs from the founder's. */
export function rateFactorOf(text: SiteDataset | undefined, facts: ModelFacts): number {
  const usual = newDataOf(facts)
  if (text === undefined || usual === undefined || !recipeChooses(facts.run, 'inner.learningRate')) return 1
  return factors[text.answerTokens === undefined ? 'text' : 'answers'] / factors[usual]
}
