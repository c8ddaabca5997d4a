// Two bits per value, four values per byte, one scale per block of 128: 0.281 bytes per value.
//
// A single payload is a coarse approximation, and error feedback sends the rest later. That converges because the scale
// is the least-squares fit to the codes, which makes the error of a block shorter than the block itself.
//
// The lower bit of a code is the sign, and the upper one says whether the value exceeds the block's root mean square. So
// the codes stand for the levels 1, -1, 3 and -3. Sums are in double precision, in which they cannot overflow.
import { advance, all, doubles, repeat, set, sumOfDoubles } from '../../base/assembler.js'
import { combined, narrowed, quarter, scaledCodec, setScale } from './scaled-blocks.js'

const zeros = all('i32x4', 0)
const pairs = ['a', 'b', 'c', 'd']
const pair = (index: number) => `%${pairs[index]}`

/** Adds the magnitudes of half a group to `$sum`, and their squares to `$squares`. */
const measureHalf = (half: number) => `
  ${repeat(4, (i) => set(pairs[i], `(f64x2.abs ${doubles('%values', 32 * half + 8 * i)})`))}
  ${set('sum', `(f64x2.add %sum ${combined('f64x2.add', pair)})`)}
  ${set('squares', `(f64x2.add %squares ${combined('f64x2.add', (i) => `(f64x2.mul ${pair(i)} ${pair(i)})`)})`)}`

/** A float exceeds the root mean square just if it exceeds the largest float that does not. */
const threshold = `(i32x4.splat (i32.sub (i32.reinterpret_f32 (f32.demote_f64 %root))
  (f64.gt (f64.promote_f32 (f32.demote_f64 %root)) %root)))`
const magnitude = (i: number) => `(f32x4.abs ${quarter(i)})`
const isLarge = (i: number) => `(f32x4.lt %factor ${magnitude(i)})`

function sumOfLarge(i: number): string {
  const large = `(local.tee $c (v128.and ${magnitude(i)} ${isLarge(i)}))`
  const upper = '(i8x16.shuffle 8 9 10 11 12 13 14 15 8 9 10 11 12 13 14 15 %c %c)'
  return `(f64x2.add (f64x2.promote_low_f32x4 ${large}) (f64x2.promote_low_f32x4 ${upper}))`
}

/** Writes the codes of a group. A large value has the level 3, so it counts two more times, and eight more if squared. */
const encodeGroup = `
  ${set(
    'a',
    narrowed((i) => `(f32x4.lt ${quarter(i)} ${zeros})`),
  )} ${set('b', narrowed(isLarge))}
  ${repeat(2, (half) => {
    const interleaved = repeat(8, (i) => `${8 * half + i} ${16 + 8 * half + i}`)
    return `(i32.store16 offset=${2 * half} %codes (i8x16.bitmask (i8x16.shuffle ${interleaved} %a %b)))`
  })}
  ${set('d', combined('f64x2.add', sumOfLarge))} ${set('sum', '(f64x2.add %sum (f64x2.add %d %d))')}
  ${advance('count', '(i32.shl (i32.popcnt (i8x16.bitmask %b)) (i32.const 3))')}`

/** The four codes of a byte move to the bytes of one lane: two of them to its upper half, and then one to each upper byte. */
const spread = (lanes: string, bits: number, mask: number) =>
  `(v128.and (v128.or (local.tee $a ${lanes}) (i32x4.shl %a (i32.const ${bits}))) ${all('i32x4', mask)})`
const codeBytes = '(i32x4.extend_low_i16x8_u (v128.load8x8_u %codes))'

export const int2 = scaledCodec({
  name: 'int2',
  block: 128,
  bits: 2,
  encode: (eachGroup) => `
    ${set('sum', zeros)} ${set('squares', zeros)} ${eachGroup(repeat(2, measureHalf))}
    ${set('root', `(f64.sqrt (f64.div ${sumOfDoubles('%squares')} (f64.convert_i32_u %count)))`)}
    ${set('factor', threshold)} ${eachGroup(encodeGroup)}
    ${setScale(`(f32.demote_f64 (f64.div ${sumOfDoubles('%sum')} (f64.convert_i32_u %count)))`)}`,
  levels: `(i8x16.swizzle (v128.const i8x16 ${'1 -1 3 -3 '.repeat(4)}) ${spread(spread(codeBytes, 12, 0x000f000f), 6, 0x03030303)})`,
})
