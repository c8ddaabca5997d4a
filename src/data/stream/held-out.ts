// Chooses what a streamed source holds out. Each window gives its share, from the examples with the lowest hashes. So
// copies of a document stay on one side, and training loses little even if everything repeats.

import { sum } from '../../base/statistics.js'
import type { TokenArray } from '../../base/tokens.js'
import { byDocument, hashOf, type Piece } from './pieces.js'
import { bytesIn, type Window } from './windows.js'

export const validationTokens = 2 ** 19

export interface MeasuredWindow extends Window {
  readonly tokensPerByte: number
  /** The estimated tokens in the stretch of the source that it stands for. */
  readonly tokens: number
}

export interface HeldOut {
  /** Those of each window. */
  readonly tokens: readonly TokenArray[]
  readonly hashes: ReadonlySet<number>
  /** Of the examples that were chosen, without their copies. */
  readonly bytes: number
}

export interface Choice {
  /** The share of the source to hold out, unless that is more than a validation set; unlimited for validation files. */
  readonly share: number
  /** Longer documents are held out in pieces, like plain text, as a few whole ones would be no even sample. */
  readonly longestDocument: number
  readonly tokenize: (pieces: readonly Piece[]) => TokenArray
}

/** The last window's tokens are known only roughly when they are chosen. */
const margin = 1.02

export function heldOutOf(windows: readonly MeasuredWindow[], choice: Choice): HeldOut {
  const all = sum(windows.map(({ tokens }) => tokens))
  const share = Math.min(choice.share, (margin * validationTokens) / all)
  const hashes = new Set<number>()
  let [missing, bytes] = [0, 0]
  const tokens = windows.map(({ pieces, tokensPerByte, tokens: inStretch }) => {
    missing += share * inStretch
    const chosen: Piece[] = []
    let room = missing / tokensPerByte
    for (const example of ranked(pieces, room, choice.longestDocument)) {
      if (room <= 0) break
      for (const piece of example) {
        if (room > 0) chosen.push(piece)
        room -= piece.bytes.length
        bytes += piece.bytes.length
        hashes.add(hashOf(piece))
      }
    }
    const own = choice.tokenize(chosen)
    missing -= own.length
    return own
  })
  return { tokens, hashes, bytes }
}

/** An example that is longer than the room gives only its beginning, and has a greater chance for that. */
function ranked(pieces: readonly Piece[], room: number, longestDocument: number): (readonly Piece[])[] {
  const longestCut = Math.min(longestDocument, bytesIn(pieces) / 4)
  return byDocument(pieces)
    .flatMap((document) => {
      // A document at the window's edge may be a short one, of which the rest would be trained on.
      const isCut = document[0].continues || !document.at(-1)!.ends
      if (bytesIn(document) > (isCut ? longestCut : longestDocument)) return document.map((piece) => [piece])
      return isCut ? [] : [document]
    })
    .map((example) => ({ example, rank: hashOf(example[0]) / Math.max(1, bytesIn(example) / room) }))
    .sort((a, b) => a.rank - b.rank)
    .map(({ example }) => example)
}

/** The beginnings of all windows' tokens, for a source's share of the validation set. */
export function measuredPart({ tokens }: HeldOut, share: number): TokenArray[] {
  const kept = Math.min(1, (share * validationTokens) / sum(tokens.map(({ length }) => length)))
  let end = 0
  return tokens.map((own) => {
    end += own.length
    return own.subarray(0, Math.round(kept * end) - Math.round(kept * (end - own.length)))
  })
}
