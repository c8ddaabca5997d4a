// The layout of the file with a base's matrices in int8. Like that of the base, it follows from the model's sizes.
import { isLinear, rowRanges } from '../../model/adapters/base-layout.js'
import type { Base } from '../../model/model.js'
import type { FrozenLayer } from '../../model/operations/frozen.js'

/** Sizes of the Hadamard blocks. Nearly all of the gradient's error comes from the forward pass. */
export const ROTATION = { forward: 64, backward: 16 }
/** The logits of one part of the head are in memory at a time, and so are its rows in float32. */
const HEAD = { minParts: 12, maxRows: 4096 }
const ALIGNMENT = 64
/**
 * ONNX Runtime multiplies by 256 columns at a time. If those are stored together, it reads them in one sweep and their
 * sums stay in the cache. For narrow matrices, joining the results costs as much as that saves.
 */
const PANEL = { columns: 256, minOutputs: 2048 }

export const panelOf = (outputs: number): number =>
  outputs >= PANEL.minOutputs && outputs % PANEL.columns === 0 ? PANEL.columns : outputs

/** A matrix [inputs, outputs] of int8 weights, with a float32 scale for each output. Offsets are in bytes. */
export interface Int8Matrix {
  readonly inputs: number
  readonly outputs: number
  /** How many consecutive inputs are rotated together. */
  readonly block: number
  /** The weights are stored in panels of so many columns: [outputs / panel, inputs, panel]. */
  readonly panel: number
  readonly weightsAt: number
  readonly scalesAt: number
}

/** A linear layer, or some rows of the head. */
export interface Int8Layer {
  readonly source: FrozenLayer['weight']
  readonly forward: Int8Matrix
  /** The transposed matrix for the backward pass. The head has none. */
  readonly backward?: Int8Matrix
}

/** Layers that have the same input. */
export interface Int8Group {
  readonly layers: readonly Int8Layer[]
  readonly inputs: number
  /** The factor for each input channel, by which its weights were divided. */
  readonly smoothingAt: number
  /** For the head, the mean of its rows, which was subtracted from them. */
  readonly meanAt?: number
}

export interface Int8Layout {
  /** The groups, keyed by the offset of their first layer in the base. */
  readonly groups: ReadonlyMap<number, Int8Group>
  /** The result of the accuracy check, as one float32. */
  readonly divergenceAt: number
  readonly bytes: number
}

export function int8Layout({ tensors }: Pick<Base, 'tensors'>): Int8Layout {
  let end = 0
  const reserve = (bytes: number): number => {
    const at = Math.ceil(end / ALIGNMENT) * ALIGNMENT
    end = at + bytes
    return at
  }
  const floats = (count: number) => reserve(count * Float32Array.BYTES_PER_ELEMENT)
  const matrix = (inputs: number, outputs: number, block: number): Int8Matrix => ({
    inputs,
    outputs,
    // A block has to be a power of 2 that divides the inputs.
    block: Math.min(block, inputs & -inputs),
    panel: panelOf(outputs),
    weightsAt: reserve(inputs * outputs),
    scalesAt: floats(outputs),
  })
  const group = (sources: readonly Int8Layer['source'][], isHead = false): Int8Group => {
    const layers = sources.map((source) => {
      const [inputs, outputs] = source.transposed ? source.shape.toReversed() : source.shape
      return {
        source,
        forward: matrix(inputs, outputs, ROTATION.forward),
        ...(!isHead && { backward: matrix(outputs, inputs, ROTATION.backward) }),
      }
    })
    const { inputs } = layers[0].forward
    return { layers, inputs, smoothingAt: floats(inputs) }
  }

  const named = (name: string) => tensors.filter(({ ours }) => ours.name === name)
  const linear = new Set(tensors.filter(isLinear).map(({ ours }) => ours.name))
  const [head] = [...named('embedding.head'), ...named('embedding.tokens')]
  const rows = Math.min(HEAD.maxRows, ALIGNMENT * Math.ceil(head.shape[0] / HEAD.minParts / ALIGNMENT))
  const parts = rowRanges(head, rows).map((part) => ({ ...part, transposed: true }))
  const groups = [
    ...Array.from(linear, (name) => group(named(name))),
    { ...group(parts, true), meanAt: floats(head.shape[1]) },
  ]
  return {
    groups: new Map(groups.map((one) => [one.layers[0].source.offset, one])),
    divergenceAt: floats(1),
    bytes: end,
  }
}
