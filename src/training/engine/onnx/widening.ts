// Widens the tensors of a base on GPUs whose provider cannot read their types.
import { widenHalf } from '../../../protocol/vectors/half.js'
import { BLOCK } from '../../model/adapters/base-layout.js'
import { cast } from '../trace/elementwise.js'
import { bytesOf, type ElementType, producer, sizeOf, type Value } from '../trace/graph.js'
import type { Recording } from '../trace/recording.js'
import type { Rule } from '../trace/rewrite.js'

/** Widens blocks of these types by a cast, and a product with their scales. */
export const blocksByCast =
  (...types: readonly ElementType[]): Rule =>
  ({ operator, inputs: [levels, scales] }, { record }) => {
    if (operator !== 'DequantizeLinear' || !types.includes(levels.type)) return null
    const { source, type } = levels
    if (source.kind !== 'stored') return null
    const shape = [sizeOf(scales.shape), BLOCK]
    const blocks = record.graph.stored(source.path, source.offset, { type, shape })
    const wide = cast(record, blocks, 'float32')
    return [record.reshape(record.binary('Mul', wide, record.reshape(scales, [shape[0], 1])), levels.shape)]
  }

const PATTERNS = 2 ** 16

export const everyHalf = (): Uint16Array => Uint16Array.from({ length: PATTERNS }, (_, bits) => bits)

/** Casts stored values of this type by reading them as words of 32 bits, and looking up each half in a table. */
export function castByTable(type: 'float16' | 'int8' | 'int4'): Rule {
  let table: Value | undefined
  return ({ operator, inputs: [x] }, { record }) => {
    const words = operator === 'Cast' && x.type === type ? wordsOf(record, x) : null
    if (words === null) return null
    table ??= tableOf(record, type)
    const unsigned = (...values: number[]) =>
      record.graph.constant(Uint32Array.from(values), { type: 'uint32', shape: [values.length] })
    // The first product overflows, which drops the upper half.
    const shifted = record.binary('Mul', words, unsigned(PATTERNS, 1))
    const indices = cast(record, record.binary('Div', shifted, unsigned(PATTERNS)), 'int32')
    const values = record.one('Gather', [table, indices], [...indices.shape, table.shape[1]])
    return [record.reshape(values, x.shape)]
  }
}

/** The values that each pattern of 16 bits stands for. */
function tableOf({ graph }: Recording, type: ElementType): Value {
  const bits = bytesOf({ type, shape: [8] })
  const count = 16 / bits
  const level = (at: number) => (Math.floor(at / count) << (32 - bits * ((at % count) + 1))) >> (32 - bits)
  const values =
    type === 'float16'
      ? widenHalf(everyHalf())
      : Float32Array.from({ length: PATTERNS * count }, (_, at) => level(at))
  return graph.constant(values, { type: 'float32', shape: [PATTERNS, count] })
}

/** A stored matrix, or some of its rows, as [..., 1] words; null if its values fill no whole ones. */
function wordsOf(record: Recording, x: Value): Value | null {
  const [matrix, ids] = producer(x)?.inputs ?? [x]
  const { source } = matrix
  const count = bytesOf(matrix) / 4
  const rows = ids !== undefined || count % matrix.shape[0] === 0 ? matrix.shape[0] : 1
  const shape = [rows, count / rows, 1]
  if (source.kind !== 'stored' || !shape.every(Number.isInteger)) return null
  const words = record.graph.stored(source.path, source.offset, { type: 'uint32', shape })
  return ids === undefined ? words : record.one('Gather', [words, ids], shape.with(0, x.shape[0]))
}
