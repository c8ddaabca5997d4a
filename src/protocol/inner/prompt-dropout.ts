// Prompt dropout: removes random prompt tokens, so that a classifier with few examples cannot rely on single words.
import { idOf, type TokenArray } from '../../base/tokens.js'
import { sharedSlots } from './packed-row.js'

/** Returns the token ids that occur in every conversation. They include the tokens of the chat template. */
export function commonIds(conversations: Iterable<TokenArray>): ReadonlySet<number> {
  let common: Set<number> | undefined
  for (const tokens of conversations) {
    const before = common
    common = new Set(Array.from(tokens, idOf).filter((id) => before?.has(id) ?? true))
  }
  return common ?? new Set()
}

/**
 * Applies dropout to the conversations of a row. Answers and `common` ids are always kept. So is any prefix that
 * adjacent conversations share, because they might not fit in the row if their prefixes diverged.
 *
 * @param isDropped decides about each remaining token, given its conversation's index and its position in it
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
