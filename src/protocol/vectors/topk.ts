// Sends only the largest values, a fixed share of every block of 4096. The payload's size is known in advance, and
// blocks can be decoded separately. Values that are not sent stay in the residual for later.
import { advance, all, func, loop, repeat, set } from '../../base/assembler.js'
import {
  blockCodec,
  type Codec,
  roundingNumber,
  scaleAt,
  scaleBytes,
  smallestScale,
  viewOf,
} from './blocks.js'
import { byteTile, kernels } from './workspace.js'

const block = 4096
/** The largest code, which has a sign and three bits. */
const most = 7

/** Layout in bits of a block after its scale: the positions in ascending order, and a four-bit code for each. */
interface Plan {
  readonly kept: number
  /**
   * Positions use Elias-Fano coding: the lower bits of each are stored directly, and the upper bits in a
   * field where the j-th kept value sets bit (upper + j). This takes at most half a bit per value more than
   * the optimum, and has a fixed size.
   */
  readonly lower: number
  readonly fieldBits: number
  readonly bytes: number
}

/** @param density share of the values to send, in (0, 1] */
export function topk(density: number): Codec {
  const plan = (values: number): Plan => {
    const kept = Math.min(values, Math.max(1, Math.round(values * density)))
    const lower = Math.floor(Math.log2(values / kept))
    const fieldBits = kept + ((values - 1) >> lower)
    return { kept, lower, fieldBits, bytes: scaleBytes + Math.ceil((fieldBits + kept * (lower + 4)) / 8) }
  }
  const whole = plan(block)
  const planFor = (values: number): Plan => (values === block ? whole : plan(values))

  function encodeBlock(values: Float32Array, bytes: Uint8Array): void {
    const { kept, lower, fieldBits } = planFor(values.length)
    const step = Math.fround(choose(values, kept) / most)
    const scale = step < smallestScale ? 0 : step
    viewOf(bytes).setFloat32(0, scale, true)
    const field = scaleBytes * 8
    const lowerMask = (1 << lower) - 1
    const width = lower + 4
    // Bits after the field that do not fill a byte yet, and their number.
    let to = (field + fieldBits) >>> 3
    let pending = 0
    let count = (field + fieldBits) & 7
    for (let j = 0; j < kept; j++) {
      const place = places[j]
      const bit = field + (place >> lower) + j
      bytes[bit >>> 3] |= 1 << (bit & 7)
      const code = scale === 0 ? 0 : (values[place] / scale + roundingNumber - roundingNumber) | 0
      pending |= (((code & 15) << lower) | (place & lowerMask)) << count
      for (count += width; count >= 8; count -= 8) {
        bytes[to++] |= pending
        pending >>>= 8
      }
    }
    if (count > 0) bytes[to] |= pending
  }

  function decodeBlock(values: Float32Array, bytes: Uint8Array, start: number): void {
    const count = values.length
    const { kept, lower, fieldBits } = planFor(count)
    const scale = scaleAt(viewOf(bytes), 0, start)
    const field = scaleBytes * 8
    let rest = field + fieldBits
    let before = -1
    let found = 0
    for (let bit = 0; bit < fieldBits; bit++) {
      if (readBits(bytes, field + bit, 1) === 0) continue
      if (found === kept) throw new Error(`the block starting at value ${start} has more than ${kept} values`)
      const place = ((bit - found) << lower) | readBits(bytes, rest, lower)
      if (place <= before)
        throw new Error(
          `position ${place} in the block starting at value ${start} comes after position ${before}`,
        )
      if (place >= count)
        throw new Error(
          `position ${place} in the block starting at value ${start} is beyond its ${count} values`,
        )
      values[place] = ((readBits(bytes, rest + lower, 4) << 28) >> 28) * scale
      before = place
      found++
      rest += lower + 4
    }
    if (found !== kept)
      throw new Error(`the block starting at value ${start} has ${found} values instead of ${kept}`)
  }

  const eachBlock = (work: typeof decodeBlock, values: Float32Array, bytes: Uint8Array, first = 0) => {
    for (let i = 0; i * block < values.length; i++)
      work(values.subarray(i * block, (i + 1) * block), bytes.subarray(i * whole.bytes), first + i * block)
  }
  return blockCodec({
    name: 'topk',
    block,
    bytesFor: (values) => planFor(values).bytes,
    encode: (values, bytes) => eachBlock(encodeBlock, values, bytes.fill(0)),
    decode: (bytes, values, first) => eachBlock(decodeBlock, values.fill(0), bytes, first),
  })
}

/**
 * Sampling interval for a first guess of the threshold. It is odd, so that it does not coincide with periodic
 * patterns in tensors.
 */
const stride = 17
/**
 * The guess aims to let through this many standard deviations more values than are kept. Then only one block
 * in thousands lets through too few.
 */
const caution = 3.5
/** Groups of bits in a magnitude, highest first, used as digits to find the value of a given rank. */
const digits = [
  { shift: 20, mask: 0x7ff },
  { shift: 10, mask: 0x3ff },
  { shift: 0, mask: 0x3ff },
] as const
const histogram = new Uint16Array(1 << 11)
/** Magnitudes in the current block as integers, which sort the same way: a sample, and those above the guess. */
const sample = new Int32Array(Math.ceil(block / stride))
const magnitudes = new Int32Array(block)
/** Positions of those magnitudes in the block. */
const candidates = new Uint16Array(block)
/** Magnitudes that match the threshold in all digits found so far. */
const undecided = new Int32Array(block)
/** Positions of the kept values, and one more, as the search writes one position past them. */
const places = new Uint16Array(block + 1)
const asBits = new Int32Array(1)
const asFloat = new Float32Array(asBits.buffer)

/**
 * Finds the positions of the `kept` largest magnitudes, in ascending order. Among equal ones, the first are
 * kept. A sample gives a rough threshold, so that one pass over the values leaves few candidates, and the
 * exact threshold is then found digit by digit. A misleading sample costs a second pass but does not change
 * the result.
 *
 * @returns the largest magnitude
 */
function choose(values: Float32Array, kept: number): number {
  const bits = new Int32Array(values.buffer, values.byteOffset, values.length)
  let count = above(guess(bits, kept), bits)
  if (count < kept) count = above(0, bits)
  const { least, larger } = ranked(magnitudes, count, kept)
  // Up to the last of the equal values to keep, everything that reaches the threshold counts. After it, only
  // larger values do.
  let border = 0
  for (let equal = kept - larger; equal > 0; border++) if (magnitudes[border] === least) equal--
  const found = reaching(least, 0, border, 0)
  reaching(least + 1, border, count, found)
  let peak = 0
  for (let i = 0; i < count; i++) if (magnitudes[i] > peak) peak = magnitudes[i]
  asBits[0] = peak
  return asFloat[0]
}

/**
 * Appends the positions of the candidates [from, to) that reach `least` to the first `count`. @returns the
 * new number of positions
 */
function reaching(least: number, from: number, to: number, count: number): number {
  let next = count
  for (let i = from; i < to; i++) {
    places[next] = candidates[i]
    next += reaches(magnitudes[i], least)
  }
  return next
}

/** 1 if the magnitude reaches `least`, otherwise 0. A branch here would be mispredicted too often. */
const reaches = (magnitude: number, least: number): number => 1 - ((magnitude - least) >>> 31)

/** A threshold that is likely to be reached by more than `kept` magnitudes, but not many more. */
function guess(bits: Int32Array, kept: number): number {
  let count = 0
  for (let i = 0; i < bits.length; i += stride) sample[count++] = bits[i] & 0x7fffffff
  const mean = (kept / bits.length) * count
  const rank = Math.ceil(mean + caution * Math.sqrt(mean) + 1)
  return rank >= count ? 0 : upperDigit(sample, count, rank)
}

/** The rank-th largest magnitude, with everything after its first digit set to 0. */
function upperDigit(of: Int32Array, count: number, rank: number): number {
  return digitOf(of, count, rank, digits[0]).digit << digits[0].shift
}

/** Whether each of 32 magnitudes reaches `%least`, as bits. */
const reached = `(i32.const 0) ${repeat(8, (i) => {
  const isBelow = `(i32x4.lt_s (v128.and (v128.load offset=${16 * i} (i32.add %bits %i)) ${all('i32x4', 2 ** 31 - 1)}) (i32x4.splat %least))`
  return `(i32.or (i32.shl (i32x4.bitmask (v128.not ${isBelow})) (i32.const ${4 * i})))`
})}`
const selecting = kernels<{ above(bits: number, bytes: number, least: number, to: number): number }>(
  func(
    'above',
    { i32: 'bits bytes least to' },
    { i32: 'i mask' },
    `${loop(
      'i',
      '%bytes',
      128,
      `${set('mask', reached)} (block (loop (br_if 1 (i32.eqz %mask))
        (i32.store16 %to (i32.add (i32.shr_u %i (i32.const 2)) (i32.ctz %mask))) ${advance('to', 2)}
        ${set('mask', '(i32.and %mask (i32.sub %mask (i32.const 1)))')} (br 0)))`,
    )} %to`,
    'i32',
  ),
)

/** Selects the magnitudes that reach `least`, and their positions. @returns their number */
function above(least: number, bits: Int32Array): number {
  const { buffer, byteOffset } = byteTile(2, 0)
  const end = selecting().above(bits.byteOffset, bits.byteLength, least, byteOffset)
  candidates.set(new Uint16Array(buffer, byteOffset, (end - byteOffset) / 2))
  let count = (end - byteOffset) / 2
  // The kernel may have selected some of the zeros that follow the last block.
  while (count > 0 && candidates[count - 1] >= bits.length) count--
  for (let i = 0; i < count; i++) magnitudes[i] = bits[candidates[i]] & 0x7fffffff
  return count
}

/** The rank-th largest magnitude, and how many are larger. */
function ranked(of: Int32Array, count: number, rank: number): { least: number; larger: number } {
  let least = 0
  let left = rank
  let from = of
  let size = count
  for (const place of digits) {
    const { digit, larger } = digitOf(from, size, left, place)
    least |= digit << place.shift
    left -= larger
    let same = 0
    for (let i = 0; i < size; i++) {
      const magnitude = from[i]
      undecided[same] = magnitude
      same += 1 - reaches(((magnitude >>> place.shift) & place.mask) ^ digit, 1)
    }
    from = undecided
    size = same
    // If only one is left, it must be the right one.
    if (size === 1) return { least: from[0], larger: rank - left }
  }
  return { least, larger: rank - left }
}

/** The current digit of the rank-th largest magnitude, and how many magnitudes have a larger one. */
function digitOf(
  of: Int32Array,
  count: number,
  rank: number,
  { shift, mask }: (typeof digits)[number],
): { digit: number; larger: number } {
  histogram.fill(0, 0, mask + 1)
  let digit = 0
  for (let i = 0; i < count; i++) {
    const own = (of[i] >>> shift) & mask
    histogram[own]++
    if (own > digit) digit = own
  }
  let larger = 0
  for (; larger + histogram[digit] < rank; digit--) larger += histogram[digit]
  return { digit, larger }
}

function readBits(bytes: Uint8Array, bit: number, count: number): number {
  const at = bit >>> 3
  const shift = bit & 7
  let word = bytes[at]
  if (shift + count > 8) word |= bytes[at + 1] << 8
  if (shift + count > 16) word |= bytes[at + 2] << 16
  return (word >>> shift) & ((1 << count) - 1)
}
