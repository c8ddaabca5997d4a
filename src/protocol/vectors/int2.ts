// Two bits per value, four values per byte, one scale per block of 128: 0.281 bytes per value.
//
// A single payload is a coarse approximation, and error feedback sends the rest later. That converges because the scale
// is the least-squares fit to the codes, which makes the error of a block shorter than the block itself.
import { blockCodec, scaleAt, scaleFor } from './blocks.js'

const scaleBytes = Float32Array.BYTES_PER_ELEMENT

/** The lower bit of a code is the sign, and the upper one says whether the value exceeds the block's root mean square. */
const levels = [1, -1, 3, -3]

export const int2 = blockCodec({
  name: 'int2',
  block: 128,
  bytesFor: (values) => scaleBytes + Math.ceil(values / 4),

  encode(values, start, end, bytes, view, at) {
    let squares = 0
    for (let i = start; i < end; i++) squares += values[i] * values[i]
    const threshold = Math.sqrt(squares / (end - start))
    let [products, levelSquares] = [0, 0]
    for (let i = 0; i < end - start; i++) {
      const value = values[start + i]
      const code = Number(value < 0) | (Number(Math.abs(value) > threshold) << 1)
      products += value * levels[code]
      levelSquares += levels[code] * levels[code]
      bytes[at + scaleBytes + (i >> 2)] |= code << (2 * (i & 3))
    }
    view.setFloat32(at, scaleFor(products, levelSquares), true)
  },

  decode(bytes, view, at, values, start, end) {
    const scale = scaleAt(view, at, start)
    for (let i = 0; i < end - start; i++)
      values[start + i] = scale * levels[(bytes[at + scaleBytes + (i >> 2)] >> (2 * (i & 3))) & 3]
  },
})
