// Makes one graph serve tensors of any size. The tracer knows only fixed shapes, so a program is recorded twice, with
// other primes for its sizes. Each number that differs is then a multiple of a product of sizes, and the graph
// computes it from an input.
import { asInt64 } from './arrays.js'
import { onnxType } from './elementwise.js'
import { type Graph, sameShape, sizeOf, TraceError, type Value } from './graph.js'
import type { Recording } from './recording.js'
import { rewrite } from './rewrite.js'

/** The name of the input that takes `productsOf` the sizes. */
export const SIZES = '/sizes'

/** 1, each size, and each product of two. */
export function productsOf(sizes: readonly number[]): Int32Array {
  const factors = [1, ...sizes]
  return Int32Array.from(factors.flatMap((one, i) => factors.slice(i).map((other) => one * other)))
}

export interface Recorded {
  readonly graph: Graph
  readonly sizes: readonly number[]
}

/**
 * Inputs and outputs must have fixed shapes. Other values keep the shapes of the first recording, as mere examples.
 *
 * @throws TraceError if the recordings differ in more than their sizes
 */
export function resizable(first: Recorded, second: Recorded): Graph {
  const products = [productsOf(first.sizes), productsOf(second.sizes)] as const
  const twins = second.graph.nodes.values()
  let constants: SizedConstants | undefined
  const graph = rewrite(first.graph, [
    (node, { record }) => {
      const { operator, inputs, attributes } = node
      const twin = twins.next().value
      if (twin?.operator !== operator || JSON.stringify(twin.attributes) !== JSON.stringify(attributes))
        throw new TraceError(`the operator ${operator} depends on a size`)
      constants ??= new SizedConstants(record, products)
      const resized = inputs.map((input, i) => constants!.inPlaceOf(input, twin.inputs[i]))
      return record.graph.copy(node, resized)
    },
  ])
  return { ...graph, inputs: [...graph.inputs, { name: SIZES, value: constants!.input }] }
}

class SizedConstants {
  readonly input: Value
  readonly #lists = new Map<string, Value>()

  constructor(
    private readonly record: Recording,
    private readonly products: readonly [Int32Array, Int32Array],
  ) {
    this.input = record.graph.input(SIZES, { type: 'int32', shape: [products[0].length] })
  }

  /** The value itself, unless it is a constant that differs from its twin: a shape, a filled tensor, or a range. */
  inPlaceOf(value: Value, twin: Value): Value {
    const { record } = this
    const { source, type, shape } = value
    const isSameShape = sameShape(shape, twin.shape)
    if (source.kind === 'uniform' && twin.source.kind === 'uniform') {
      if (source.value !== twin.source.value) throw new TraceError('a number depends on a size')
      if (isSameShape) return value
      return record.one('Expand', [record.scalar(source.value, type), this.#list(shape, twin.shape)], shape)
    }
    if (source.kind !== 'constant' || twin.source.kind !== 'constant') return value
    const [own, other] = [source.data, twin.source.data].map((data) => [...data].map(Number))
    if (isSameShape && sameShape(own, other)) return value
    if (isSameShape && type === 'int64') return this.#list(own, other)
    if (![own, other].every((values) => values.every((one, i) => one === values[0] + i)))
      throw new TraceError('a constant that is no range depends on a size')
    const bounds = [
      this.#list([own[0]], [other[0]]),
      this.#list([own[0] + own.length], [other[0] + other.length]),
      record.int64([1]),
    ].map((bound) => record.reshape(bound, []))
    const range = record.one('Range', bounds, [sizeOf(shape)])
    const typed = record.one('Cast', [range], range.shape, { to: onnxType[type] }, type)
    return record.one('Reshape', [typed, this.#list(shape, twin.shape)], shape)
  }

  /** The integers that are `own` in the first recording and `other` in the second. */
  #list(own: readonly number[], other: readonly number[]): Value {
    const key = `${own} ${other}`
    const known = this.#lists.get(key)
    if (known !== undefined) return known
    const { record } = this
    const [first, second] = this.products
    const which = own.map((value, i) =>
      first.findIndex((product, at) => value % product === 0 && (value / product) * second[at] === other[i]),
    )
    if (which.includes(-1)) throw new TraceError(`[${own}] is no multiple of the sizes`)
    const products = asInt64(record, record.one('Gather', [this.input, record.int64(which)], [own.length]))
    const list = record.binary('Mul', products, record.int64(own.map((value, i) => value / first[which[i]])))
    this.#lists.set(key, list)
    return list
  }
}
