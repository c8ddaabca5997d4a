// bfloat16: the upper half of single precision, with the same range but only 8 bits of precision. Rounds to
// nearest, ties to even.
import { advance, all, func, loop, repeat, set } from '../../base/assembler.js'
import { blockCodec } from './blocks.js'
import { kernels } from './workspace.js'

/** Anything above the largest finite value would round to infinity. */
const largest = 0x7f7f0000

/** Leaves the result in the upper half of each lane. */
const rounded = (offset: number) => `(v128.or
  (v128.and (local.tee $bits (v128.load offset=${offset} %values)) ${all('i32x4', 2 ** 31)})
  (i32x4.add
    (i32x4.min_s (v128.and %bits ${all('i32x4', 2 ** 31 - 1)}) ${all('i32x4', largest)})
    (i32x4.add (v128.and (i32x4.shr_u %bits (i32.const 16)) ${all('i32x4', 1)}) ${all('i32x4', 0x7fff)})))`
const halves = (offset: number) => `(i32x4.shr_u ${rounded(offset)} (i32.const 16))`
const widened = (i: number) =>
  `(v128.store offset=${16 * i} %values (i32x4.shl (v128.load16x4_u offset=${8 * i} %bytes) (i32.const 16)))`

const inEights = (name: string, body: string) =>
  func(
    name,
    { i32: 'values bytes length' },
    { i32: 'end', v128: 'bits' },
    set('end', '(i32.add %values (i32.shl %length (i32.const 2)))') +
      loop('values', '%end', 32, body + advance('bytes', 16)),
  )

const compiled = kernels<
  Record<'encode' | 'decode', (values: number, bytes: number, length: number) => void>
>(
  inEights('encode', `(v128.store %bytes (i16x8.narrow_i32x4_u ${halves(0)} ${halves(16)}))`) +
    inEights('decode', repeat(2, widened)),
)

export const bf16 = blockCodec({
  name: 'bf16',
  block: 1,
  bytesFor: (values) => 2 * values,
  encode: (values, bytes) => compiled().encode(values.byteOffset, bytes.byteOffset, values.length),
  decode: (bytes, values) => compiled().decode(values.byteOffset, bytes.byteOffset, values.length),
})
