// Computes exact match from one forward pass, without generating. Greedy decoding reproduces an answer exactly if each
// of its tokens, including the end-of-turn tokens, is the most likely one given the preceding tokens.
import { idOf, type TokenArray } from '../../base/tokens.js'

/** An answer that greedy decoding would not reproduce. Both fields hold token ids. */
export interface WrongAnswer {
  /** The conversation up to this answer. */
  readonly prompt: Int32Array
  readonly expected: Int32Array
}

export interface JudgedAnswers {
  readonly count: number
  readonly wrong: readonly WrongAnswer[]
}

/** How many of the short answers, or of a classifier's samples, were right in a validation. */
export interface ExactMatch {
  readonly right: number
  readonly of: number
}

export const countCorrect = ({ count, wrong }: JudgedAnswers): number => count - wrong.length

/**
 * Converts a classifier's accuracy back to counts. Returns undefined for other models.
 *
 * @param tokens the number of samples
 */
export const accuracyAsCounts = ({
  accuracy,
  tokens,
}: {
  readonly accuracy?: number
  readonly tokens: number
}): ExactMatch | undefined =>
  accuracy === undefined ? undefined : { right: Math.round(accuracy * tokens), of: tokens }

/** Returns the token range of each answer in a conversation. Plain text has no prompt, and so no answers. */
export function answerSpans(tokens: TokenArray): (readonly [from: number, to: number])[] {
  const spans: [number, number][] = []
  for (let at = 1; at < tokens.length; at++) {
    if (tokens[at] < 0) continue
    if (at === 1) return []
    if (tokens[at - 1] < 0) spans.push([at, at])
    spans[spans.length - 1][1] = at + 1
  }
  return spans
}

/**
 * Counts the answers in the conversations, and collects those with a mispredicted token.
 *
 * @param likeliest the model's most likely token at each target, in order
 */
export function scoreAnswers(
  conversations: readonly TokenArray[],
  likeliest: readonly number[],
): JudgedAnswers {
  const wrong: WrongAnswer[] = []
  let [count, target] = [0, 0]
  for (const tokens of conversations) {
    const chosen = Array.from(tokens, (token, at) => (at > 0 && token >= 0 ? likeliest[target++] : token))
    for (const [from, to] of answerSpans(tokens)) {
      count += 1
      const expected = Int32Array.from(tokens.subarray(from, to))
      if (expected.some((token, i) => token !== chosen[from + i]))
        wrong.push({ prompt: Int32Array.from(tokens.subarray(0, from), idOf), expected })
    }
  }
  return { count, wrong }
}
