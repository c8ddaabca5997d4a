// The table of a family's tensors. Parameters, adapters, Muon's matrices and all exports follow from it.

export interface Entry {
  /** The parameter that holds it. Entries with the same parameter are stored side by side. */
  readonly parameter: string
  /** Its name and shape in transformers. */
  readonly name: string
  readonly shape: readonly number[]
  /** Set for the matrix [out, in] of a linear layer. */
  readonly isLinear?: boolean
  readonly gguf: string
  /** For each row in GGUF, its index in transformers. */
  readonly ggufRow?: (row: number) => number
}

export type Table = Readonly<Record<string, Entry>>

const entry =
  (role: string, suffix: string, rest?: Partial<Entry>) =>
  (parameter: string, name: string, gguf: string, ...shape: number[]): Entry => ({
    parameter: parameter + role,
    name: name + suffix,
    gguf: gguf + suffix,
    shape,
    ...rest,
  })

export const linear = entry('.weight', '.weight', { isLinear: true })
export const bias = entry('.bias', '.bias')
export const norm = entry('.gain', '.weight')
export const embedding = entry('', '.weight')
