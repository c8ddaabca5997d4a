// Cuts documents into pieces of a few kilobytes, which are what a stream holds out, caches and tokenizes.
//
// The cuts depend only on the text around them. So a reader that enters a file in its middle gets the same pieces as one
// that began at its start, and so does a copy of a text in another place.

import { hash32 } from '../../base/random.js'
import { type TokenArray, tokensFrom } from '../../base/tokens.js'
import type { DocumentPart, DocumentStream } from '../formats/document.js'
import { hashOfText } from '../splits/examples.js'
import { plainTokens } from '../tokenizers/special-tokens.js'
import {
  breakBefore,
  joined,
  markedTokens,
  withoutLastNewlines,
  withStartMark,
} from '../tokenizers/tokenize.js'
import { needsWide, type Tokenizer } from '../tokenizers/tokenizer.js'

/** A conversation, a short document, or a part of a long one. */
export interface Piece extends Omit<DocumentPart, 'starts'> {
  readonly continues: boolean
  readonly ends: boolean
  /** Set if the bytes are those of an Int32Array of token ids. */
  readonly hasIds?: boolean
}
export type Pieces = AsyncGenerator<Piece, void, undefined>

const [newline, carriageReturn] = [0x0a, 0x0d]
const pieceBytes = { usual: 2 ** 11, most: 2 ** 12 }
/** How far `beginsPiece` looks. */
export const lineLookahead = pieceBytes.usual + 2

/** Whether a piece begins with the line at a place. The chance is in proportion to its length. */
export function beginsPiece(text: Uint8Array, at: number): boolean {
  const ahead = text.subarray(at, at + lineLookahead)
  let length = ahead.includes(newline) ? ahead.indexOf(newline) : ahead.length
  if (ahead[length - 1] === carriageReturn) length--
  let checksum = 0
  for (let i = 0; i < Math.min(length, 128); i++) checksum = Math.imul(checksum ^ ahead[i], 0x9e3779b1)
  return hash32(checksum) % pieceBytes.usual < length
}

function endOfPiece(text: Uint8Array, begin: number): number {
  const reach = text.subarray(0, begin + pieceBytes.most)
  for (let at = reach.indexOf(newline, begin) + 1; at > 0; at = reach.indexOf(newline, at) + 1)
    if (beginsPiece(text, at)) return at
  return reach.length === text.length ? text.length : breakBefore(text, reach.length, begin)
}

/** For documents that come in one part each. */
export async function* piecesOfRecords(documents: DocumentStream | readonly DocumentPart[]): Pieces {
  for await (const { starts: _, bytes, ...kind } of documents)
    for (let begin = 0, end = 0; begin < bytes.length; begin = end) {
      end = kind.isMarked || bytes.length <= pieceBytes.most ? bytes.length : endOfPiece(bytes, begin)
      yield { ...kind, bytes: bytes.subarray(begin, end), continues: begin > 0, ends: end === bytes.length }
    }
}

/** For a file of plain text, which is one document. @param edges says whether only a part of it is read */
export async function* piecesOfText(text: DocumentStream, edges: Pick<Piece, 'continues' | 'ends'>): Pieces {
  let rest: Uint8Array = new Uint8Array()
  let hasBegun = false
  function* upTo(kept: number): Generator<Piece> {
    for (; rest.length > kept; hasBegun = true) {
      const bytes = rest.subarray(0, endOfPiece(rest, 0))
      rest = rest.subarray(bytes.length)
      yield { bytes, continues: hasBegun || edges.continues, ends: rest.length === 0 && edges.ends }
    }
  }
  for await (const part of text) {
    // The export of a messenger is read as conversations.
    if (part.isMarked) yield* piecesOfRecords([part])
    else rest = Buffer.concat([rest, part.bytes])
    yield* upTo(pieceBytes.most + lineLookahead)
  }
  yield* upTo(0)
}

export async function* piecesOfIds(documents: AsyncIterable<ArrayLike<number>>): Pieces {
  for await (const document of documents) {
    const bytes = new Uint8Array(Int32Array.from(document).buffer)
    for (let begin = 0; begin < bytes.length; begin += pieceBytes.most) {
      const end = begin + pieceBytes.most
      yield { bytes: bytes.slice(begin, end), hasIds: true, continues: begin > 0, ends: end >= bytes.length }
    }
  }
}

export const idsIn = ({ bytes }: Pick<Piece, 'bytes'>): Int32Array =>
  new Int32Array(new Uint8Array(bytes).buffer)

export const hashOf = ({ bytes, hash }: Piece): number => hash ?? hashOfText(bytes)

/** Groups consecutive pieces by their documents. */
export function byDocument(pieces: readonly Piece[]): Piece[][] {
  const documents: Piece[][] = []
  for (const [i, piece] of pieces.entries())
    if (piece.continues && pieces[i - 1]?.ends === false) documents[documents.length - 1].push(piece)
    else documents.push([piece])
  return documents
}

/** @param isApart whether the dataset has conversations, so that all documents are kept apart */
export function tokensOfPieces(pieces: readonly Piece[], tokenizer: Tokenizer, isApart: boolean): TokenArray {
  const { endOfText, vocabulary } = tokenizer
  const asTokens = (ids: ArrayLike<number>) => tokensFrom(isApart || needsWide(vocabulary), ids)
  const parts = byDocument(pieces).flatMap((document) => {
    const [{ continues, isMarked, hasIds, quotesEnd }] = document
    const bytes = Buffer.concat(document.map((piece) => piece.bytes))
    if (hasIds) return asTokens(idsIn({ bytes }))
    if (isMarked) return markedTokens(bytes, tokenizer)
    const ending = document.at(-1)!.ends && endOfText !== null ? [endOfText] : []
    const length = ending.length > 0 ? withoutLastNewlines(bytes, 0, bytes.length) : bytes.length
    const tokens = plainTokens(tokenizer, bytes.subarray(0, length), continues, quotesEnd)
    return [isApart ? withStartMark(tokens) : tokens, asTokens(ending)]
  })
  return joined([asTokens([]), ...parts])
}

/** A rough figure, by which pieces are gathered before they are tokenized. */
export const usualBytesPerToken = ({ vocabulary }: Tokenizer): number => (vocabulary > 512 ? 4 : 1)
