// Helps to write kernels as WebAssembly text, and compiles them. In that text, `%name` stands for `(local.get $name)`.
import compile from 'watr/compile'

/** The number of floats in a SIMD vector. */
export const LANES = 4
export const PAGE_BYTES = 2 ** 16

/** Returns what instantiates the functions on a memory. They are compiled once, when they are first needed. */
export function assembled<Kernels>(functions: string): (memory: WebAssembly.Memory) => Kernels {
  let module: WebAssembly.Module | undefined
  return (memory) => {
    const text = () => functions.replace(/%([\w.]+)/g, '(local.get $$$1)')
    module ??= new WebAssembly.Module(compile(`(module (import "host" "memory" (memory 1)) ${text()})`))
    return new WebAssembly.Instance(module, { host: { memory } }).exports as Kernels
  }
}

/** The names of variables by their type, separated by spaces. */
type Variables = Partial<Record<'i32' | 'f32' | 'f64' | 'v128', string>>

const declared = (kind: 'param' | 'local', variables: Variables): string =>
  Object.entries(variables)
    .flatMap(([type, names]) => names.match(/\S+/g)?.map((name) => `(${kind} $${name} ${type})`) ?? [])
    .join(' ')

export const func = (name: string, params: Variables, locals: Variables, body: string, result = ''): string =>
  `(func (export "${name}") ${declared('param', params)} (result ${result}) ${declared('local', locals)} ${body})`

export const set = (name: string, value: string): string => `(local.set $${name} ${value})`

export const advance = (name: string, by: number | string): string =>
  set(name, `(i32.add %${name} ${typeof by === 'number' ? `(i32.const ${by})` : by})`)

/** Repeats the body, and advances a variable after each time, as long as that is below `end`. */
export const loop = (name: string, end: string, step: number, body: string): string =>
  `(block (loop (br_if 1 (i32.ge_u %${name} ${end})) ${body} ${advance(name, step)} (br 0)))`

export const repeat = (count: number, code: (index: number) => string): string =>
  Array.from({ length: count }, (_, index) => code(index)).join('\n')

/** A SIMD vector with this value in each lane. */
export const all = (shape: `${string}x${2 | 4 | 8 | 16}`, value: number): string =>
  `(v128.const ${shape} ${repeat(Number(shape.split('x')[1]), () => String(value))})`

/** Two floats, in double precision. */
export const doubles = (address: string, offset: number): string =>
  `(f64x2.promote_low_f32x4 (v128.load64_zero offset=${offset} ${address}))`

export const sumOfDoubles = (vector: string): string =>
  `(f64.add (f64x2.extract_lane 0 ${vector}) (f64x2.extract_lane 1 ${vector}))`

const addSquares = (half: number) => `${set('pair', doubles('(i32.add %x %i)', 8 * half))}
  ${set(`sum${half}`, `(f64x2.add %sum${half} (f64x2.mul %pair %pair))`)}`

/** The function `squares(x, count)`, which sums the squares of floats in double precision. */
export const squares = func(
  'squares',
  { i32: 'x count' },
  { i32: 'i', v128: 'pair sum0 sum1' },
  loop('i', '(i32.shl %count (i32.const 2))', 16, repeat(2, addSquares)) +
    sumOfDoubles('(f64x2.add %sum0 %sum1)'),
  'f64',
)
