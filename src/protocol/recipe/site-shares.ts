// How sites share the steps of a private run. Under DyLU the dataset on the fastest machine would rule, and a small one
// would be memorized. So each site has a quota, and all work through theirs at the same pace.

import { sum } from '../../base/statistics.js'
import { leastTokensOf } from '../swarmfile/private.js'
import type { RunConfig } from '../swarmfile/run-schema.js'
import type { StopConfig } from '../swarmfile/stop-schema.js'
import { passesOf, passOf } from './epochs.js'
import { pacingOf } from './pacing.js'

/** All that a site tells the others about its dataset. */
export interface HomeText {
  /** Those to train on. */
  readonly tokens: number
  /** Local steps that read them once. */
  readonly passSteps: number
  /** Targets in a conversation, on average; absent for plain text. */
  readonly answerTokens?: number
  /** Held-out examples that a validation measures. */
  readonly examples: number
  /** A keyed hash, which changes when the dataset does. */
  readonly revision: number
  /** The validation loss of the model that the run began with, if the site can measure it by itself. */
  readonly baseLoss?: number
}

export interface Home {
  readonly text: HomeText
  /** Local steps on this dataset that the run has. */
  readonly steps: number
}

export const leastSteps = ({ tokens, passSteps }: HomeText, run: Pick<RunConfig, 'data'>): number =>
  Math.ceil((leastTokensOf(run) * passSteps) / tokens)

export interface Quota {
  /** Its steps in one epoch of the run. */
  readonly size: number
  /** Epochs of the run that it has done. */
  readonly done: number
  readonly leastSteps: number
}

export interface Quotas {
  readonly quotas: readonly Quota[]
  /**
   * What `epochs: auto` stands for. Only one site knows each fact, and its contributions count in part, so the largest
   * takes as many steps as one machine would on all datasets.
   */
  readonly auto: number
  /** Epochs after which the run ends; infinite if something else ends it. */
  readonly passes: number
}

/** The run takes at most this many times the epochs of one machine, and with equal shares a dataset those of all on average. */
const maxRepeats = 4

/** `run.data.homeSteps` of a new fine-tune: about what facts need to be learned. */
export const usualHomeSteps = 150
/** The longer the answers, the fewer epochs until they are only memorized. */
const smallHome = { ofLargest: 0.5, passes: 32, passesTimesAnswer: 600 }

/**
 * The steps that a small dataset needs. On one machine, its examples stand in the same batches as those that they must be
 * told apart from. A site by itself learns to give its answers to every question, which the next round of the others
 * undoes. Only many such exchanges tie an answer to its question, and a share by size has too few.
 *
 * @param ofLargest the steps of the largest dataset
 */
export const neededSteps = (
  { passSteps, answerTokens }: HomeText,
  ofLargest: number,
  wanted: number,
): number =>
  answerTokens === undefined
    ? 0
    : Math.min(
        wanted,
        smallHome.ofLargest * ofLargest,
        passSteps * Math.min(smallHome.passes, smallHome.passesTimesAnswer / answerTokens),
      )

export function quotasOf(homes: readonly Home[], run: RunConfig, stop: StopConfig): Quotas {
  const whole = sum(homes.map(({ text }) => text.passSteps))
  // Short answers need more epochs than plain text.
  const autos = homes.map(({ text }) => passOf(whole, text.answerTokens, run.adapter !== undefined).auto)
  const most = Math.max(1, ...autos)
  const ofLargest = Math.max(...homes.map(({ text }, i) => text.passSteps * autos[i]))
  const wanted = pacingOf(run) === 'quotas' ? (run.data.homeSteps ?? 0) : 0
  const quotas = homes.map(({ text, steps }, i) => {
    const size =
      run.data.shares === 'equal'
        ? Math.min(whole / homes.length, maxRepeats * text.passSteps)
        : stop.epochs === 'auto'
          ? Math.max(text.passSteps * (autos[i] / most), neededSteps(text, ofLargest, wanted) / most)
          : text.passSteps
    return { size, done: steps / size, leastSteps: leastSteps(text, run) }
  })
  const auto = Math.round(most * Math.min(maxRepeats, Math.max(1, sum(sharesOfLargest(quotas)))))
  return { quotas, auto, passes: passesOf(stop, { steps: whole, auto }) ?? Number.POSITIVE_INFINITY }
}

export function sharesOfLargest(quotas: readonly Quota[]): number[] {
  const largest = Math.max(...quotas.map(({ size }) => size))
  return quotas.map(({ size }) => size / largest)
}

/** Whether a site lacks enough steps for another round. */
export const owes = ({ size, done, leastSteps }: Quota, passes: number): boolean =>
  (passes - done) * size >= Math.max(1, leastSteps / 2) || done === 0

/** The epochs of the site that is furthest behind; null if none owes any. */
export function levelOf(quotas: readonly Quota[], passes: number): number | null {
  const owing = quotas.filter((quota) => owes(quota, passes))
  return owing.length === 0 ? null : Math.min(...owing.map(({ done }) => done))
}

/** While one site catches up, the others go on at this pace, or the model would forget their datasets. */
const paceAhead = 0.5
/** But never beyond this many times the run's epochs. */
const maxPasses = 2

/**
 * The steps of a site's next round; 0 if it rests.
 *
 * @param level from `levelOf`
 * @param stride epochs that a round adds
 * @param round its number
 */
export function stepsOfHome(
  { size, done, leastSteps }: Quota,
  { level, stride, passes, round }: Readonly<Record<'level' | 'stride' | 'passes' | 'round', number>>,
): number {
  const due = size * Math.min(stride, Math.max(paceAhead * stride, level + stride - done))
  const steps = Math.max(leastSteps, Math.round(due))
  if (done <= level) return steps
  if (done + steps / size > maxPasses * passes) return 0
  // A small dataset takes part in only some rounds, as none may be shorter.
  return due >= leastSteps || round % Math.ceil(leastSteps / due) === 0 ? steps : 0
}

/**
 * Divides a site's steps by the speeds of its machines. Each takes at least `least`, as its update may be all that leaves
 * the site if the others fail. Machines at the end of the list are left out if they would get fewer.
 */
export function divideSteps(steps: number, speeds: readonly number[], least: number): readonly number[] {
  const upTo = (count: number) => Math.round((steps * sum(speeds.slice(0, count))) / sum(speeds))
  const parts = speeds.map((_, i) => upTo(i + 1) - upTo(i))
  return parts.length > 1 && Math.min(...parts) < least
    ? divideSteps(steps, speeds.slice(0, -1), least)
    : parts
}

/** Most that the weights of a round may add up to: what all datasets teach alike would overshoot. */
const maxWeight = 1.5

/** From scratch, a dataset with a share s of the largest counts s to this power times as much, up to a weight of `most`. */
const smallTexts = { power: -0.45, most: 2 }

/**
 * The weight of a site's contribution. The steps already follow the shares, so a round as a whole goes as far as the
 * largest dataset alone. But in one place, the optimizer scales up the rare gradients of a small dataset, which a model that
 * knows nothing yet depends on.
 *
 * @param own its place among the quotas
 */
export function homeWeight(quotas: readonly Quota[], own: number, isWarm = false): number {
  const shares = sharesOfLargest(quotas)
  const weight = Math.min(1 / sum(shares), maxWeight / quotas.length)
  return isWarm ? weight : Math.min(smallTexts.most, weight * (shares[own] ?? 1) ** smallTexts.power)
}

/**
 * How many of one machine's steps a step stands for when a site's machines take them side by side. Its learning rate is
 * scaled by this, and momentum decays as in so many steps. A larger weight for the average would overshoot instead.
 */
export const strideOf = (steps: readonly number[]): number =>
  sum(steps) ** 2 / sum(steps.map((own) => own ** 2))
