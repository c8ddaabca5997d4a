// A recorded program: values with static shapes, and the ONNX operators that compute them.

/** Bytes per element, by type. The last four are those of stored tensors. */
const elementBytes = {
  float32: 4,
  int32: 4,
  int64: 8,
  bool: 1,
  uint8: 1,
  float16: 2,
  uint32: 4,
  int8: 1,
  int4: 0.5,
} as const
export type ElementType = keyof typeof elementBytes
export type ElementArray =
  Float32Array | Int32Array | Uint32Array | Uint16Array | BigInt64Array | Uint8Array | Int8Array

/**
 * An attribute of an operator. ONNX distinguishes integers from
 * floats, so whole numbers are integers unless marked `float`.
 */
export type Attribute = number | string | readonly number[] | { readonly float: number }
/** Attributes by their ONNX names. */
export type Attributes = Readonly<Record<string, Attribute>>

/** Where a value comes from. */
export type Source =
  | { readonly kind: 'input'; readonly name: string }
  | { readonly kind: 'constant'; readonly data: ElementArray }
  /** A constant that stays in a file, from this byte on. */
  | { readonly kind: 'stored'; readonly path: string; readonly offset: number }
  /** Every element is `value`. It is expanded only for operators that need the full tensor. */
  | { readonly kind: 'uniform'; readonly value: number }
  /**
   * `of`, repeated along axes of size 1. Most operators broadcast by themselves, so it is rarely expanded.
   */
  | { readonly kind: 'broadcast'; readonly of: Value }
  | { readonly kind: 'node'; readonly node: Node; readonly output: number }

/** A tensor with a known type and shape, whose elements are computed when the graph runs. */
export interface Value {
  readonly id: number
  readonly type: ElementType
  readonly shape: readonly number[]
  readonly source: Source
}

/** One use of an operator. */
export interface Node {
  readonly operator: string
  /**
   * '' for standard ONNX, `com.microsoft` for ONNX Runtime's
   * operators, `trace` for ours, which are lowered to others.
   */
  readonly domain: '' | 'com.microsoft' | 'trace'
  readonly inputs: readonly Value[]
  readonly attributes: Attributes
  readonly outputs: readonly Value[]
}

/** A complete program. */
export interface Graph {
  readonly inputs: readonly NamedValue[]
  readonly outputs: readonly NamedValue[]
  /** In an executable order. */
  readonly nodes: readonly Node[]
}

/** An input or output, with its name in the program. */
export interface NamedValue {
  readonly name: string
  readonly value: Value
}

export interface OutputSpec {
  readonly type: ElementType
  readonly shape: readonly number[]
}

export class TraceError extends Error {
  override readonly name = 'TraceError'
}

/** Number of elements of a value with this shape. */
export const sizeOf = (shape: readonly number[]): number => shape.reduce((size, extent) => size * extent, 1)

export const bytesOf = ({ type, shape }: OutputSpec): number => sizeOf(shape) * elementBytes[type]

export const sameShape = (a: readonly number[], b: readonly number[]): boolean =>
  a.length === b.length && a.every((extent, axis) => extent === b[axis])

export const producer = (value: Value): Node | null =>
  value.source.kind === 'node' ? value.source.node : null

/** The value of a uniform scalar; null for anything else. */
export function scalarOf({ source, shape }: Value): number | null {
  return source.kind === 'uniform' && shape.length === 0 ? source.value : null
}

/** Builds a graph. */
export class GraphBuilder {
  readonly #nodes: Node[] = []
  #lastId = 0

  input(name: string, spec: OutputSpec): Value {
    return this.#value(spec, { kind: 'input', name })
  }

  constant(data: ElementArray, spec: OutputSpec): Value {
    return this.#value(spec, { kind: 'constant', data })
  }

  stored(path: string, offset: number, spec: OutputSpec): Value {
    return this.#value(spec, { kind: 'stored', path, offset })
  }

  uniform(value: number, spec: OutputSpec): Value {
    return this.#value(spec, { kind: 'uniform', value })
  }

  /**
   * Copies a value from another graph that is not the result of an operator, such as an input or a constant.
   */
  adopt({ type, shape, source }: Value, translate: (value: Value) => Value): Value {
    if (source.kind === 'node') throw new Error('an operator is used before it was recorded')
    if (source.kind !== 'broadcast') return this.#value({ type, shape }, source)
    return this.#value({ type, shape }, { kind: 'broadcast', of: translate(source.of) })
  }

  broadcast(of: Value, shape: readonly number[]): Value {
    if (sameShape(of.shape, shape)) return of
    if (of.source.kind === 'uniform') return this.uniform(of.source.value, { type: of.type, shape })
    const origin =
      of.source.kind === 'broadcast' && of.source.of.shape.length === shape.length ? of.source.of : of
    return this.#value({ type: of.type, shape }, { kind: 'broadcast', of: origin })
  }

  /**
   * Records an operator. Repeated computations are not merged,
   * because the program may repeat them to save memory.
   */
  node(
    operator: string,
    inputs: readonly Value[],
    attributes: Attributes,
    outputs: readonly OutputSpec[],
    domain: Node['domain'] = '',
  ): readonly Value[] {
    const node = { operator, domain, inputs, attributes, outputs: [] as Value[] }
    outputs.forEach((spec, output) => {
      node.outputs.push(this.#value(spec, { kind: 'node', node, output }))
    })
    this.#nodes.push(node)
    return node.outputs
  }

  /** Records an operator once more, by default with the same inputs. */
  copy(node: Node, inputs = node.inputs): readonly Value[] {
    return this.node(node.operator, inputs, node.attributes, node.outputs, node.domain)
  }

  /** Returns the graph, with only the nodes that the outputs need. */
  finish(inputs: readonly NamedValue[], outputs: readonly NamedValue[]): Graph {
    const needed = new Set<Node>()
    const visit = ({ source }: Value): void => {
      if (source.kind === 'broadcast') visit(source.of)
      if (source.kind === 'node') needed.add(source.node)
    }
    for (const { value } of outputs) visit(value)
    // Nodes come after the nodes they depend on, so one backward pass finds all of them.
    for (const node of this.#nodes.toReversed()) if (needed.has(node)) node.inputs.forEach(visit)
    return { inputs, outputs, nodes: this.#nodes.filter((node) => needed.has(node)) }
  }

  #value({ type, shape }: OutputSpec, source: Source): Value {
    this.#lastId += 1
    return { id: this.#lastId, type, shape: [...shape], source }
  }
}
