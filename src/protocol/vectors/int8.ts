// One signed byte per value and one scale per block of 256, symmetric about 0: 1.016 bytes per value.
import { rounded, scaledCodec } from './scaled-blocks.js'

/** The error of a value is at most half a step, or its block's largest magnitude / 254. */
export const int8 = scaledCodec({
  name: 'int8',
  block: 256,
  bits: 8,
  encode: rounded(127, '(v128.store %codes %a)'),
  levels: '(v128.load %codes)',
})
