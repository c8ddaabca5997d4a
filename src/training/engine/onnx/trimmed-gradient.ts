// The gradient of adapters as one program that skips the padding of packed rows, so a step costs what its tokens cost.
// A program for each length would take a second to compile, and keep memory of its own.

import { maxRowUse, type RowSize } from '../../../protocol/inner/packed-row.js'
import { familyOf } from '../../model/families/families.js'
import type { Model } from '../../model/model.js'
import { LONGEST_KEPT, QUERY_BLOCKS } from '../../model/operations/attention.js'
import { LONGEST_KEPT_SPARSE, sparseBlocks } from '../../model/operations/sparse-attention.js'
import { frozenBlocks } from '../../model/operations/tied-cross-entropy.js'
import { productsOf, type Recorded, resizable } from '../trace/resizable.js'
import { rewrite } from '../trace/rewrite.js'
import { scatterByProduct } from '../trace/scatter.js'
import { traceGradient } from './programs.js'

/**
 * The graph is traced twice, with these two block lengths. They are distinct primes, so comparing the traces shows which
 * size each number depends on. The pair for slots is chosen so that attention takes the same form as for the whole row.
 */
const primes = {
  short: [107, 109],
  sparse: [59, 61],
  long: [521, 523],
  targets: [1061, 1063],
  replayed: [1091, 1093],
}
const kinds = ['slots', 'targets', 'replayed'] as const

/** Adds the number of rows that a head in int8 takes at once. */
const withHeadRows = ([slots, targets, replayed]: readonly number[]) => [
  slots,
  targets,
  replayed,
  targets + replayed,
]

export async function traceTrimmedGradient(model: Model, size: RowSize, rows: number) {
  const { int8, decoder } = model
  const hasChunks = int8 || (decoder?.kind === 'llama' && familyOf(decoder.config).hasChunks)
  const blocks = {
    slots: hasChunks ? sparseBlocks(size.slots) : QUERY_BLOCKS,
    targets: int8 ? 1 : frozenBlocks(rows * size.targets, model.vocabulary),
    replayed: 1,
  }
  const longestKept = int8 ? LONGEST_KEPT_SPARSE : LONGEST_KEPT
  const short = hasChunks ? primes.sparse : primes.short
  const lengths = { ...primes, slots: size.slots <= longestKept ? short : primes.long }
  const record = async (turn: number): Promise<Recorded> => {
    const sizes = kinds.map((kind) => lengths[kind][turn])
    const [slots, targets, replayed] = kinds.map((kind, i) => blocks[kind] * sizes[i])
    const trim = { used: { slots, targets, replayed }, blocks }
    const graph = await traceGradient({ ...model, loss: (p, batch) => model.loss(p, batch, trim) }, rows)
    // Lowered here already, as it adds constants that depend on the sizes.
    return { graph: rewrite(graph, [scatterByProduct]), sizes: withHeadRows(sizes) }
  }
  return {
    graph: resizable(await record(0), await record(1)),
    /** The graph's input `SIZES` for a batch. */
    sizesFor: (tokens: Int32Array) => {
      const used = maxRowUse(tokens, size)
      return productsOf(withHeadRows(kinds.map((kind) => Math.max(1, Math.ceil(used[kind] / blocks[kind])))))
    },
  }
}
