// Reads a JSON file that is one list with a document in each element. Only one element is in memory at a time.

import type { DataFile } from '../corpus/data-file.js'
import { dataError } from '../data-error.js'
import type { ByteStream } from './bytes.js'
import type { Rows } from './document.js'
import { checkLength, nameOf, textsOfRecord } from './json-record.js'
import { Nesting } from './nesting.js'
import type { Records } from './records.js'

/** A byte order mark counts as whitespace. */
const blank = new Set(Buffer.from(' \t\r\n\ufeff'))
const isBlank = (bytes: Uint8Array): boolean => bytes.every((byte) => blank.has(byte))

/**
 * The texts of all elements.
 *
 * @param bytes content of the file, decompressed
 * @throws UserError naming the element if one is neither a string nor an object with a text
 */
export async function* textsOfList(file: DataFile, bytes: ByteStream, records: Records): Rows {
  let number = 0
  for await (const json of elementsOf(file, bytes)) {
    number += 1
    yield* textsOfRecord({ file, of: 'element', number }, json, records)
  }
}

/**
 * The texts of consecutive records that span several lines.
 *
 * @throws UserError naming the first invalid record
 */
export async function* textsOfValues(file: DataFile, bytes: ByteStream, records: Records): Rows {
  let number = 0
  for await (const { json } of splitValues(file, bytes, 'record')) {
    number += 1
    yield* textsOfRecord({ file, of: 'record', number }, json, records)
  }
}

/** Divides a list at its top-level commas. Whether the elements are valid JSON is checked later. */
async function* elementsOf(file: DataFile, bytes: ByteStream): ByteStream {
  let isFirst = true
  for await (const { json, ends } of splitValues(file, bytes, 'element')) {
    const isEmpty = isFirst && ends && isBlank(json)
    isFirst = false
    if (!isEmpty) yield json
  }
}

interface Piece {
  readonly json: Uint8Array
  /** Whether it is the last element of its list. */
  readonly ends: boolean
}

/** The elements of the list that makes up a file, or all top-level values of a file. */
async function* splitValues(
  file: DataFile,
  bytes: ByteStream,
  of: 'element' | 'record',
): AsyncGenerator<Piece, void, undefined> {
  const nesting = new Nesting()
  let pieces: Uint8Array[] = []
  let pending = 0
  let values = 0
  let number = 1
  for await (const chunk of bytes) {
    let start = 0
    for (let at = 0; at < chunk.length; at++) {
      const event = nesting.follow(chunk[at])
      if (event === null || (event === 'parts' && of === 'record')) continue
      const end = of === 'record' && event === 'ends' ? at + 1 : at
      const json = Buffer.concat([...pieces, chunk.subarray(start, end)])
      if (event === 'begins') {
        values += 1
        if (!isBlank(json) || (of === 'element' && values > 1)) throw trailingContent({ file, of, number })
      } else {
        yield { json, ends: event === 'ends' }
        number += 1
      }
      pieces = []
      pending = 0
      start = of === 'record' ? (event === 'begins' ? at : end) : at + 1
    }
    pieces.push(chunk.subarray(start))
    pending += chunk.length - start
    checkLength({ file, of, number }, pending)
  }
  if (nesting.depth > 0) throw unfinished(file, of)
  if (!isBlank(Buffer.concat(pieces))) throw trailingContent({ file, of, number })
}

const unfinished = ({ name }: DataFile, of: 'element' | 'record'): Error =>
  dataError(
    `${name} ends in the middle of its ${of === 'element' ? 'list' : 'last record'}`,
    'download or write the file again: part of it is missing',
  )

const trailingContent = (place: { file: DataFile; of: 'element' | 'record'; number: number }): Error =>
  place.of === 'element'
    ? dataError(
        `${place.file.name} continues after the end of its list`,
        'put all documents into one list, or each on its own line as {"text": "..."}',
      )
    : dataError(
        `there is something that is not JSON before ${nameOf(place)}`,
        'put all documents into one list, or each on its own line as {"text": "..."}',
      )
