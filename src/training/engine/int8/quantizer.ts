// Rotates and rounds the layers of a base, one after another in the same memory.
import { PAGE_BYTES } from '../../../base/assembler.js'
import type { Int8Range } from '../../../protocol/inner/packed-row.js'
import { compileInPlace, loadRuntime, onCpu, tensorFor } from '../onnx/runtime.js'
import { sizeOf } from '../trace/graph.js'
import { dequantizedTensor } from '../trace/stored.js'
import type { Int8Layer, Int8Matrix } from './layout.js'
import { graphOf } from './run-once.js'
import { COLUMNS, ROW, stripKernels } from './strip-kernels.js'

const FLOAT = Float32Array.BYTES_PER_ELEMENT

/** @param shapes of all layers */
export async function openQuantizer(shapes: readonly (readonly number[])[], range: Int8Range) {
  // With room for a last strip that reaches beyond its matrix.
  const side = COLUMNS * Math.ceil(Math.max(...shapes.flat()) / COLUMNS + 1)
  const size = Math.max(...shapes.map(sizeOf)) + COLUMNS * side
  const factorsAt = side * ROW
  const scalesAt = factorsAt + side * FLOAT
  const weightsAt = scalesAt + side * FLOAT
  const levelsAt = weightsAt + size * FLOAT
  const pages = Math.ceil((levelsAt + size) / PAGE_BYTES)
  const memory = new WebAssembly.Memory({ initial: pages, maximum: pages })
  const floats = (at: number, length: number) => new Float32Array(memory.buffer, at, length)
  const [kernels, runtime] = [stripKernels(memory), await loadRuntime()]
  return {
    /** Reads a layer from the base at this path. @param mean is subtracted from each row */
    load: async (path: string, source: Int8Layer['source'], mean?: Float32Array) => {
      const graph = graphOf((record) => {
        const wide = dequantizedTensor(record, path, source)
        const row = mean && record.graph.constant(mean, { type: 'float32', shape: [mean.length] })
        return { weights: row ? record.binary('Sub', wide, row) : wide }
      })
      const weights = tensorFor(runtime, graph, 'weights', floats(weightsAt, sizeOf(source.shape)))
      const widen = await compileInPlace(graph, onCpu(1))
      await widen({}, { weights }).finally(widen.dispose)
    },
    /**
     * Quantizes the loaded layer. The next call overwrites the result.
     *
     * @param isTransposed whether the layer is stored as [outputs, inputs]
     * @param smoothing divides the weights of each input
     */
    quantize: (matrix: Int8Matrix, isTransposed: boolean, smoothing?: Float32Array) => {
      const { inputs, outputs, block, panel } = matrix
      const factors = floats(factorsAt, inputs)
      for (let k = 0; k < inputs; k++) factors[k] = 1 / Math.sqrt(block) / (smoothing?.[k] ?? 1)
      const end = inputs * ROW
      // The last strip comes first: its surplus columns spill into the next row, where the first strip overwrites them.
      for (let first = COLUMNS * Math.floor((outputs - 1) / COLUMNS); first >= 0; first -= COLUMNS) {
        if (isTransposed)
          kernels.gatherTransposed(end, weightsAt + first * inputs * FLOAT, inputs * FLOAT, factorsAt)
        else kernels.gather(end, weightsAt + first * FLOAT, outputs * FLOAT, factorsAt)
        floats(end, COLUMNS).fill(0)
        for (let span = 1; span < block; span *= 4)
          kernels[2 * span < block ? 'twoStages' : 'oneStage'](end, span * ROW)
        // A sum of at most 127 is at most 128 after rounding, and 255 * 128 fits in 16 bits.
        kernels.measure(end, scalesAt + first * FLOAT, Number(range === 'reduced'))
        const column = first % panel
        kernels.round(end, scalesAt + first * FLOAT, levelsAt + (first - column) * inputs + column, panel)
      }
      return {
        levels: new Int8Array(memory.buffer, levelsAt, inputs * outputs),
        scales: floats(scalesAt, outputs),
      }
    },
  }
}
