// Whether a worker harms the run, by two tests that must both fail.
//
// Agreement: contributions that were trained at the same time on the same text have a positive cosine. It costs next to
// nothing, but it is low for slow workers too, so it only raises suspicion.
// Probe: a short step along the suspect's contribution has to lower the validation loss, compared with an equally long
// step along another worker's. Alone, it would fail honest contributions too often, and cost too much.
// A contribution that is far longer than the others is probed too, whichever way it points.

import type { PeerId } from '../../base/ids.js'
import { median } from '../../base/statistics.js'
import { allows } from '../swarmfile/combinations.js'
import type { RunConfig } from '../swarmfile/run-schema.js'
import { chanceCosine } from '../vectors/sketch.js'

/** How a contribution compared with one of another worker. */
export interface Comparison {
  readonly other: PeerId
  readonly cosine: number
  /** The product of their steps. */
  readonly steps: number
}

/** The cosine that is usual between the other workers, and the share of that which a worker reaches. */
export interface Agreement {
  readonly usual: number
  readonly share: number
}

/** Comparisons kept for each worker, and contributions kept to compare with. */
export const comparisonsKept = 8
/** Below this share a worker is suspected, and below the second strongly. */
export const suspectShare = 0.5
const glaringShare = 0.2
/** The usual cosine has to be this many standard deviations above chance. */
const significance = 2
/** Fewer would agree by chance as often as by training. */
const minParameters = 256

/** The table of features says where contributions cannot be compared. */
export const isWatched = (run: RunConfig, parameters: number): boolean =>
  allows(run, 'probes') && parameters >= minParameters

/** Longer rounds average out more noise: the cosine grows with about the cube root of the steps on either side. */
const perStep = ({ cosine, steps }: Comparison): number => cosine / Math.cbrt(steps)

/**
 * @param others comparisons among the other workers
 * @returns null if too little is known, or if those do not agree among themselves
 */
export function agreementOf(
  own: readonly Comparison[],
  others: readonly Comparison[],
  parameters: number,
): Agreement | null {
  if (own.length < 2 || others.length === 0) return null
  const usual = median(others.map(({ cosine }) => cosine))
  const expected = median(others.map(perStep))
  if (usual < significance * chanceCosine(parameters) || expected <= 0) return null
  return { usual, share: median(own.map(perStep)) / expected }
}

/**
 * The gap from which a machine clearly disagrees, in standard deviations of chance. Late in a fine-tune, honest
 * machines scatter by two, and only averages still agree.
 */
const clearGap = 6

/** Whether a machine disagrees so clearly that it is worth sending its own contributions over the slow link, to probe them. */
export const standsOut = (
  own: readonly Comparison[],
  { usual, share }: Agreement,
  parameters: number,
): boolean =>
  share < glaringShare &&
  usual - median(own.map(({ cosine }) => cosine)) > clearGap * chanceCosine(parameters)

const clearCosine = 0.2
const earlyRounds = 10

/**
 * Whether a worker is faulty by its cosines alone, for a leader that cannot probe. That shows only early in a run: near
 * convergence the updates cancel out, so an honest worker with shorter rounds may oppose all the others.
 *
 * @param rounds the run's versions per worker
 */
export const isOpposed = (own: readonly Comparison[], { usual }: Agreement, rounds: number): boolean =>
  rounds <= earlyRounds &&
  own.length >= comparisonsKept &&
  usual > clearCosine &&
  own.every(({ cosine }) => cosine < -clearCosine)

/** With shared steps, cosine similarities are judged only as means of this many steps, and only beyond this size. */
const inSharedSteps = { steps: 8, cosine: 0.1 }

/**
 * Whether the gradients of a team's member oppose those of the others, or have nothing in common with them although the
 * others agree. A member with an eighth of a batch still reaches about a third of their cosine.
 *
 * @param cosines of each member's gradients with the sum of the others'
 */
export function disagrees(cosines: readonly number[], member: number, steps: number): boolean {
  const usual = median(cosines.filter((_, i) => i !== member))
  // Near convergence the gradients cancel out, so all members oppose each other.
  const least = usual > inSharedSteps.cosine ? usual / 10 : Math.min(4 * usual, -inSharedSteps.cosine)
  return steps >= inSharedSteps.steps && cosines[member] < least
}

/** Whether two updates differ too much for the same gradients. In a few steps, momentum from earlier rounds dominates. */
export const hasStrayed = (cosine: number | undefined, steps: number): boolean =>
  cosine !== undefined && cosine < (steps >= inSharedSteps.steps ? 1 : -5) * inSharedSteps.cosine

/** The norms of honest members that have shared their steps differ by a few percent, once their moments have caught up. */
const maxSharedNormRatio = 1.4

/** Whether equal gradients soon give equal norms. With top-k, or moments that decay slowly, a joiner's differ for long. */
export const hasEqualNorms = ({ compression, inner }: RunConfig): boolean =>
  compression.codec !== 'topk' && inner.beta2 <= 0.95

/**
 * Whether so many steps without interruption make a member's moments like those of the teammate with the most. AdamW
 * remembers a run's first gradients, which are far larger than later ones, so missed steps show for hundreds more.
 */
export const hasCaughtUp = (steps: number, mostSteps: number): boolean =>
  steps >= Math.min(1_000, 0.9 * mostSteps)

/**
 * Whether an update is much longer or shorter than those of most other members, who had the same gradients. Unlike
 * `disagrees`, this also notices a fault in a team of two, where it holds for both.
 */
export function hasOtherNorm(norms: readonly number[], member: number, steps: number): boolean {
  const own = norms[member]
  const differing = norms.filter((norm) => Math.max(own, norm) > maxSharedNormRatio * Math.min(own, norm))
  return steps >= inSharedSteps.steps && differing.length > (norms.length - 1) / 2
}

/** An update that is this many times as long as another of as many steps raises suspicion. */
const usualNormRatio = 3

/** The largest norm that another worker's update makes usual for a round. Twice the steps give at most twice the norm. */
export const usualNorm = (other: { readonly norm: number; readonly steps: number }, steps: number): number =>
  usualNormRatio * other.norm * Math.max(1, steps / other.steps)

/** Workers with the same data would send the same, but then all of them would agree. */
export const isCopy = (cosine: number, { usual }: Agreement): boolean => cosine > 0.9999 && usual < 0.9

/**
 * Whether to probe a worker, if probes that were passed have taken this share of the leader's time. Honest workers
 * hardly ever oppose the others, so one that does gets no rest for a lucky pass.
 */
export const isWorthProbe = ({ share }: Agreement, spent: number): boolean =>
  share < 0 || (share < glaringShare && spent <= 0.02) || (share < suspectShare && spent <= 0.005)

/** More suspects than this at once say that the run has become noisy, and the time for probes ends before their turn. */
const maxSuspects = 8

/** Whether a contribution that is worth a probe should wait for another's to end. */
export const isWorthWaiting = ({ share }: Agreement, suspects: number): boolean =>
  share < 0 || suspects <= maxSuspects

/** The share of its contribution that a probe steps along: about its weight among a few workers. */
export const probeShare = 0.2

/** The fall of the validation loss along the suspect's contribution, and along the other worker's. */
export interface Gains {
  readonly own: number
  readonly other: number
}

/**
 * The change of the loss from which an update clearly helps or harms, in nats. Once the loss has levelled off, honest
 * updates raise or lower it by less than this, at random.
 */
const clearGain = 0.002

/**
 * A probe abstains unless the other worker's update clearly lowers the loss. If the suspect's previous update was refused,
 * any gain is enough, so that a faulty worker does not return just because training slows down.
 *
 * @param refusals the suspect's refusals in a row
 */
export const failsProbe = ({ own, other }: Gains, refusals: number): boolean =>
  other > (refusals > 0 ? 0 : clearGain) && own < other / 4

/** Each refusal doubles the text, as the contributions of an honest worker may all suit a short one badly. */
export const probeBatches = (refusals: number, { validation }: RunConfig): number =>
  Math.min(validation.batches, 2 ** (1 + Math.min(refusals, 2)))
