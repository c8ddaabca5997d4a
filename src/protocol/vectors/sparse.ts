// Sends one value in 32: the position of the largest and its sign, with one scale per block of 1024. That is 0.22 bits per value.
//
// For normal values this carries two thirds of the variance that the best code of its size could. The scale is the mean of
// the magnitudes, which makes the error of a block shorter than the block itself, so error feedback converges.
import { blockCodec, scaleAt, scaleBytes, smallestScale, viewOf } from './blocks.js'

const group = 32
const block = 1024
/** A code is the position in the group, below one bit for the sign. */
const bits = 6
const bytesFor = (values: number) => scaleBytes + Math.ceil((Math.ceil(values / group) * bits) / 8)

function encode(values: Float32Array, bytes: Uint8Array): void {
  const view = viewOf(bytes.fill(0))
  for (let start = 0, at = 0; start < values.length; start += block, at += bytesFor(block)) {
    const end = Math.min(values.length, start + block)
    let [total, bit] = [0, 8 * (at + scaleBytes)]
    for (let from = start; from < end; from += group, bit += bits) {
      const place = placeOfLargest(values, from, Math.min(end, from + group))
      const code = ((place - from) | (values[place] < 0 ? group : 0)) << (bit & 7)
      bytes[bit >> 3] |= code
      if (code > 255) bytes[(bit >> 3) + 1] = code >> 8
      total += Math.abs(values[place])
    }
    const scale = total / Math.ceil((end - start) / group)
    view.setFloat32(at, scale < smallestScale ? 0 : scale, true)
  }
}

function decode(bytes: Uint8Array, values: Float32Array, first: number): void {
  const view = viewOf(bytes)
  values.fill(0)
  for (let start = 0, at = 0; start < values.length; start += block, at += bytesFor(block)) {
    const [scale, end] = [scaleAt(view, at, first + start), Math.min(values.length, start + block)]
    for (let from = start, bit = 8 * (at + scaleBytes); from < end; from += group, bit += bits) {
      const code = (bytes[bit >> 3] | (bytes[(bit >> 3) + 1] << 8)) >> (bit & 7)
      const place = from + (code & (group - 1))
      if (place >= end) throw new Error(`position ${first + place} is beyond the last value`)
      values[place] = code & group ? -scale : scale
    }
  }
}

export const sparse = blockCodec({ name: 'sparse', block, bytesFor, encode, decode })

/** The first position in [from, to) with the largest magnitude. */
function placeOfLargest(values: Float32Array, from: number, to: number): number {
  let place = from
  for (let i = from, largest = 0; i < to; i++) {
    const magnitude = Math.abs(values[i])
    if (magnitude <= largest) continue
    largest = magnitude
    place = i
  }
  return place
}
