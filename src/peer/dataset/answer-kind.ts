// Tells classification tasks and datasets of facts from other conversations, by how often their answers recur.
import type { TokenArray } from '../../base/tokens.js'
import type { Tokenizer } from '../../data/tokenizers/tokenizer.js'
import { answerSpans } from '../../protocol/inner/exact-match.js'
import type { FactKind } from '../../protocol/recipe/fitting.js'

/** How often an answer has to occur, on average. Facts recur too, once for each wording of their question. */
const repeats = { ofFacts: 2, ofNames: 3, ofSentences: 30 }
const MAX_NAME_TOKENS = 24
/** Answers are varied if this share of their pairs of neighbouring words is distinct. Those from a template reach 0.4 to 0.7. */
const variedShare = 0.85

/** The answers are `labels` from a small set, or facts that are each asked for in several wordings. */
export function answerKindOf(
  conversations: readonly TokenArray[],
  tokenizer: Tokenizer,
): 'labels' | FactKind | 'other' {
  const answers = conversations.flatMap((tokens) =>
    answerSpans(tokens).map((span) => tokens.subarray(...span)),
  )
  // Plain text stands between them.
  if (answers.length < conversations.length) return 'other'
  const distinct = [...new Map(answers.map((one) => [one.join(), one])).values()]
  const each = answers.length / distinct.length
  if (distinct.length < 2) return 'other'
  const isName = (answer: TokenArray) =>
    answer.length <= MAX_NAME_TOKENS && !/\S \S+[.!?]|[。！？]/.test(tokenizer.decode(answer))
  const areNames = () => distinct.filter(isName).length >= 0.9 * distinct.length
  if (each >= repeats.ofSentences || (each >= repeats.ofNames && areNames())) return 'labels'
  // A copy of a conversation is no other wording.
  const wordings = new Set(conversations.map((one) => one.join())).size
  if (wordings < repeats.ofFacts * distinct.length || areNames()) return 'other'
  return areVaried(distinct.map((one) => tokenizer.decode(one))) ? 'varied facts' : 'similar facts'
}

function areVaried(answers: readonly string[]): boolean {
  const pairs = answers.flatMap((answer) => {
    const words = answer.trim().split(/\s+/)
    return words.slice(1).map((word, i) => `${words[i]} ${word}`)
  })
  return new Set(pairs).size > variedShare * pairs.length
}
