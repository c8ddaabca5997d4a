// Turns a section of a file into passages: the pieces that are tokenized together, without those that are held out.
//
// Every machine divides a section in the same way, and can skip passages without tokenizing them.

import { DataError } from '../data-error.js'
import type { Tokenizer } from '../tokenizers/tokenizer.js'
import { hashOf, idsIn, type Piece, type Pieces } from './pieces.js'

export type Passage = readonly Piece[]
export type Passages = AsyncGenerator<Passage, void, undefined>

/** A fault of the whole dataset, for which it would be no use to skip a file. */
export class UnfitDataset extends DataError {}

export class HasConversations extends UnfitDataset {
  constructor(name: string) {
    super(
      `${name} has conversations, but they cannot join a mixture of sources, or a stream that began as plain text`,
      'choose only the files with conversations, or only the others',
    )
  }
}

/** @param isApart whether the dataset has conversations @throws UnfitDataset */
export async function* fitPieces(
  pieces: Pieces,
  name: string,
  tokenizer: Tokenizer,
  isApart: boolean,
): Pieces {
  const { vocabulary } = tokenizer
  for await (const piece of pieces) {
    if (piece.isMarked && !isApart) throw new HasConversations(name)
    const unknown = piece.hasIds ? idsIn(piece).find((id) => id < 0 || id >= vocabulary) : undefined
    if (unknown !== undefined)
      throw new UnfitDataset(
        `${name} has the token id ${unknown}, but the run's tokenizer has only ${vocabulary} tokens, so another tokenizer wrote the file`,
        'set run.data.tokenizer to that one: gpt2 for the files of nanoGPT and llm.c, or else the path of its tokenizer.json',
      )
    yield piece
  }
}

export interface Gathering {
  /** The hashes of the pieces that are held out. */
  readonly heldOut: ReadonlySet<number>
  /** The length at which a passage ends within a document. It ends with one from a quarter of that on. */
  readonly passageBytes: number
}

export async function* passagesOf(pieces: Pieces, { heldOut, passageBytes }: Gathering): Passages {
  let [passage, length]: [Piece[], number] = [[], 0]
  let isWithin = false
  for await (const read of pieces) {
    const isHeld = heldOut.size > 0 && heldOut.has(hashOf(read))
    // A document whose last piece is held out still gets its end.
    if (isHeld && !(isWithin && read.ends)) continue
    const piece = isHeld ? { ...read, bytes: new Uint8Array() } : read
    isWithin = !piece.ends
    passage.push(piece)
    length += piece.bytes.length
    // Each conversation is a passage, so that a row mixes those of many sections.
    if (length < (piece.ends ? passageBytes / 4 : passageBytes) && !piece.isMarked) continue
    yield passage
    ;[passage, length] = [[], 0]
  }
  if (passage.length > 0) yield passage
}
