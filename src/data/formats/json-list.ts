// Reads a JSON file that is one list, or a series of records that span several lines. Only one of them is in memory at a time.

import type { DataFile } from '../corpus/data-file.js'
import { dataError } from '../data-error.js'
import type { ByteStream } from './bytes.js'
import type { Rows } from './document.js'
import { checkLength, nameOf, type RecordLocation, textsOfRecord } from './json-record.js'
import { Nesting } from './nesting.js'
import type { Records } from './records.js'

/** A byte order mark counts as whitespace. */
const blank = new Set(Buffer.from(' \t\r\n\ufeff'))
const isBlank = (bytes: Uint8Array): boolean => bytes.every((byte) => blank.has(byte))

/** An element of a list, or one of several top-level records. */
type Unit = 'element' | 'record'

/**
 * Divides a list at its top-level commas, or a file into its top-level values.
 *
 * @param bytes content of the file, decompressed
 * @throws UserError naming the first that is neither a string nor an object with a text
 */
export async function* textsOfJson(of: Unit, file: DataFile, bytes: ByteStream, records: Records): Rows {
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
        const isEmptyList = number === 1 && event === 'ends' && isBlank(json)
        if (!isEmptyList) yield* textsOfRecord({ file, of, number }, json, records)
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

const unfinished = ({ name }: DataFile, of: Unit): Error =>
  dataError(
    `${name} ends in the middle of its ${of === 'element' ? 'list' : 'last record'}`,
    'download or write the file again: part of it is missing',
  )

const trailingContent = (place: RecordLocation): Error =>
  dataError(
    place.of === 'element'
      ? `${place.file.name} continues after the end of its list`
      : `there is something that is not JSON before ${nameOf(place)}`,
    'put all documents into one list, or each on its own line as {"text": "..."}',
  )
