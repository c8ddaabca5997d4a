// Quantizes and dequantizes the weights of a base model. The same values give the same bytes on every machine.
import { narrowToHalf, widenHalf } from '../../../protocol/vectors/half.js'
import { bytesUnder } from '../../../protocol/vectors/vector.js'
import { BLOCK, type StoredTensor } from './base-layout.js'

type Bits = StoredTensor['bits']

/** The values, and in 8 or 4 bits then the scales of their blocks. */
export function quantize(values: Float32Array, bits: Bits): Uint8Array {
  if (bits === 32) return bytesUnder(values)
  if (bits === 16) return bytesUnder(narrowToHalf(values))
  const halves = narrowToHalf(scalesOf(values, bits))
  const scales = widenHalf(halves)
  const length = (values.length * bits) / 8
  const bytes = new Uint8Array(length + halves.byteLength)
  const maxLevel = 2 ** (bits - 1) - 1
  for (let block = 0; block < scales.length; block++) {
    const inverse = scales[block] === 0 ? 0 : 1 / scales[block]
    for (let i = block * BLOCK; i < (block + 1) * BLOCK; i++) {
      const level = Math.max(-maxLevel - 1, Math.min(maxLevel, Math.floor(values[i] * inverse + 0.5)))
      if (bits === 8) bytes[i] = level
      else bytes[i >> 1] |= (level & 15) << (4 * (i & 1))
    }
  }
  bytes.set(bytesUnder(halves), length)
  return bytes
}

/** The largest value of a block gets the lowest level, which has no positive counterpart. */
function scalesOf(values: Float32Array, bits: number): Float32Array {
  const scales = new Float32Array(values.length / BLOCK)
  for (let block = 0; block < scales.length; block++) {
    let largest = 0
    for (let i = block * BLOCK; i < (block + 1) * BLOCK; i++)
      if (Math.abs(values[i]) > Math.abs(largest)) largest = values[i]
    scales[block] = largest / -(2 ** (bits - 1))
  }
  return scales
}

/** @param bytes those of `count` values, aligned to 4 */
export function dequantize({ buffer, byteOffset }: Uint8Array, count: number, bits: Bits): Float32Array {
  if (bits === 32) return new Float32Array(buffer, byteOffset, count)
  if (bits === 16) return widenHalf(new Uint16Array(buffer, byteOffset, count))
  const levels = new Int8Array(buffer, byteOffset, (count * bits) / 8)
  const scales = widenHalf(new Uint16Array(buffer, byteOffset + levels.length, count / BLOCK))
  const values = new Float32Array(count)
  for (let i = 0; i < count; i++) {
    const level = bits === 8 ? levels[i] : (levels[i >> 1] << (i & 1 ? 24 : 28)) >> 28
    values[i] = level * scales[Math.floor(i / BLOCK)]
  }
  return values
}
