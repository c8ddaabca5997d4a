// The interface of a codec, and the common part of codecs that encode values in blocks.
import type { CodecName } from '../../base/codec-names.js'
import { byteTile, deliver, inTiles, roomFor, staged } from './workspace.js'

/**
 * A payload consists of the bytes of its blocks, one after the other. It does not contain the number of
 * values or the codec: its size follows from the number of parameters and the run's settings, so that no one
 * ever allocates memory based on a payload's claims. Whole blocks can be decoded separately. A value decodes
 * to the same bits on every machine: it is either stored as it is, or computed as `fround(code * scale)`.
 */
export interface Codec {
  readonly name: CodecName
  /** Number of values per block. The last block of a payload may have fewer. */
  readonly block: number
  /** Size in bytes of the payload for this many parameters. */
  encodedBytes(parameters: number): number
  /** Except for fp32, the values must be finite. @param into receives the payload; a new array by default */
  encode(values: Float32Array, into?: Uint8Array): Uint8Array
  /**
   * Decodes a payload, which may start at any offset in its buffer.
   *
   * @param into receives the values; a new array by default
   * @throws Error if `bytes` is not a payload for this many parameters
   */
  decode(bytes: Uint8Array, parameters: number, into?: Float32Array): Float32Array
}

/** The part of a payload that holds the values in [from, to). It has to begin with a block. */
export const bytesFor = (codec: Codec, payload: Uint8Array, from: number, to: number): Uint8Array =>
  payload.subarray(codec.encodedBytes(from), codec.encodedBytes(to))

/** Encodes and decodes the blocks of one tile. Both may write on to the end of the last block. */
export interface BlockRule {
  readonly name: CodecName
  /** Number of values in a full block. */
  readonly block: number
  /** Size in bytes of a block with this many values. */
  bytesFor(values: number): number
  /** Zeros follow the values, to the end of their last block. */
  encode(values: Float32Array, bytes: Uint8Array): void
  /** @param first the index of the first value in the payload. @throws Error if a block is malformed */
  decode(bytes: Uint8Array, values: Float32Array, first: number): void
}

export function blockCodec(rule: BlockRule): Codec {
  const { name, block } = rule
  const blockBytes = rule.bytesFor(block)
  const codec: Codec = {
    name,
    block,
    encodedBytes(parameters) {
      const rest = parameters % block
      return ((parameters - rest) / block) * blockBytes + (rest === 0 ? 0 : rule.bytesFor(rest))
    },

    encode(values, into = new Uint8Array(codec.encodedBytes(values.length))) {
      inTiles(values.length, (from, to) => {
        const bytes = byteTile(1, codec.encodedBytes(to - from))
        rule.encode(staged(values.subarray(from, to), 0, block), bytes)
        into.set(bytes, codec.encodedBytes(from))
      })
      return into
    },

    decode(payload, parameters, into = new Float32Array(parameters)) {
      checkLength(name, payload, parameters, codec.encodedBytes(parameters))
      inTiles(parameters, (from, to) => {
        const [bytes, target] = [byteTile(1, codec.encodedBytes(to - from)), into.subarray(from, to)]
        const values = roomFor(target, 0)
        bytes.set(bytesFor(codec, payload, from, to))
        rule.decode(bytes, values, from)
        deliver(values, target)
      })
      return into
    },
  }
  return codec
}

/** @throws Error with the expected and the actual length */
export function checkLength(name: CodecName, bytes: Uint8Array, parameters: number, expected: number): void {
  if (bytes.byteLength === expected) return
  throw new Error(
    `an ${name} payload of ${parameters} values must have ${expected} bytes, but this one has ${bytes.byteLength}`,
  )
}

export const scaleBytes = Float32Array.BYTES_PER_ELEMENT
/** Smallest scale that is not 0. If the values of a block would need a smaller one, the scale is 0. */
export const smallestScale = 2 ** -126

export const viewOf = ({ buffer, byteOffset, byteLength }: Uint8Array): DataView =>
  new DataView(buffer, byteOffset, byteLength)

/** Reads the scale of a block. @throws Error unless it is 0 or a positive normal number */
export function scaleAt(view: DataView, at: number, start: number): number {
  const scale = view.getFloat32(at, true)
  if (scale === 0 || (scale >= smallestScale && scale < Number.POSITIVE_INFINITY)) return scale
  throw new Error(
    `the scale of the block starting at value ${start} is ${scale}, but must be 0 or a positive normal number`,
  )
}

/** Adding this to a double rounds it to an integer, ties to even, which is then in its lowest bits. */
export const roundingNumber = 1.5 * 2 ** 52
