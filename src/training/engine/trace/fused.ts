// Kernels that TensorFlow.js lacks, for operations that one graph operator can do in a single pass. Programs
// call them by name, and have a plain implementation for backends without them.
import { asInt64 } from './arrays.js'
import type { KernelRecorder } from './kernel.js'

export const fused: Readonly<Record<string, KernelRecorder>> = {
  /**
   * Maps x [N, D], gain [D], offset [D] to the normalised
   * rows, their means [N, 1] and inverse deviations [N, 1].
   */
  LayerNormalization: (record, { x, gain, offset }, attrs: { epsilon: number }) => {
    const epsilon = { float: attrs.epsilon }
    const perRow = { type: x.type, shape: [...x.shape.slice(0, -1), 1] }
    const inputs = [x, gain, offset].map((value) => record.full(value))
    return record.graph.node('LayerNormalization', inputs, { axis: -1, epsilon }, [x, perRow, perRow])
  },
  /** Rotates the halves of x [T, G, k] by angles whose cosines and sines are [T, k / 2]. */
  Rotation: (record, { x, cos, sin }) => {
    const [T, G, k] = x.shape
    const sequence = record.reshape(x, [1, T, G * k])
    const inputs = [sequence, record.int64([0]), cos, sin]
    const rotated = record.one('RotaryEmbedding', inputs, sequence.shape, {}, x.type, 'com.microsoft')
    return record.reshape(rotated, x.shape)
  },
  /** GELU with the tanh approximation. */
  Gelu: (record, { x }) => record.one('Gelu', [x], x.shape, { approximate: 'tanh' }),
}

/** These have no plain implementation, and only graphs for the CPU may use them. */
export const cpuKernels: Readonly<Record<string, KernelRecorder>> = {
  /** Maps x [N, D] and gain [D] to the normalised rows, and the inverses of their root mean squares [N, 1]. */
  RmsNormalization: (record, { x, gain }, { epsilon }: { epsilon: number }) => {
    const attributes = { axis: -1, epsilon: { float: epsilon } }
    const perRow = { type: x.type, shape: x.shape.with(-1, 1) }
    return record.graph.node('SimplifiedLayerNormalization', [record.full(x), gain], attributes, [x, perRow])
  },
  /** x sigmoid(x). */
  Silu: (record, { x }) =>
    record.one('QuickGelu', [x], x.shape, { alpha: { float: 1 } }, x.type, 'com.microsoft'),
  /** The slices along an axis for which `keep` is true. The recorded shape is an upper bound. */
  Compress: (record, { x, keep }, { axis }: { axis: number }) =>
    record.one('Compress', [x, keep], x.shape, { axis }),
  /** Adds rows to a table. No index may occur twice, or threads would lose updates. */
  AddToDistinctRows: (record, { table, indices, rows }) =>
    record.one('ScatterND', [table, asInt64(record, indices), rows], table.shape, { reduction: 'add' }),
}
