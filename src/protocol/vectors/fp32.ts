// Exact: every value in IEEE 754 single precision, copied from memory. All platforms with an engine for this
// program are little-endian.
import { type Codec, checkLength } from './blocks.js'
import { bytesUnder } from './vector.js'

const float32Bytes = Float32Array.BYTES_PER_ELEMENT

export const fp32: Codec = {
  name: 'fp32',
  block: 1,
  encodedBytes: (parameters) => parameters * float32Bytes,

  encode(values, into = new Uint8Array(values.byteLength)) {
    into.set(bytesUnder(values))
    return into
  },

  decode(bytes, parameters, into = new Float32Array(parameters)) {
    checkLength('fp32', bytes, parameters, parameters * float32Bytes)
    bytesUnder(into).set(bytes)
    return into
  },
}
