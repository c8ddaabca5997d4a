// A TensorFlow.js backend with symbolic tensors. It computes nothing, but records the operations.
import { tf } from '../../model/tensorflow.js'
import { type ElementType, GraphBuilder, TraceError, type Value } from './graph.js'

export const TRACE_BACKEND = 'trace'

const arrayTypes = { float32: Float32Array, int32: Int32Array, bool: Uint8Array }

export class TracingBackend extends tf.KernelBackend {
  #graph = new GraphBuilder()
  #values = new WeakMap<tf.DataId, Value>()

  /** The graph of the current trace. */
  get graph(): GraphBuilder {
    return this.#graph
  }

  /** Begins a trace. Tensors of earlier traces are not valid in its graph. */
  begin(): void {
    this.#graph = new GraphBuilder()
    this.#values = new WeakMap()
  }

  /** Returns the graph's value for a kernel's input. */
  recorded({ dataId, shape }: tf.TensorInfo): Value {
    const value = this.#values.get(dataId)
    if (value === undefined) {
      throw new TraceError(
        `a tensor of shape [${shape}] was made before the trace: create it inside the program, or pass it as an input`,
      )
    }
    return value
  }

  /** Returns the tensor for a kernel's output. */
  tensorOf(value: Value): tf.TensorInfo {
    const dataId = {}
    this.#values.set(dataId, value)
    return { dataId, shape: [...value.shape], dtype: dtypeOf(value.type) }
  }

  /** Called by tf.tensor and similar functions, whose values become constants. */
  override write(values: tf.BackendValues, shape: number[], dtype: tf.DataType): tf.DataId {
    const spec = { type: elementTypeOf(dtype), shape }
    const data = new arrayTypes[spec.type](values as ArrayLike<number>)
    const first = data[0] ?? 0
    const uniform = dtype === 'float32' && data.every((element) => element === first)
    const value = uniform ? this.graph.uniform(first, spec) : this.graph.constant(data, spec)
    return this.tensorOf(value).dataId
  }

  override readSync(): never {
    throw new TraceError(
      'data-dependent control flow: the program reads the value of a tensor that has none until the graph runs; ' +
        'use tf.where, or pass the value as an input',
    )
  }
  override read(): never {
    return this.readSync()
  }

  override move(dataId: tf.DataId, values: tf.BackendValues, shape: number[], dtype: tf.DataType): void {
    const value = this.#values.get(this.write(values, shape, dtype))
    if (value !== undefined) this.#values.set(dataId, value)
  }

  // Values live as long as their graph, so references need no counting.
  override disposeData(): boolean {
    return true
  }
  override refCount(): number {
    return 1
  }
  override incRef(): void {}
  decRef(): void {}
  override numDataIds(): number {
    return 0
  }
  override memory(): { unreliable: boolean } {
    return { unreliable: true }
  }
  override floatPrecision(): 32 {
    return 32
  }
  override epsilon(): number {
    return 1e-7
  }
}

export function elementTypeOf(dtype: tf.DataType): keyof typeof arrayTypes {
  if (dtype === 'float32' || dtype === 'int32' || dtype === 'bool') return dtype
  throw new TraceError(`tensors of type ${dtype} cannot be compiled`)
}

function dtypeOf(type: ElementType): tf.DataType {
  if (type === 'float32' || type === 'int32' || type === 'bool') return type
  throw new TraceError(`${type} stays inside a kernel`)
}
