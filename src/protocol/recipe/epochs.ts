// A run's length in epochs.
import type { StopConfig } from '../swarmfile/stop-schema.js'

export interface Pass {
  /** Local steps that read all data once. */
  readonly steps: number
  /** The epochs that `epochs: auto` stands for. */
  readonly auto: number
}

/** Data that takes this many steps is read once, a quarter of it twice, and so on. */
const onePass = 700
/** Short answers are facts, which have to be seen often. Long ones are memorized after two epochs. */
const answerOfOnePass = { whole: 400, adapters: 1_200 }
const [passesOfText, mostPasses] = [2, 8]

/**
 * @param answerTokens targets in a conversation, on average; undefined for other data
 * @param hasAdapters those learn facts more slowly
 */
export function passOf(steps: number, answerTokens = Number.POSITIVE_INFINITY, hasAdapters = false): Pass {
  const byAnswers = Math.max(
    passesOfText,
    Math.sqrt(answerOfOnePass[hasAdapters ? 'adapters' : 'whole'] / answerTokens),
  )
  return { steps, auto: Math.max(1, Math.round(Math.min(mostPasses, byAnswers, Math.sqrt(onePass / steps)))) }
}

/** A classifier's accuracy still rises when its loss no longer falls, so it gets more epochs. */
const ofLabels = { most: 6, onePass: 10_000 }

export const passOfLabels = (steps: number): Pass => ({
  steps,
  auto: Math.max(1, Math.round(Math.min(ofLabels.most, Math.sqrt(ofLabels.onePass / steps)))),
})

/** Adapters learn the form of answers at once, and their facts only after about this many steps in a row. */
const stepsOfAdapters = 150

/**
 * The automatic epochs of n workers: sqrt(n) times those of one, as their mean keeps only a share of what each has
 * learned. A short run of adapters gets up to n times as many, since steps side by side do not replace those in a row.
 */
export function passesTogether({ steps, auto }: Pass, workers: number, hasAdapters: boolean): number {
  const inRow = hasAdapters ? workers * Math.min(1, stepsOfAdapters / (auto * steps)) : 1
  return Math.round(auto * Math.max(Math.sqrt(workers), inRow))
}

/** Undefined if the rule does not count epochs, or nothing is known about them. */
export const passesOf = ({ epochs }: StopConfig, pass: Pass | undefined): number | undefined =>
  epochs === 'auto' ? pass?.auto : epochs

/** Local steps of all workers until the rule's epochs are over. */
export function stepsOfPasses(stop: StopConfig, pass: Pass | undefined): number | undefined {
  const passes = passesOf(stop, pass)
  return pass === undefined || passes === undefined ? undefined : Math.ceil(passes * pass.steps)
}
