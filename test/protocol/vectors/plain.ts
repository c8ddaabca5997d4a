// Plain loops that define what the kernels have to compute.
import type { Codec } from '../../../src/protocol/vectors/codec.js'
import type { Residual } from '../../../src/protocol/vectors/error-feedback.js'
import type { Expression, Formula } from '../../../src/protocol/vectors/formulas.js'
import { type Fragment, lengthOf, wholeVector } from '../../../src/protocol/vectors/fragments.js'
import { norm } from '../../../src/protocol/vectors/vector.js'

const { fround } = Math
const total = (values: readonly number[]) => values.reduce((sum, value) => sum + value, 0)
const toScale = (value: number) => (fround(value) < 2 ** -126 ? 0 : fround(value))
const toEven = (value: number) => value + 1.5 * 2 ** 52 - 1.5 * 2 ** 52

function rounded(values: readonly number[], most: number) {
  const scale = toScale(Math.max(...values.map(Math.abs)) / most)
  const levels = values.map((value) => (scale === 0 ? 0 : toEven(value * (1 / scale))))
  return { scale, levels, codes: levels }
}

function fitted(values: readonly number[]) {
  const threshold = Math.sqrt(total(values.map((value) => value * value)) / values.length)
  const codes = values.map((value) => Number(value < 0) + 2 * Number(Math.abs(value) > threshold))
  const levels = codes.map((code) => [1, -1, 3, -3][code])
  const scale = total(values.map((value, i) => value * levels[i])) / total(levels.map((level) => level ** 2))
  return { scale: toScale(scale), levels, codes }
}

const formats = {
  int8: { block: 256, bits: 8, quantize: (values: number[]) => rounded(values, 127) },
  int4: { block: 128, bits: 4, quantize: (values: number[]) => rounded(values, 7) },
  int2: { block: 128, bits: 2, quantize: fitted },
}

/** The payload of these values, and what it decodes to. */
export function plainCoded(name: keyof typeof formats | 'bf16', values: Float32Array) {
  if (name === 'bf16') {
    const halves = Uint16Array.from(new Uint32Array(values.slice().buffer), (word) => {
      const magnitude = ((word & 0x7fffffff) + 0x7fff + ((word >>> 16) & 1)) >>> 16
      return ((word >>> 16) & 0x8000) | Math.min(magnitude, 0x7f7f)
    })
    const words = Uint32Array.from(halves, (half) => half << 16)
    return { payload: new Uint8Array(halves.buffer), decoded: new Float32Array(words.buffer) }
  }
  const { block, bits, quantize } = formats[name]
  const [payload, decoded]: number[][] = [[], []]
  for (let start = 0; start < values.length; start += block) {
    const { scale, levels, codes } = quantize([...values.subarray(start, start + block)])
    const packed = new Uint8Array(Math.ceil((codes.length * bits) / 8))
    for (const [i, code] of codes.entries())
      packed[(i * bits) >> 3] |= (code & (2 ** bits - 1)) << ((i * bits) & 7)
    payload.push(...new Uint8Array(Float32Array.of(scale).buffer), ...packed)
    decoded.push(...levels.map((level) => level * scale))
  }
  return { payload: Uint8Array.from(payload), decoded: Float32Array.from(decoded) }
}

/** Error feedback on whole vectors. */
export function compress(
  g: Float32Array,
  before: Float32Array | null,
  codec: Codec,
  fragment: Fragment = wholeVector(g),
  feedback = 1,
): { payload: Uint8Array; norm: number; residual: Residual | null } {
  const after = g.map((value, i) => (before === null ? value : value + fround(fround(feedback) * before[i])))
  const due = after.subarray(fragment.start, fragment.end)
  const payload = codec.encode(due)
  const sent = codec.decode(payload, due.length)
  for (const i of due.keys()) due[i] -= sent[i]
  const isExact = before === null && codec.name === 'fp32' && lengthOf(fragment) === g.length
  const residual = isExact ? null : { before: before ?? new Float32Array(g.length), after }
  return { payload, residual, norm: norm(sent) }
}

/** The values of all names after the formulas, for one element. */
export function plainlyEvaluated(formulas: readonly Formula[], given: Record<string, number>) {
  const known = { ...given }
  const evaluate = (expression: Expression): number => {
    if (expression.kind === 'number') return fround(expression.value)
    if (expression.kind === 'name') return fround(known[expression.name])
    if (expression.kind === 'call')
      return fround((Math[expression.name] as (...of: number[]) => number)(...expression.of.map(evaluate)))
    const [a, b] = [evaluate(expression.left), evaluate(expression.right)]
    return fround({ '+': a + b, '-': a - b, '*': a * b, '/': a / b }[expression.operator])
  }
  for (const { name, value } of formulas) known[name] = evaluate(value)
  return known
}
