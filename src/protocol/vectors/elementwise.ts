// Evaluates formulas on every element of some vectors, with one SIMD kernel for all of them. Every operation is rounded
// to fp32, in the written order, so all machines get the same bits.
import { all, func, loop, set } from '../../base/assembler.js'
import { type Expression, type Formula, freeNames, type Operator, parseFormulas } from './formulas.js'
import { deliver, inTiles, kernels, roomFor, staged } from './workspace.js'

export type Named<Value> = Readonly<Record<string, Value>>

type Evaluation = (inputs: Named<Float32Array | number>, outputs: Named<Float32Array>) => boolean

const fromText = new Map<string, Evaluation>()
const fromParsed = new WeakMap<readonly Formula[], Evaluation>()

/**
 * The kernel is made in the first call. Later calls with the same formulas have to name the same outputs, and give
 * numbers for the same names.
 *
 * @param inputs vectors of equal length, and numbers that are the same for all elements
 * @param outputs receive the values of the formulas with their names; they may be among the inputs
 * @returns whether all outputs are finite
 */
export function compute(
  formulas: string | readonly Formula[],
  inputs: Named<Float32Array | number>,
  outputs: Named<Float32Array>,
): boolean {
  const isText = typeof formulas === 'string'
  const known = isText ? fromText.get(formulas) : fromParsed.get(formulas)
  if (known !== undefined) return known(inputs, outputs)
  const evaluate = compiled(isText ? parseFormulas(formulas) : formulas, inputs, Object.keys(outputs))
  if (isText) fromText.set(formulas, evaluate)
  else fromParsed.set(formulas, evaluate)
  return evaluate(inputs, outputs)
}

function compiled(
  formulas: readonly Formula[],
  example: Named<unknown>,
  writes: readonly string[],
): Evaluation {
  const free = freeNames(formulas)
  for (const name of free)
    if (!Object.hasOwn(example, name)) throw new Error(`the formulas need ${name}, which has no value`)
  const scalars = free.filter((name) => typeof example[name] === 'number')
  const reads = free.filter((name) => !scalars.includes(name))
  // A vector that is read and written has one tile for both.
  const vectors = [...new Set([...reads, ...writes])]
  const kernel = kernels<{ run(...values: number[]): number }>(textOf(formulas, reads, writes, scalars))()
  return (inputs, outputs) => {
    const numbers = scalars.map((name) => inputs[name] as number)
    let areFinite = true
    inTiles(outputs[writes[0]]?.length ?? 0, (from, to) => {
      const sources = reads.map((name, i) => {
        const values = inputs[name] as Float32Array
        // The lanes beyond the end repeat the last value, so they overflow only if that one does.
        return staged(values.subarray(from, to), i, undefined, values[to - 1])
      })
      const targets = writes.map((name) => outputs[name].subarray(from, to))
      const rooms = targets.map((target, i) => roomFor(target, vectors.indexOf(writes[i])))
      const addresses = [...sources, ...rooms].map(({ byteOffset }) => byteOffset)
      if (kernel.run(...addresses, rooms[0].byteLength, ...numbers) !== 0) areFinite = false
      for (const [i, room] of rooms.entries()) deliver(room, targets[i])
    })
    return areFinite
  }
}

function textOf(
  formulas: readonly Formula[],
  reads: readonly string[],
  writes: readonly string[],
  scalars: readonly string[],
): string {
  const prefixed = (prefix: string, names: Iterable<string>) =>
    [...names].map((name) => `${prefix}.${name}`).join(' ')
  const names = new Set([...reads, ...scalars, ...formulas.map(({ name }) => name)])
  const body = [
    ...reads.map((name) => set(`value.${name}`, `(v128.load (i32.add %from.${name} %i))`)),
    ...scalars.map((name) => set(`value.${name}`, `(f32x4.splat %all.${name})`)),
    ...formulas.map(({ name, value }) => set(`value.${name}`, textOfValue(value))),
    ...writes.map((name) => `(v128.store (i32.add %to.${name} %i) %value.${name})`),
    // x - x is 0 only if x is finite.
    ...writes.map((name) => set('bad', `(v128.or %bad (f32x4.sub %value.${name} %value.${name}))`)),
  ]
  return func(
    'run',
    { i32: `${prefixed('from', reads)} ${prefixed('to', writes)} bytes`, f32: prefixed('all', scalars) },
    { i32: 'i', v128: `bad ${prefixed('value', names)}` },
    `${loop('i', '%bytes', 16, body.join('\n'))} (v128.any_true %bad)`,
    'i32',
  )
}

/** Given by its bits, as the assembler would round the decimal digits instead of the double. */
const constant = (value: number) => all('i32x4', new Int32Array(Float32Array.of(value).buffer)[0])

/** Scales the value on the stack until even the smallest exceeds 1, and clamps it. Zeros and NaN stay, as in Math.sign. */
const toSign = `${`(f32x4.mul ${constant(2 ** 100)})`.repeat(2)} (f32x4.min ${constant(1)}) (f32x4.max ${constant(-1)})`

const instructions: Record<Operator, string> = { '+': 'add', '-': 'sub', '*': 'mul', '/': 'div' }

function textOfValue(expression: Expression): string {
  switch (expression.kind) {
    case 'number':
      return constant(expression.value)
    case 'name':
      return `%value.${expression.name}`
    case 'call': {
      const operands = expression.of.map(textOfValue).join(' ')
      return expression.name === 'sign' ? `${operands} ${toSign}` : `(f32x4.${expression.name} ${operands})`
    }
    case 'operation': {
      const { operator, left, right } = expression
      return `(f32x4.${instructions[operator]} ${textOfValue(left)} ${textOfValue(right)})`
    }
  }
}
