// Reads JSON Lines, the format of C4: each line is an object with one document.
import type { DataFile } from '../corpus/data-file.js'
import type { ByteStream } from './bytes.js'
import type { Rows } from './document.js'
import { checkLength, textsOfRecord } from './json-record.js'
import type { Records } from './records.js'

const newline = 0x0a

/**
 * The texts of all lines; blank lines are skipped.
 *
 * @param bytes content of the file, decompressed
 * @throws UserError naming the line if one is not an object with a text or a conversation
 */
export async function* textsOfLines(file: DataFile, bytes: ByteStream, records: Records): Rows {
  let pieces: Uint8Array[] = []
  let pending = 0
  let number = 1
  for await (const chunk of bytes) {
    let start = 0
    for (let end = chunk.indexOf(newline); end >= 0; end = chunk.indexOf(newline, start)) {
      const last = chunk.subarray(start, end)
      const line = pieces.length === 0 ? last : Buffer.concat([...pieces, last])
      yield* textsOfRecord({ file, of: 'line', number }, line, records)
      pieces = []
      pending = 0
      start = end + 1
      number += 1
    }
    pieces.push(chunk.subarray(start))
    pending += chunk.length - start
    checkLength({ file, of: 'line', number }, pending)
  }
  // The last line may lack its newline.
  if (pending > 0) yield* textsOfRecord({ file, of: 'line', number }, Buffer.concat(pieces), records)
}
