// The bytes of a streamed dataset's block, as members send it and as it is cached: a line of JSON, then the tokens.

import * as z from 'zod'
import { bytesOfToken, tokensIn } from '../../base/tokens.js'
import { maxLengthOfRows, rowsOfBlock } from '../inner/streamed-rows.js'
import { type Block, maxCursorPlaces } from '../inner/token-stream.js'
import type { Packing } from '../swarmfile/genesis.js'
import { cursorSchema } from './stream.js'

export interface BlockFormat {
  readonly blockTokens: number
  readonly isWide: boolean
  /** Set if blocks hold rows of conversations, and so differ in length. */
  readonly packing?: Packing
}

const headerSchema = z.strictObject({ next: cursorSchema, hasRepeated: z.boolean() })

const tokenBytes = ({ blockTokens, isWide, packing }: BlockFormat): number =>
  (packing === undefined ? blockTokens : maxLengthOfRows(packing, blockTokens)) * bytesOfToken(isWide)

export const maxBlockBytes = (format: BlockFormat): number => tokenBytes(format) + 20 * maxCursorPlaces

export function encodeBlock({ tokens, next, hasRepeated }: Block): Uint8Array {
  const header = new TextEncoder().encode(`${JSON.stringify({ next, hasRepeated })}\n`)
  const bytes = new Uint8Array(header.length + tokens.byteLength)
  bytes.set(header)
  bytes.set(new Uint8Array(tokens.buffer, tokens.byteOffset, tokens.byteLength), header.length)
  return bytes
}

/** @throws Error if the bytes are not a whole block */
export function decodeBlock(bytes: Uint8Array, format: BlockFormat): Block {
  const start = bytes.indexOf(0x0a) + 1
  const { blockTokens, isWide, packing } = format
  if (packing === undefined && bytes.length - start !== tokenBytes(format))
    throw new Error('a block of the dataset has the wrong length')
  const header = headerSchema.parse(JSON.parse(new TextDecoder().decode(bytes.subarray(0, start))))
  const tokens = tokensIn(isWide, new Uint8Array(bytes.subarray(start)).buffer)
  if (packing !== undefined) rowsOfBlock(tokens, blockTokens / packing.context)
  return { ...header, tokens }
}
