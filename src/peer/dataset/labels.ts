// Tells a classification task from other conversations, by its answers.
import type { TokenArray } from '../../base/tokens.js'
import type { Tokenizer } from '../../data/tokenizer.js'
import { answerSpans } from '../../protocol/inner/exact-match.js'

/** How often an answer has to occur, on average. Facts recur too, once for each wording of their question. */
const repeats = { ofNames: 3, ofSentences: 30 }
const MAX_NAME_TOKENS = 24

/** Whether the answers are labels from a small set. */
export function areLabels(conversations: readonly TokenArray[], tokenizer: Tokenizer): boolean {
  const answers = conversations.flatMap((tokens) =>
    answerSpans(tokens).map((span) => tokens.subarray(...span)),
  )
  // Plain text stands between them.
  if (answers.length < conversations.length) return false
  const distinct = [...new Map(answers.map((one) => [one.join(), one])).values()]
  const each = answers.length / distinct.length
  if (distinct.length < 2 || each < repeats.ofNames) return false
  const isName = (answer: TokenArray) =>
    answer.length <= MAX_NAME_TOKENS && !/\S \S+[.!?]|[。！？]/.test(tokenizer.decode(answer))
  return each >= repeats.ofSentences || distinct.filter(isName).length >= 0.9 * distinct.length
}
