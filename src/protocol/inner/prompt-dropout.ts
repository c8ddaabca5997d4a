// Leaves out random tokens of prompts, so that a classifier cannot rely on single words of its few examples.
import { idOf, type TokenArray } from '../../base/tokens.js'
import { sharedSlots } from './packed-row.js'

/** The ids that occur in every conversation, which include those of the chat template. */
export function commonIds(conversations: Iterable<TokenArray>): ReadonlySet<number> {
  let common: Set<number> | undefined
  for (const tokens of conversations) {
    const before = common
    common = new Set(Array.from(tokens, idOf).filter((id) => before?.has(id) ?? true))
  }
  return common ?? new Set()
}

/**
 * Answers and common ids stay. So does a beginning that neighbours share, or they might no longer fit in their row.
 *
 * @param isDropped decides for each other token, by its conversation's place in the row and its own place in that
 */
export function withDropout(
  row: readonly TokenArray[],
  common: ReadonlySet<number>,
  isDropped: (conversation: number, at: number) => boolean,
): TokenArray[] {
  return row.map((tokens, i) => {
    const shared = Math.max(1, sharedSlots(row[i - 1], tokens), sharedSlots(row[i + 1], tokens))
    return tokens.filter(
      (token, at) => at < shared || token >= 0 || common.has(idOf(token)) || !isDropped(i, at),
    )
  })
}
