// Early stopping: tracks the best validated version, and decides when a rising loss is more than noise.
import type { Hash, Version } from '../../../base/ids.js'

/** A validated version that may be the run's best. */
export interface Candidate {
  readonly version: Version
  /** Nats per token on the validation set. */
  readonly loss: number
  /** Digest of its theta. */
  readonly digest: Hash
}

/** The latest version whose loss was not clearly above the lowest one. */
export interface Best extends Candidate {
  /** The lowest loss of any candidate so far. */
  readonly lowest: number
  /** The number of validations since this version, not counting those whose loss was below the previous one. */
  readonly rises: number
}

/** In plain text, this many tokens count as one example, like the answers of one conversation. */
export const tokensPerExample = 32
/** Early stopping needs this many examples. With fewer, a few confidently wrong answers can dominate the loss. */
export const minExamples = 30
/**
 * The number of rises that counts as overfitting. At a high learning rate, the loss often rises once or twice and
 * recovers. A fine-tune has five to ten validations, so by the third rise the rate has begun to fall.
 */
export const patience = 3

/**
 * The margin's cap, in nats. All versions are measured on the same examples, so most of their sampling error cancels.
 */
const maxMargin = 0.05

/**
 * How far a loss may exceed the lowest loss by chance, which is about one standard error. The estimate assumes that a
 * mean loss L comes from a fraction L / 5 of tokens that cost 5 nats each. A token's loss then has a variance of about
 * 5 L, and the mean over an answer of ten tokens has a variance of L / 2.
 */
export const noiseMargin = (lowest: number, examples: number): number =>
  Math.min(maxMargin, Math.sqrt(Math.max(0, lowest) / 2 / examples))

/**
 * Returns the best version after another validation. A later version has learned more, so it wins unless its loss
 * exceeds the lowest by more than the margin.
 *
 * @param previous the loss of the validation before this one
 * @param examples the number of held-out examples that the loss is a mean of
 */
export function bestAfter(
  best: Best | undefined,
  previous: number | undefined,
  { version, loss, digest }: Candidate,
  examples: number,
): Best {
  if (best === undefined || loss <= best.lowest + noiseMargin(best.lowest, examples))
    return { version, loss, digest, lowest: Math.min(loss, best?.lowest ?? loss), rises: 0 }
  const isRecovering = previous !== undefined && loss < previous
  return isRecovering ? best : { ...best, rises: best.rises + 1 }
}

/** Whether more training would only make the model worse. */
export const isOverfitting = (best: Best | undefined, examples: number): boolean =>
  best !== undefined && best.rises >= patience && examples >= minExamples
