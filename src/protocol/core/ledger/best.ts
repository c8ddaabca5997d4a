// Which validated version of a run is the best one, and when a rising loss is more than noise.
import type { Hash, Version } from '../../../base/ids.js'

export interface Candidate {
  readonly version: Version
  /** Nats per token on the validation set. */
  readonly loss: number
  /** Digest of its theta. */
  readonly digest: Hash
}

/** The latest version whose loss was not clearly above the lowest one. */
export interface Best extends Candidate {
  readonly lowest: number
  /** Validations since then, except for those at which the loss was coming down again. */
  readonly rises: number
}

/** In plain text, so many tokens count as one example, like the answers of one conversation. */
export const tokensPerExample = 32
/** With fewer examples, a few answers that are confidently wrong make the loss rise while the others improve. */
export const minExamples = 30
/**
 * A loss at a high learning rate often rises once or twice and recovers. A fine-tune has five to ten validations,
 * so by the third rise the rate has begun to fall.
 */
export const patience = 3

/** All versions are measured on the same examples, so most of the error of a high loss is common to them. */
const widestMargin = 0.05

/**
 * How far a loss may be above the lowest one by chance: about one standard error. A mean loss L mostly comes from a
 * share L / 5 of tokens that cost some 5 nats, so a token has a variance of 5 L, and an answer of ten tokens L / 2.
 */
export const marginOf = (lowest: number, examples: number): number =>
  Math.min(widestMargin, Math.sqrt(Math.max(0, lowest) / 2 / examples))

/**
 * The best version after the validation of another trained one. A later version has learned more, so it wins unless
 * it is worse beyond noise.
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
  if (best === undefined || loss <= best.lowest + marginOf(best.lowest, examples))
    return { version, loss, digest, lowest: Math.min(loss, best?.lowest ?? loss), rises: 0 }
  const isRecovering = previous !== undefined && loss < previous
  return isRecovering ? best : { ...best, rises: best.rises + 1 }
}

/** Whether more training would only make the model worse. */
export const isOverfitting = (best: Best | undefined, examples: number): boolean =>
  best !== undefined && best.rises >= patience && examples >= minExamples
