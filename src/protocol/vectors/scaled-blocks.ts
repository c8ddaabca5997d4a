// The kernels of codecs whose blocks consist of a scale and a small integer for each value, its level.
//
// They take a block in groups of 16 values. `%values` is the address of the current group, and `%codes` that of its codes.
import { advance, all, doubles, func, loop, repeat, set } from '../../base/assembler.js'
import type { CodecName } from '../../base/codec-names.js'
import {
  blockCodec,
  type Codec,
  roundingNumber,
  scaleAt,
  scaleBytes,
  smallestScale,
  viewOf,
} from './blocks.js'
import { kernels } from './workspace.js'

const group = 16

export interface ScaledFormat {
  readonly name: CodecName
  readonly block: number
  /** For each value. */
  readonly bits: number
  /** Writes the codes of a block that has `%count` values, and sets `$scale`. @param eachGroup one pass over the block */
  encode(eachGroup: (body: string) => string): string
  /** The levels of a group, as an i8x16. */
  readonly levels: string
}

type Kernel = (block: number, bytes: number, values: number) => void

export function scaledCodec({ name, block, bits, encode, levels }: ScaledFormat): Codec {
  const bytesFor = (values: number) => scaleBytes + Math.ceil((values * bits) / 8)
  const eachGroup = (body: string) => `
    ${set('values', '%block')} ${set('codes', `(i32.add %bytes (i32.const ${scaleBytes}))`)}
    ${loop('values', `(i32.add %block (i32.const ${4 * block}))`, 4 * group, body + advance('codes', 2 * bits))}`
  const eachBlock = (kernel: string, body: string) =>
    func(
      kernel,
      { i32: 'block bytes length' },
      { i32: 'values codes end count', f32: 'scale', f64: 'root', v128: 'a b c d factor sum squares' },
      `${set('end', '(i32.add %block (i32.shl %length (i32.const 2)))')}
      ${loop('block', '%end', 4 * block, body + advance('bytes', bytesFor(block)))}`,
    )
  const widened = (i: number) =>
    `(i32x4.extend_${half(i & 1)}_i16x8_s (i16x8.extend_${half(i >> 1)}_i8x16_s %a))`
  const store = (i: number) =>
    `(v128.store offset=${16 * i} %values (f32x4.mul (f32x4.convert_i32x4_s ${widened(i)}) %factor))`
  const compiled = kernels<Record<'encode' | 'decode', Kernel>>(`
    ${eachBlock(
      'encode',
      `${set('count', `(select (i32.const ${block}) %length (i32.gt_u %length (i32.const ${block})))`)}
      ${advance('length', -block)} ${encode(eachGroup)} (f32.store %bytes %scale)`,
    )}
    ${eachBlock('decode', set('factor', '(v128.load32_splat %bytes)') + eachGroup(set('a', levels) + repeat(4, store)))}`)
  return blockCodec({
    name,
    block,
    bytesFor,
    encode: (values, bytes) => compiled().encode(values.byteOffset, bytes.byteOffset, values.length),
    decode(bytes, values, first) {
      const [view, blockBytes] = [viewOf(bytes), bytesFor(block)]
      for (let i = 0; i * block < values.length; i++) scaleAt(view, i * blockBytes, first + i * block)
      compiled().decode(values.byteOffset, bytes.byteOffset, values.length)
    },
  })
}

const half = (index: number) => (index === 0 ? 'low' : 'high')

/** Four of the group's values. */
export const quarter = (index: number): string => `(v128.load offset=${16 * index} %values)`

/** Combines the group's quarters in pairs, so that the operations do not wait for each other. */
export const combined = (operation: string, of: (index: number) => string): string =>
  `(${operation} (${operation} ${of(0)} ${of(1)}) (${operation} ${of(2)} ${of(3)}))`

/** Narrows four i32x4 to one i8x16. */
export const narrowed = (of: (index: number) => string): string =>
  `(i8x16.narrow_i16x8_s ${repeat(2, (i) => `(i16x8.narrow_i32x4_s ${of(2 * i)} ${of(2 * i + 1)})`)})`

export const setScale = (value: string): string =>
  `${set('scale', value)} ${set('scale', `(select (f32.const 0) %scale (f32.lt %scale (f32.const ${smallestScale})))`)}`

/**
 * Rounds a block to the levels from `-most` to `most`, the largest of which reaches its peak.
 *
 * @param store writes the codes of a group, whose levels are the i8x16 `%a`
 */
export const rounded =
  (most: number, store: string): ScaledFormat['encode'] =>
  (eachGroup) => {
    const pair = (offset: number) =>
      `(f64x2.add (f64x2.mul ${doubles('%values', offset)} %factor) ${all('f64x2', roundingNumber)})`
    const level = (i: number) =>
      `(i8x16.shuffle 0 1 2 3 8 9 10 11 16 17 18 19 24 25 26 27 ${pair(16 * i)} ${pair(16 * i + 8)})`
    const perUnit = '(f64.div (f64.const 1) (f64.promote_f32 %scale))'
    return `
      ${set('b', all('i32x4', 0))}
      ${eachGroup(set('b', `(f32x4.pmax %b ${combined('f32x4.pmax', (i) => `(f32x4.abs ${quarter(i)})`)})`))}
      ${setScale(`(f32.div ${combined('f32.max', (i) => `(f32x4.extract_lane ${i} %b)`)} (f32.const ${most}))`)}
      ${set('factor', `(f64x2.splat (select (f64.const 0) ${perUnit} (f32.eq %scale (f32.const 0))))`)}
      ${eachGroup(set('a', narrowed(level)) + store)}`
  }
