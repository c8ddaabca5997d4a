// The rules of outer steps, each compiled to a single pass over memory in WebAssembly SIMD. Nothing is fused
// or relaxed: every lane is rounded after each operation, in the order of the formulas, so the result is
// bit-identical to the plain step.

import { openAssembler } from '../../base/node/assembler.js'
import type { Expression, Operator } from '../../protocol/outer/formulas.js'
import type { Rule } from '../../protocol/outer/rule.js'

/** Floats per SIMD vector; counts are multiples of it. */
export const LANES = 4

/**
 * A module's export `step`. It takes the byte offsets of the rule's reads and writes, a count of floats, and the
 * rule's scalars. It returns 0 if all results are finite.
 */
export type Kernel = (...values: number[]) => number

/** Compiles a rule to a kernel, once per rule. */
export type KernelCompiler = (rule: Rule) => WebAssembly.Module

export async function openKernelCompiler(): Promise<KernelCompiler> {
  const assemble = await openAssembler()
  const compiled = new Map<Rule, WebAssembly.Module>()
  return (rule) => {
    const known = compiled.get(rule)
    if (known !== undefined) return known
    const module = assemble('outer-kernel.wat', textOf(rule))
    compiled.set(rule, module)
    return module
  }
}

const address = (pointer: string) => `(i32.add (local.get $${pointer}) (local.get $i))`
const splat = (scalar: string) => `(f32x4.splat ${scalar})`
/** Rounded here, as the assembler would round the decimal digits instead of the double. */
const constant = (value: number) => splat(`(f32.const ${Math.fround(value)})`)
const get = (name: string) => `(local.get $value.${name})`
const set = (name: string, value: string) => `(local.set $value.${name} ${value})`

/** Stores a result and detects values that are not finite: for them x - x is NaN, for all others 0. */
const write = (name: string) => `
  (v128.store ${address(`to.${name}`)} ${get(name)})
  (local.set $bad (v128.or (local.get $bad) (f32x4.sub ${get(name)} ${get(name)})))`

/** A loop over whole SIMD vectors, in which $i is a byte offset. Returns 1 if any result is not finite. */
function textOf({ formulas, reads, writes, scalars }: Rule): string {
  const pointers = [...reads.map((name) => `from.${name}`), ...writes.map((name) => `to.${name}`), 'count']
  const names = new Set([...reads, ...scalars, ...formulas.map(({ name }) => name)])
  const body = [
    ...reads.map((name) => set(name, `(v128.load ${address(`from.${name}`)})`)),
    ...scalars.map((name) => set(name, splat(`(local.get $all.${name})`))),
    ...formulas.map(({ name, value }) => set(name, textOfValue(value))),
    ...writes.map(write),
  ]
  return `
(module
  (import "host" "memory" (memory 1 65536 shared))
  (func (export "step")
    ${pointers.map((pointer) => `(param $${pointer} i32)`).join(' ')}
    ${scalars.map((name) => `(param $all.${name} f32)`).join(' ')} (result i32)
    ${[...names].map((name) => `(local $value.${name} v128)`).join(' ')}
    (local $i i32) (local $end i32) (local $bad v128)
    (local.set $end (i32.shl (local.get $count) (i32.const 2)))
    (block $done (loop $next
      (br_if $done (i32.ge_u (local.get $i) (local.get $end)))
      ${body.join('\n')}
      (local.set $i (i32.add (local.get $i) (i32.const 16)))
      (br $next)))
    (v128.any_true (local.get $bad))))`
}

/** Scales the value on the stack until even the smallest exceeds 1, and clamps it. Zeros and NaN stay, as in Math.sign. */
const toSign = `${`(f32x4.mul ${constant(2 ** 100)})`.repeat(2)} (f32x4.min ${constant(1)}) (f32x4.max ${constant(-1)})`

function textOfValue(expression: Expression): string {
  switch (expression.kind) {
    case 'number':
      return constant(expression.value)
    case 'name':
      return get(expression.name)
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

const instructions: Record<Operator, string> = { '+': 'add', '-': 'sub', '*': 'mul', '/': 'div' }
