// Four bits per value, two values per byte, one scale per block of 128, symmetric about 0: 0.531 bytes per value.
import { all } from '../../base/assembler.js'
import { rounded, scaledCodec } from './scaled-blocks.js'

/** Each 16-bit lane has a pair of values. The first of them is in the lower half of their byte. */
const packed = `(v128.or (v128.and %a ${all('i16x8', 0x0f)}) (v128.and (i16x8.shr_u %a (i32.const 4)) ${all('i16x8', 0xf0)}))`
const shifted = (bits: number) => `(i16x8.shl (v128.load8x8_u %codes) (i32.const ${bits}))`

/** The error of a value is at most half a step, or its block's largest magnitude / 14. */
export const int4 = scaledCodec({
  name: 'int4',
  block: 128,
  bits: 4,
  encode: rounded(7, `(v128.store64_lane 0 %codes (i8x16.narrow_i16x8_u ${packed} %a))`),
  // Each code moves to the upper half of its own byte, from where a shift extends its sign.
  levels: `(i8x16.shr_s (v128.bitselect ${shifted(4)} ${shifted(8)} ${all('i16x8', 0xff)}) (i32.const 4))`,
})
