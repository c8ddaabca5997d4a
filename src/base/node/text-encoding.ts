// Decodes text files as editors on any system write them.
import { isUtf8 } from 'node:buffer'
import { TextDecoder } from 'node:util'

/** The encoding that a byte order mark names; null if there is none. */
export function markedEncoding([a, b, c]: Uint8Array): 'UTF-8' | 'UTF-16LE' | 'UTF-16BE' | null {
  if (a === 0xef && b === 0xbb && c === 0xbf) return 'UTF-8'
  if (a === 0xff && b === 0xfe) return 'UTF-16LE'
  return a === 0xfe && b === 0xff ? 'UTF-16BE' : null
}

/** The text of a small file, such as one that people edit. */
export const decodeText = (bytes: Uint8Array): string =>
  decodeWith(markedEncoding(bytes) ?? (isUtf8(bytes) ? 'UTF-8' : 'windows-1252'), bytes)

/** Decodes as a stream: in a single call Node treats Windows-1252 as Latin-1, without quotes or the euro. */
export function decodeWith(encoding: string, bytes: Uint8Array): string {
  const decoder = new TextDecoder(encoding)
  return decoder.decode(bytes, { stream: true }) + decoder.decode()
}
