// WebAssembly SIMD kernels that rotate and round weights. They work on a strip: a copy of 16 columns of a matrix, which
// stays in the processor's cache. A graph of operators would take several times as long.
import { advance, assembled, repeat, set } from '../../../base/assembler.js'
import { MAX_LEVEL, TINY } from './operators.js'

export const COLUMNS = 16
/** Bytes in a row of the strip. */
export const ROW = COLUMNS * Float32Array.BYTES_PER_ELEMENT

/** The strip is at the start of the memory, up to `end`. All addresses and distances are in bytes. */
export interface StripKernels {
  /** Fills the strip from a matrix, and multiplies each row by its factor. */
  gather(end: number, from: number, rowStride: number, factors: number): void
  /** The same from a transposed matrix. It takes four rows at a time, so it may write up to three beyond the end. */
  gatherTransposed(end: number, from: number, columnStride: number, factors: number): void
  /** One stage of the fast Hadamard transform: replaces rows that are `span` apart by their sum and difference. */
  oneStage(end: number, span: number): void
  /** The stages for `span` and twice that, in one pass. */
  twoStages(end: number, span: number): void
  /**
   * Stores the scale of each column. If the number of rows is odd, a row of zeros has to follow.
   * @param pairs 1 if the sum of two neighbours has to be in range too, otherwise 0
   */
  measure(end: number, scales: number, pairs: number): void
  /** Divides by the scales, and stores the rows as int8. */
  round(end: number, scales: number, to: number, rowStride: number): void
}

const splat = (value: number): string => `(f32x4.splat (f32.const ${value}))`
/** A row consists of four SIMD vectors. */
const load = (address: string, vector: number): string => `(v128.load offset=${16 * vector} %${address})`
const store = (address: string, vector: number, value: string): string =>
  `(v128.store offset=${16 * vector} %${address} ${value})`
const eachRow = (body: string, step = 1): string =>
  `(loop $next ${body} ${advance('row', step * ROW)} (br_if $next (i32.lt_u %row %end)))`

const locals = (name: string, count: number, type: string): string =>
  repeat(count, (i) => `(local $${name}${i} ${type})`)

const timesFactor = (value: string, row: number): string =>
  `(f32x4.mul ${value} (v128.load32_splat offset=${4 * row} %factors))`

/** Interleaves the floats of vectors 0 and 2, and of 1 and 3. Doing that twice transposes the four. */
function interleaved(name: string, result: number): string {
  const floats = result % 2 === 0 ? [0, 4, 1, 5] : [2, 6, 3, 7]
  const bytes = floats.flatMap((float) => [0, 1, 2, 3].map((byte) => 4 * float + byte))
  const first = result >> 1
  return `(i8x16.shuffle ${bytes.join(' ')} %${name}${first} %${name}${first + 2})`
}

const transposeTile = (v: number): string => `
  ${repeat(4, (i) => `${set(`a${i}`, load('at', 0))} ${advance('at', '%columnStride')}`)}
  ${repeat(4, (i) => set(`b${i}`, interleaved('a', i)))}
  ${repeat(4, (row) => store('row', 4 * row + v, timesFactor(interleaved('b', row), row)))}`

/** A function that transforms each group of `rows` rows that are `span` apart. */
function hadamard(name: string, rows: 2 | 4): string {
  const spans = (count: number) => `(i32.mul %span (i32.const ${count}))`
  const butterfly = (of: string, i: number, bit: number) =>
    `(f32x4.${i & bit ? 'sub' : 'add'} %${of}${i & ~bit} %${of}${i | bit})`
  const transform = (v: number) => `
    ${repeat(rows, (i) => set(`a${i}`, load(`at${i}`, v)))}
    ${repeat(rows, (i) => set(`b${i}`, butterfly('a', i, 1)))}
    ${repeat(rows, (i) => store(`at${i}`, v, rows === 2 ? `%b${i}` : butterfly('b', i, 2)))}`
  return `(func (export "${name}") (param $end i32) (param $span i32)
    (local $row i32) ${locals('at', rows, 'i32')} ${locals('a', rows, 'v128')} ${locals('b', rows, 'v128')}
    ${eachRow(`(if (i32.eqz (i32.and %row ${spans(rows - 1)})) (then
      ${repeat(rows, (i) => set(`at${i}`, `(i32.add %row ${spans(i)})`))}
      ${repeat(4, transform)}))`)})`
}

const updateLargest = (v: number): string => `
  (local.set $a ${load('row', v)}) (local.set $b ${load('row', 4 + v)})
  (local.set $largest${v} (f32x4.pmax %largest${v} (f32x4.pmax
    (f32x4.pmax (f32x4.abs %a) (f32x4.abs %b))
    (f32x4.mul (f32x4.abs (f32x4.add %a %b)) (f32x4.splat %pairs)))))`

const storeScales = (v: number): string =>
  store('scales', v, `(f32x4.add (f32x4.div %largest${v} ${splat(MAX_LEVEL)}) ${splat(TINY)})`)

/** Adding this rounds a small float, and leaves the integer in its low bits. That is faster than converting it. */
const ROUNDER = splat(1.5 * 2 ** 23)

const levels = (v: number): string =>
  `(i32x4.sub (f32x4.add (f32x4.div ${load('row', v)} ${load('scales', v)}) ${ROUNDER}) ${ROUNDER})`

export const stripKernels = assembled<StripKernels>(`
  (func (export "gather") (param $end i32) (param $from i32) (param $rowStride i32) (param $factors i32)
    (local $row i32)
    ${eachRow(`
      ${repeat(4, (v) => store('row', v, timesFactor(load('from', v), 0)))}
      ${advance('from', '%rowStride')}
      ${advance('factors', 4)}`)})

  (func (export "gatherTransposed") (param $end i32) (param $from i32) (param $columnStride i32) (param $factors i32)
    (local $row i32) (local $at i32) ${locals('a', 4, 'v128')} ${locals('b', 4, 'v128')}
    ${eachRow(
      `
      ${set('at', '%from')}
      ${repeat(4, transposeTile)}
      ${advance('from', 16)}
      ${advance('factors', 16)}`,
      4,
    )})

  ${hadamard('oneStage', 2)}
  ${hadamard('twoStages', 4)}

  (func (export "measure") (param $end i32) (param $scales i32) (param $pairs f32)
    (local $row i32) (local $a v128) (local $b v128) ${locals('largest', 4, 'v128')}
    ${eachRow(repeat(4, updateLargest), 2)}
    ${repeat(4, storeScales)})

  (func (export "round") (param $end i32) (param $scales i32) (param $to i32) (param $rowStride i32)
    (local $row i32)
    ${eachRow(`
      (v128.store %to (i8x16.narrow_i16x8_s
        (i16x8.narrow_i32x4_s ${levels(0)} ${levels(1)})
        (i16x8.narrow_i32x4_s ${levels(2)} ${levels(3)})))
      ${advance('to', '%rowStride')}`)})`)
