// Encodes the records of a replica's log. A record is a list of pieces, each with a tag, a length and content.
// Whatever has to become durable together goes into one record, so a crash keeps all or none of it.
import type { HardState } from '../../protocol/core/events.js'
import type { LogPoint } from '../../protocol/core/messages.js'

/** The bytes of a ledger entry come from its codec. */
export type Piece =
  | { readonly kind: 'hard'; readonly hard: HardState }
  | { readonly kind: 'entry'; readonly bytes: Uint8Array }
  | { readonly kind: 'base'; readonly base: LogPoint }

const tags: Readonly<Record<Piece['kind'], number>> = { hard: 1, entry: 2, base: 3 }
/** The tag and the content's length. */
const pieceHeaderBytes = 5

export function recordOf(pieces: readonly Piece[]): Uint8Array {
  return Buffer.concat(
    pieces.flatMap((piece) => {
      const content = contentOf(piece)
      const header = new Uint8Array(pieceHeaderBytes)
      header[0] = tags[piece.kind]
      new DataView(header.buffer).setUint32(1, content.length, true)
      return [header, content]
    }),
  )
}

function contentOf(piece: Piece): Uint8Array {
  switch (piece.kind) {
    case 'hard':
      return new TextEncoder().encode(JSON.stringify(piece.hard))
    case 'entry':
      return piece.bytes
    case 'base':
      return new TextEncoder().encode(JSON.stringify(piece.base))
  }
}

/** Bytes of entries are views of the record. @throws Error that says what is wrong with it */
export function piecesOf(record: Uint8Array): Piece[] {
  const view = new DataView(record.buffer, record.byteOffset, record.byteLength)
  const pieces: Piece[] = []
  for (let offset = 0; offset < record.length;) {
    const start = offset + pieceHeaderBytes
    const end = start + (start <= record.length ? view.getUint32(offset + 1, true) : 0)
    if (end > record.length) throw new Error('a part extends past the end of its record')
    pieces.push(pieceOf(record[offset], record.subarray(start, end)))
    offset = end
  }
  return pieces
}

function pieceOf(tag: number, content: Uint8Array): Piece {
  switch (tag) {
    case tags.hard:
      return { kind: 'hard', hard: hardFrom(JSON.parse(textOf(content)) as Partial<HardState>) }
    case tags.entry:
      return { kind: 'entry', bytes: content }
    case tags.base:
      return { kind: 'base', base: baseFrom(JSON.parse(textOf(content)) as Partial<LogPoint>) }
    default:
      throw new Error(`a part of a record has an unknown tag, ${tag}`)
  }
}

function hardFrom({ term, vote, epoch }: Partial<HardState>): HardState {
  if (isCount(term) && isCount(epoch) && (vote === null || typeof vote === 'string')) {
    return { term, vote, epoch }
  }
  throw new Error('a record of the hard state lacks a valid term, vote or epoch')
}

function baseFrom({ index, term }: Partial<LogPoint>): LogPoint {
  if (isCount(index) && isCount(term)) return { index, term }
  throw new Error('a record of the start of the log lacks a valid index or term')
}

const isCount = (value: unknown): value is number => Number.isSafeInteger(value) && Number(value) >= 0
const textOf = (bytes: Uint8Array): string => new TextDecoder().decode(bytes)
