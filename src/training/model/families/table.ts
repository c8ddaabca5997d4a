// The table of a family's tensors. Parameters, adapters, Muon's matrices and all exports follow from it.
import { mapValues } from '../../../base/records.js'

export interface Entry {
  /** The parameter that holds it. Entries with the same parameter are stored side by side. */
  readonly parameter: string
  /** Its name and shape in transformers. */
  readonly name: string
  readonly shape: readonly number[]
  /** Whether this is the matrix [out, in] of a linear layer. */
  readonly isLinear?: boolean
  /** For a linear layer that fuses several, the outputs of each. */
  readonly outputs?: readonly number[]
  /** Whether this is a norm that multiplies by 1 plus its weight. */
  readonly isZeroCentered?: boolean
  /** Whether this is a linear layer whose inputs may exceed the range of float16. */
  readonly hasLargeInputs?: boolean
  /** Its name in GGUF. If there are several, its rows are split evenly among them. */
  readonly gguf: readonly string[]
  /** For each row or column in GGUF, its index in transformers. */
  readonly ggufRow?: (row: number) => number
  readonly ggufColumn?: (column: number) => number
  readonly ggufValue?: (value: number) => number
}

export type Table = Readonly<Record<string, Entry>>

const entry =
  (role: string, suffix: string, rest?: Partial<Entry>) =>
  (parameter: string, name: string, gguf: string, ...shape: number[]): Entry => ({
    parameter: parameter + role,
    name: name + suffix,
    gguf: [gguf + suffix],
    shape,
    ...rest,
  })

export const linear = entry('.weight', '.weight', { isLinear: true })
export const bias = entry('.bias', '.bias')
export const norm = entry('.gain', '.weight')
export const embedding = entry('', '.weight')
/** The kernel of a depthwise convolution: [channels, 1, taps]. */
export const taps = entry('.taps', '.weight')
export const vector = entry('', '')

export const outputsOf = ({ outputs, shape }: Entry): readonly number[] => outputs ?? [shape[0]]

/** Makes a norm multiply by 1 + weight. The parameter is renamed, since a `.gain` would be initialized to 1. */
export const zeroCentered = (usual: Entry): Entry => ({
  ...usual,
  parameter: usual.parameter.replace(/gain$/, 'delta'),
  isZeroCentered: true,
  ggufValue: (value) => value + 1,
})

export const withZeroCenteredNorms = (table: Table): Table =>
  mapValues(table, (one) => (one.parameter.endsWith('.gain') ? zeroCentered(one) : one))
