// Kernels over flat buffers, in WebAssembly SIMD. They need one pass over
// memory where a graph of operators needs fifteen. Sums have a fixed order
// and multiply-adds are not fused, so every machine gets the same bits.
import { assembled, func, loop, set, squares } from '../../../base/assembler.js'

/** Pointers are byte offsets into the memory. Counts are in floats, and multiples of LANES. */
export interface FlatKernels {
  /** The sum of squares, in float64. */
  squares(x: number, count: number): number
  /** Replaces x with x + weight (y - x). */
  lerp(x: number, y: number, count: number, weight: number): void
  /** Replaces x with ofX x + ofY y. */
  mix(x: number, y: number, count: number, ofX: number, ofY: number): void
  /** One AdamW update in place, with the same result as adamw in src/training/model/adamw.ts. */
  adamw(
    theta: number,
    m: number,
    v: number,
    gradient: number,
    count: number,
    clip: number,
    beta1: number,
    beta2: number,
    scale2: number,
    epsilon: number,
    rate: number,
    shrink: number,
  ): void
}

const at = (buffer: string) => `(i32.add %${buffer} %i)`
const load = (buffer: string) => `(v128.load ${at(buffer)})`
const all = (scalar: string) => `(f32x4.splat %${scalar})`
const times = (vector: string, scalar: string) => `(f32x4.mul ${vector} ${all(scalar)})`
const complement = (scalar: string) => `(f32x4.splat (f32.sub (f32.const 1) %${scalar}))`

/** A loop over whole SIMD vectors, in which $i is a byte offset. */
const kernel = (name: string, buffers: string, scalars: string, body: string) =>
  func(
    name,
    { i32: `${buffers} count`, f32: scalars },
    { i32: 'i', v128: 'g nextM nextV' },
    loop('i', '(i32.shl %count (i32.const 2))', 16, body),
  )

const adamw = `
  ${set('g', times(load('gradient'), 'clip'))}
  ${set('nextM', `(f32x4.add ${times(load('m'), 'beta1')} (f32x4.mul %g ${complement('beta1')}))`)}
  ${set('nextV', `(f32x4.add ${times(load('v'), 'beta2')} (f32x4.mul (f32x4.mul %g %g) ${complement('beta2')}))`)}
  (v128.store ${at('m')} %nextM)
  (v128.store ${at('v')} %nextV)
  (v128.store ${at('theta')} (f32x4.sub ${times(load('theta'), 'shrink')}
    ${times(`(f32x4.div %nextM (f32x4.add (f32x4.sqrt ${times('%nextV', 'scale2')}) ${all('epsilon')}))`, 'rate')}))`
const toX = (a: string, b: string) => `(v128.store ${at('x')} (f32x4.add ${a} ${b}))`

/** Returns the kernels for the buffers in a memory. */
export const flatKernels = assembled<FlatKernels>(`
  ${squares}
  ${kernel('lerp', 'x y', 'weight', toX(load('x'), times(`(f32x4.sub ${load('y')} ${load('x')})`, 'weight')))}
  ${kernel('mix', 'x y', 'ofX ofY', toX(times(load('x'), 'ofX'), times(load('y'), 'ofY')))}
  ${kernel('adamw', 'theta m v gradient', 'clip beta1 beta2 scale2 epsilon rate shrink', adamw)}`)
