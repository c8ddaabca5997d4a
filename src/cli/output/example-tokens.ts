// The tokens of one conversation, for `skein data --tokens`.
import { openTokens } from '../../base/node/token-file.js'
import { idOf } from '../../base/tokens.js'
import { UserError } from '../../base/user-error.js'
import type { Dataset } from '../../peer/dataset/dataset.js'
import { sequencesIn, tokensOfSequence } from '../../protocol/inner/conversations.js'
import { clean } from '../../views/format/format.js'

export interface ShownToken {
  readonly id: number
  readonly text: string
  readonly isLearned: boolean
}

/** Plain text is one long stream, which is shown in pieces of this many tokens. */
const PIECE = 200
const LONGEST_CONVERSATION = 2 ** 20

/**
 * @param number counts from 1, through the training set and then the validation set
 * @throws UserError if there are fewer examples
 */
export function exampleTokens(dataset: Dataset, number: number): ShownToken[] {
  const { tokenizer } = dataset
  // A tokenizer may drop the space at the start of a text, so each token is decoded after another.
  const lead = tokenizer!.encode('a')
  const textOf = (id: number) => tokenizer!.decode([...lead, id]).slice(tokenizer!.decode(lead).length)
  let count = 0
  for (const example of examplesIn(dataset))
    if (++count === number)
      return Array.from(example, (token) => ({
        id: idOf(token),
        text: textOf(idOf(token)),
        isLearned: token >= 0,
      }))
  throw new UserError(
    'usage',
    `--tokens ${number}: only ${count} examples were read`,
    'give a smaller number',
  )
}

function* examplesIn({ tokens: { train, heldOut, masksPrompts }, stream }: Dataset) {
  for (const part of stream === undefined ? [train, heldOut] : [heldOut]) {
    const tokens = openTokens(part)
    if (masksPrompts)
      for (const one of sequencesIn(tokens, LONGEST_CONVERSATION)) yield tokensOfSequence(tokens, one)
    else
      for (let at = 0; at < tokens.length; at += PIECE)
        yield tokens.subarray(at, Math.min(tokens.length, at + PIECE))
  }
}

const LINE_WIDTH = 100

export function tokenLines(tokens: readonly ShownToken[]): string[] {
  const lines: string[] = []
  for (const [i, { text, isLearned }] of tokens.entries()) {
    const shown = ` ${clean(JSON.stringify(text))}`
    if (isLearned !== tokens[i - 1]?.isLearned) lines.push((isLearned ? 'learns' : 'reads').padEnd(9))
    else if (lines.at(-1)!.length + shown.length > LINE_WIDTH) lines.push(''.padEnd(9))
    lines[lines.length - 1] += shown
  }
  return lines
}
