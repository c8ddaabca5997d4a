// Recognises files that are not text by their first bytes, and says how to get text out of them.

import { markedEncoding } from '../../base/node/text-encoding.js'

export interface Refusal {
  /** What it is, for example "a PDF". */
  readonly what: string
  readonly remedy: string
}

const asText = 'open it in its own program, save it as plain text, and use that file'
const asCsv = 'save the sheet as CSV, and use that file'
const unpacked = 'unpack it into a folder, and use that folder'
const noText = 'leave it out, and choose a text file'

/** Whether there is text in such a file, which its remedy gets out. */
export const holdsText = ({ what, remedy }: Refusal): boolean => remedy !== noText && what !== 'an image'

/** The bytes that identify a format, as Latin-1 characters, and their position. */
type Magic = readonly [bytes: string, what: string, remedy: string, at?: number]

const magics: readonly Magic[] = [
  ['%PDF-', 'a PDF', asText],
  ['{\\rtf', 'a Rich Text Format document', asText],
  ['\xd0\xcf\x11\xe0', 'a document from an old version of Microsoft Office', asText],
  ['\xfd7zXZ', 'an xz-compressed file', 'unpack it, or compress it with gzip or zstd instead'],
  ['BZh', 'a bzip2-compressed file', 'unpack it, or compress it with gzip or zstd instead'],
  ['7z\xbc\xaf', 'a 7-Zip archive', unpacked],
  ['Rar!', 'a RAR archive', unpacked],
  ['ustar', 'a tar archive', unpacked, 257],
  ['\x89PNG', 'an image', noText],
  ['\xff\xd8\xff', 'an image', noText],
  ['GIF8', 'an image', noText],
  ['II*\0', 'an image', noText],
  ['MM\0*', 'an image', noText],
  ['WEBP', 'an image', noText, 8],
  ['WAVE', 'an audio file', noText, 8],
  ['ID3', 'an audio file', noText],
  ['OggS', 'an audio file', noText],
  ['fLaC', 'an audio file', noText],
  ['ftyp', 'a video or audio file', noText, 4],
  ['SQLite format 3', 'an SQLite database', 'export its table as CSV, and use that file'],
]

/** Formats based on ZIP, identified by what the archive contains. */
const packages: readonly Omit<Magic, 3>[] = [
  ['word/', 'a Microsoft Word document', asText],
  ['xl/', 'a Microsoft Excel workbook', asCsv],
  ['ppt/', 'a presentation', asText],
  ['application/epub+zip', 'an e-book (EPUB)', asText],
  ['opendocument.text', 'a LibreOffice document', asText],
  ['opendocument.spreadsheet', 'a LibreOffice spreadsheet', asCsv],
]

/** @param head the first bytes of the file, decompressed */
export function refusalOf(head: Uint8Array): Refusal | null {
  const text = Buffer.from(head).toString('latin1')
  const named = magics.find(([bytes, , , at = 0]) => text.startsWith(bytes, at))
  if (named !== undefined) return { what: named[1], remedy: named[2] }
  if (!text.startsWith('PK\x03\x04')) return isBinary(head) ? { what: unknownBinary, remedy: noText } : null
  const [, what, remedy] = packages.find(([bytes]) => text.includes(bytes)) ?? ['', 'a ZIP archive', unpacked]
  return { what, remedy }
}

/**
 * Whether a file looks binary, judging by its zeros and control characters. UTF-16 does not count, and neither does a
 * text with a single stray zero, whose position is reported later.
 */
function isBinary(head: Uint8Array): boolean {
  const some = head.subarray(0, 8_000)
  const odd = some.reduce((count, byte) => count + Number(byte < 0x09 || (byte > 0x0d && byte < 0x1b)), 0)
  return some.includes(0) && odd > 1 && 50 * odd > some.length && markedEncoding(head) === null
}

/** What a binary file is called if its format is not known. */
export const unknownBinary = 'a binary file'
