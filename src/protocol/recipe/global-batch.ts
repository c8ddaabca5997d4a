// Chooses the global batch size of workers that split a batch, and each worker's share of it.
//
// If every worker took a full batch, more workers would mean fewer optimizer steps on the same data, which hurts a
// short fine-tune. Splitting the batch makes each step faster instead. All sizes here are relative to a full batch,
// which is the batch of a machine that trains alone.

import { sum } from '../../base/statistics.js'
import { type BatchShare, shareUnit } from '../inner/round-plan.js'
import type { Packing } from '../swarmfile/genesis.js'
import { innerSchema } from '../swarmfile/inner-schema.js'
import type { RunConfig } from '../swarmfile/run-schema.js'
import { whitensAdapters } from './choices.js'
import { whitenedRun } from './epochs.js'

/** The properties of a dataset that limit how finely its batches can be split. */
export interface Splitting {
  /** The fraction of a full step's time that does not shrink with the batch. */
  readonly fixed: number
  /** The mean number of conversations in a full batch. */
  readonly conversations: number
  /** Whether the optimizer is Muon, which makes good use of larger batches. */
  readonly isWhitened?: boolean
}

/** Dequantizing the base model and updating the adapters take about as long as processing this many tokens. */
const fixedTokens = 20

export const splittingOf = ({ fill, conversations, rows }: Packing, run: RunConfig): Splitting | undefined =>
  fill && {
    fixed: (fill.shared + fixedTokens) / (fill.slots + fixedTokens) / run.inner.batch,
    conversations: (run.inner.batch * conversations) / rows,
    ...(whitensAdapters(run) && { isWhitened: true }),
  }

/**
 * The critical batch size grows with the dataset. It is estimated as the run's total batches divided by this number.
 */
const criticalSteps = 75
/** Adapters need about this many sequential steps, whatever their batch size. */
export const minSequentialSteps = 120
/** Even the shortest run may use a global batch of this size, which has a conversation for each of eight machines. */
const minGlobalBatch = 1.25
/** A machine below this fraction of the fastest speed gets no share, as its contributions cost more than they add. */
export const minRelativeSpeed = 1 / 20
/** A larger share is rounded up to a full batch, because after repacking it would often need an extra row. */
const maxPartialShare = 0.8

const minShareOf = ({ conversations }: Splitting): number =>
  Math.min(1, shareUnit * Math.ceil(1 / conversations / shareUnit))

function shareWithCost(part: number, { fixed }: Splitting): BatchShare {
  const share = part > maxPartialShare ? 1 : part
  return { share, cost: 1 - (1 - fixed) * (1 - share) }
}

/** The smallest share that a worker can get, which holds one conversation. */
export const smallestBatch = (splitting: Splitting): BatchShare =>
  shareWithCost(minShareOf(splitting), splitting)

/**
 * Divides the global batch in proportion to speed. A share holds at least one conversation, and a machine that would
 * not help gets a share of 0.
 *
 * With n machines, a global batch G and a fixed cost f, a step takes f + (1 - f) G / n. Reaching a given loss takes
 * 1 + C / G times the minimum number of steps, where C is the critical batch size (arXiv 1812.06162). The product of
 * the two is smallest at G = sqrt(C n f / (1 - f)). With Muon, only the number of sequential steps limits G.
 *
 * @param speeds each machine's speed with full batches, in any unit. Earlier machines have priority.
 * @param batches the total number of full batches in the run
 */
export function batchShares(speeds: readonly number[], batches: number, splitting: Splitting): BatchShare[] {
  const { fixed, isWhitened } = splitting
  const minShare = minShareOf(splitting)
  const maxGlobalBatch = Math.max(
    minGlobalBatch,
    batches / (isWhitened ? whitenedRun.steps : minSequentialSteps),
  )
  const fastest = Math.max(...speeds)
  let taken = 0
  const useful = speeds.map((speed) =>
    speed >= minRelativeSpeed * fastest && ++taken * minShare <= maxGlobalBatch ? speed / fastest : 0,
  )
  const machines = sum(useful)
  const best = isWhitened ? machines : Math.sqrt(((batches / criticalSteps) * machines * fixed) / (1 - fixed))
  const global = Math.min(Math.max(minGlobalBatch, best), maxGlobalBatch, machines)
  return useful.map((speed) => {
    const part = Math.max(minShare, shareUnit * Math.round((global * speed) / machines / shareUnit))
    return shareWithCost(speed === 0 ? 0 : part, splitting)
  })
}

/** In a run with fewer rounds than this, workers that split a batch learn clearly less from the same data. */
const splitRounds = { usual: 24, perMachineWithMuon: 4 }

/** With Muon, a few machines learn as much in longer rounds, which saves most exchanges. Eight do not. */
export const minSplitRounds = (machines: number, isWhitened = false): number =>
  isWhitened ? Math.min(splitRounds.usual, splitRounds.perMachineWithMuon * machines) : splitRounds.usual

/** Returns the multiplier on the number of epochs that compensates for a run with too few rounds. */
export const epochFactorFor = (rounds: number, needed = splitRounds.usual): number =>
  Math.max(1, needed / rounds) ** 0.3

interface LinkedMachine {
  /** The machine's speed in full batches per second. */
  readonly speed: number
  /** The duration of the shortest round in which the machine can complete its transfers. */
  readonly roundSeconds: number
}

/**
 * Links count as slow if they allow fewer rounds per run than this. They are then busy for much of each round,
 * so the fastest machine often waits for a late transfer. Other machines make up for that only if they add a
 * fifth to its speed.
 */
const roundsOnFastLinks = 4 * splitRounds.usual
const minGainOnSlowLinks = 1.2

/**
 * Selects the machines that would finish the run soonest. A slow link lengthens everyone's rounds, which may
 * cost more than its machine adds. So the candidates are the k machines with the best links, for each k, and
 * the fastest machine alone.
 */
export function selectFastestSubset<One extends LinkedMachine>(
  machines: readonly One[],
  batches: number,
  { fixed, isWhitened }: Splitting,
): One[] {
  const byLinkSpeed = machines.toSorted((a, b) => a.roundSeconds - b.roundSeconds)
  const fastest = Math.max(...machines.map(({ speed }) => speed))
  let best = { size: 0, seconds: 1 / fastest }
  let [totalSpeed, topSpeed] = [0, 0]
  for (const [i, { speed, roundSeconds }] of byLinkSpeed.entries()) {
    totalSpeed += speed
    topSpeed = Math.max(topSpeed, speed)
    const perBatch = fixed / topSpeed + (1 - fixed) / totalSpeed
    const rounds = (batches * perBatch) / roundSeconds
    if (i > 0 && rounds < roundsOnFastLinks && totalSpeed < minGainOnSlowLinks * topSpeed) continue
    const seconds = perBatch * epochFactorFor(rounds, minSplitRounds(i + 1, isWhitened))
    if (seconds <= best.seconds) best = { size: i + 1, seconds }
  }
  return best.size > 0
    ? byLinkSpeed.slice(0, best.size)
    : byLinkSpeed.filter(({ speed }) => speed === fastest).slice(0, 1)
}

const defaults = innerSchema.parse({})
/**
 * beta1 for a split batch. The outer momentum already averages over rounds, so the default would delay
 * gradients too much.
 */
const splitBeta1 = 0.5

/**
 * Returns AdamW's betas for a batch share. beta2 is scaled to keep its half-life in tokens (arXiv 2507.07101). A beta
 * is left unchanged if `run.given` lists it or if it differs from the default.
 */
export const betasFor = ({ inner: { beta1, beta2 }, given = [] }: RunConfig, share: number) => ({
  beta1: beta1 === defaults.beta1 && !given.includes('inner.beta1') ? splitBeta1 : beta1,
  beta2: beta2 === defaults.beta2 && !given.includes('inner.beta2') ? beta2 ** share : beta2,
})
