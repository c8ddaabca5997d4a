// Decoders that Hugging Face's transformers has an architecture for, and how it names their parameters.
import type { Layout, PlacedTensor } from '../../../protocol/vectors/layout.js'
import type { ModelConfig } from '../config.js'
import type { LlamaConfig } from '../families/family.js'

/** The kinds of models that transformers supports, with their sizes. */
export type Decoder =
  | { readonly kind: 'gpt'; readonly config: ModelConfig }
  | { readonly kind: 'llama'; readonly config: LlamaConfig }

/** A tensor of transformers corresponds to some columns of one of skein's. */
export interface Counterpart {
  /** Its name without the prefix. */
  readonly name: string
  readonly shape: readonly number[]
  readonly ours: PlacedTensor
  readonly firstColumn: number
  /** Most layers store their weights as [out, in]; those of GPT-2 as [in, out], as here. */
  readonly transposed: boolean
}

export interface Names {
  readonly layout: Layout
  /** Prefix of the names in a model with a head; without a head, there is none. */
  readonly prefix: string
  /** Their name for the token embedding. */
  readonly embedding: string
  readonly counterparts: readonly Counterpart[]
}

/**
 * The head's name in every architecture, without a prefix. It is tied to the token embedding unless it is a
 * separate parameter.
 */
export const HEAD = 'lm_head.weight'

/** Several tensors that are side by side in one of skein's, each with `columns` columns. */
export function sideBySide(
  ours: PlacedTensor,
  parts: readonly { readonly name: string; readonly columns: number }[],
  transposed: boolean,
): Counterpart[] {
  let firstColumn = 0
  return parts.map(({ name, columns }) => {
    const rows = ours.shape.slice(0, -1)
    const shape = transposed ? [columns, ...rows] : [...rows, columns]
    const counterpart = { name, shape, ours, firstColumn, transposed }
    firstColumn += columns
    return counterpart
  })
}
