// Kernels that work element by element.
import type { tf } from '../../model/tensorflow.js'
import { elementTypeOf } from './backend.js'
import { type ElementType, sameShape, type Value } from './graph.js'
import { type Inputs, type KernelRecorder, refuse } from './kernel.js'
import type { Recording } from './recording.js'
import { broadcastShape } from './shapes.js'

/** Kernels with one input, whose operators in ONNX have the same names. */
const unary = (...names: string[]): Record<string, KernelRecorder> =>
  Object.fromEntries(names.map((name) => [name, (record, { x }) => record.unary(name, x)]))

const binary =
  (operator: string, type?: ElementType): KernelRecorder =>
  (record, { a, b }) =>
    record.binary(operator, a, b, type)

/** A binary operation that is left out if one operand is `neutral` everywhere. */
const withNeutral =
  (operator: string, neutral: number, commutes: boolean): KernelRecorder =>
  (record, { a, b }) => {
    const shape = broadcastShape(a.shape, b.shape)
    if (isUniform(b, neutral)) return record.graph.broadcast(a, shape)
    if (commutes && isUniform(a, neutral)) return record.graph.broadcast(b, shape)
    return record.binary(operator, a, b)
  }

export const elementwise: Readonly<Record<string, KernelRecorder>> = {
  Add: withNeutral('Add', 0, true),
  Sub: withNeutral('Sub', 0, false),
  Multiply: withNeutral('Mul', 1, true),
  RealDiv: withNeutral('Div', 1, false),
  Maximum: binary('Max'),
  Minimum: binary('Min'),
  Pow: binary('Pow'),
  AddN: (record, inputs) => Object.values(inputs).reduce((sum, value) => record.binary('Add', sum, value)),
  Mod: (record, { a, b }) => {
    if (a.type !== 'float32') return record.binary('Mod', a, b)
    const times = record.unary('Floor', record.binary('Div', a, b))
    return record.binary('Sub', a, record.binary('Mul', times, b))
  },
  // For integers. ONNX rounds quotients towards zero, so the
  // remainder is subtracted first to make the division exact.
  FloorDiv: (record, { a, b }) => {
    if (a.type !== 'float32') {
      return record.binary('Div', record.binary('Sub', a, record.binary('Mod', a, b)), b)
    }
    return cast(record, record.unary('Floor', record.binary('Div', a, b)), 'int32')
  },

  ...unary('Abs', 'Neg', 'Ceil', 'Floor', 'Round'),
  ...unary('Reciprocal', 'Sqrt', 'Exp', 'Log', 'Erf'),
  ...unary('Sin', 'Cos', 'Tan', 'Asin', 'Acos', 'Atan'),
  ...unary('Sinh', 'Cosh', 'Tanh', 'Asinh', 'Acosh', 'Atanh'),
  ...unary('Relu', 'Elu', 'Sigmoid'),
  LeakyRelu: (record, { x }, { alpha }: tf.LeakyReluAttrs) =>
    record.unary('LeakyRelu', x, { alpha: { float: alpha } }),
  Rsqrt: (record, { x }) => record.unary('Reciprocal', record.unary('Sqrt', x)),
  Square: (record, { x }) => record.binary('Mul', x, x),

  Equal: binary('Equal', 'bool'),
  Greater: binary('Greater', 'bool'),
  GreaterEqual: binary('GreaterOrEqual', 'bool'),
  Less: binary('Less', 'bool'),
  LessEqual: binary('LessOrEqual', 'bool'),
  LogicalAnd: binary('And', 'bool'),
  LogicalNot: (record, { x }) => record.unary('Not', x),
  LogicalOr: binary('Or', 'bool'),
  // x - x is 0 for finite x and NaN otherwise, on every provider.
  IsFinite: (record, { x }) => record.binary('Equal', record.binary('Sub', x, x), record.scalar(0), 'bool'),
  Select: select,

  Cast: (record, { x }, { dtype }: tf.CastAttrs) => cast(record, x, elementTypeOf(dtype)),
  Identity: (_record, { x }) => x,
  OnesLike: (record, { x }) => record.graph.uniform(1, x),
  ZerosLike: (record, { x }) => record.graph.uniform(0, x),
  Fill: (record, _inputs, { shape, value, dtype }: tf.FillAttrs) =>
    record.graph.uniform(Number(value), { type: elementTypeOf(dtype ?? 'float32'), shape }),
  Range: (record, _inputs, { start, stop, step: given, dtype }: tf.RangeAttrs) => {
    // With the default step, TensorFlow.js counts down if necessary.
    const step = stop < start && given === 1 ? -1 : given
    const numbers = Array.from(
      { length: Math.max(0, Math.ceil((stop - start) / step)) },
      (_, i) => start + i * step,
    )
    const data = dtype === 'int32' ? Int32Array.from(numbers) : Float32Array.from(numbers)
    return record.graph.constant(data, { type: elementTypeOf(dtype), shape: [data.length] })
  },
  LinSpace: (record, _inputs, { start, stop, num }: tf.LinSpaceAttrs) => {
    const step = num > 1 ? (stop - start) / (num - 1) : 0
    const data = Float32Array.from({ length: num }, (_, i) => start + i * step)
    return record.graph.constant(data, { type: 'float32', shape: [num] })
  },
}

/** Numbers of the element types in ONNX's TensorProto. */
export const onnxType: Readonly<Record<ElementType, number>> = {
  float32: 1,
  int32: 6,
  int64: 7,
  bool: 9,
  uint8: 2,
  float16: 10,
  uint32: 12,
  int8: 3,
  int4: 22,
}

/** Returns x itself if it already has this type. */
export const cast = (record: Recording, x: Value, type: ElementType): Value =>
  type === x.type ? x : record.one('Cast', [x], x.shape, { to: onnxType[type] }, type)

function isUniform(value: Value, element: number): boolean {
  return value.source.kind === 'uniform' && value.source.value === element
}

function select(record: Recording, { condition, t, e }: Inputs): Value {
  // TensorFlow.js also allows a condition that selects whole rows.
  const picksRows = condition.shape.length === 1 && t.shape.length > 1
  if (picksRows) refuse('Select', 'a condition of rank 1 is not supported for tensors of higher rank')
  const shape = broadcastShape(condition.shape, broadcastShape(t.shape, e.shape))
  if (!sameShape(t.shape, shape))
    refuse('Select', `the condition has shape [${condition.shape}], but the tensors have [${t.shape}]`)
  return record.one('Where', [origin(condition), t, e], shape, {}, t.type)
}

const origin = (value: Value): Value => (value.source.kind === 'broadcast' ? value.source.of : value)
