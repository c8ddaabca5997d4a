// A cost model for Muon: which matrices it orthogonalizes, and how much longer that makes a step. The optimizer itself
// is in src/training/model/muon.ts.
import { sum } from '../../base/statistics.js'
import { gptPresets } from '../swarmfile/gpt-presets.js'
import { type LlamaSizes, llamaPresets } from '../swarmfile/llama-presets.js'
import type { ModelChoice } from '../swarmfile/model-schema.js'
import type { RunConfig } from '../swarmfile/run-schema.js'

/** Muon has to know which tensors are the blocks' matrices and which are fused. Only these kinds define that. */
export const supportsMuon = ({ kind }: { readonly kind: string }): boolean =>
  kind === 'gpt' || kind === 'llama'

/** The sizes of a decoder's block. A GPT has neither `keyHeads` nor `hidden`. */
export type BlockSizes = Pick<LlamaSizes, 'width' | 'heads' | 'headSize'> &
  Partial<Pick<LlamaSizes, 'keyHeads' | 'hidden'>>

/** A tensor that holds one matrix, or several that are concatenated along their columns. */
export interface FusedMatrices {
  readonly rows: number
  /** The number of columns of each matrix. */
  readonly columns: readonly number[]
}

/** Returns the shapes of a block's weights, keyed by their names within the block. */
export function blockWeights(sizes: BlockSizes): Readonly<Record<string, FusedMatrices>> {
  const { width, heads, keyHeads = heads, headSize = width / heads, hidden } = sizes
  const [queries, keys] = [heads * headSize, keyHeads * headSize]
  const mlp = hidden === undefined ? [4 * width] : [hidden, hidden]
  return {
    'attention.in.weight': { rows: width, columns: [queries, keys, keys] },
    'attention.out.weight': { rows: queries, columns: [width] },
    'mlp.in.weight': { rows: width, columns: mlp },
    'mlp.out.weight': { rows: mlp[0], columns: [width] },
  }
}

/**
 * Divides the five Newton-Schulz iterations into groups, and returns the size of each group. The iterations of a group
 * work on the Gram matrix alone, which takes fewer operations if one side of the matrix is over 1.5 times the other. A
 * group of more than three would lose the small singular values to float32 rounding.
 */
export const newtonSchulzGroups = (small: number, large: number): readonly number[] =>
  large > 1.5 * small ? [3, 2] : [1, 1, 1, 1, 1]

/** Counts the multiply-adds that it takes to orthogonalize one matrix. */
function multiplyAdds(rows: number, columns: number): number {
  const [small, large] = [Math.min(rows, columns), Math.max(rows, columns)]
  return sum(
    newtonSchulzGroups(small, large).map((steps) => small ** 2 * (2 * large + (4 * steps - 3) * small)),
  )
}

/**
 * The costs other than matrix products, in equivalent multiply-adds. They were fitted to the CPU time of `onnx-cpu`.
 */
const OVERHEAD = {
  /** The cost per token, block and element of the residual stream. */
  value: 1350,
  /** The fixed costs per step of launching the operators of one block, and those of Muon. */
  block: 20e6,
  muon: 25e6,
}

/**
 * Estimates the time of a local step on a CPU, relative to a step with AdamW.
 *
 * @param vocabulary the vocabulary size, by default that of the byte tokenizer
 */
export function stepCost(run: TrainedBy, vocabulary = 256): number {
  // The matrices of adapters are so thin that their update takes little of a step.
  if (run.inner.method !== 'muon' || run.adapter !== undefined) return 1
  const { rows, launches, muon } = workOfStep(run, vocabulary)
  return 1 + muon / (rows + launches)
}

/** Assumed for models that the cost model does not cover. */
const usualFixedShare = 0.2

/** Estimates the fraction of a step's time that does not shrink with the batch. */
export function fixedShareOfStep(run: TrainedBy): number {
  if (!supportsMuon(run.model) || run.adapter !== undefined) return usualFixedShare
  const { rows, launches, muon } = workOfStep(run, 256)
  const fixed = launches + (run.inner.method === 'muon' ? muon : 0)
  return fixed / (fixed + rows)
}

type TrainedBy = Pick<RunConfig, 'model' | 'adapter' | 'inner'>

/** The multiply-adds of a step: for the rows of its batch, for launching its operators, and for Muon. */
function workOfStep({ model, inner: { batch } }: TrainedBy, vocabulary: number) {
  const sizes = sizesOf(model)
  const { width, layers, context } = sizes
  const weights = blockWeights(sizes)
  const total = (of: (rows: number, columns: number) => number) =>
    sum(Object.values(weights).flatMap(({ rows, columns }) => columns.map((one) => of(rows, one))))
  const attention = 1.5 * context * weights['attention.out.weight'].rows
  // The backward pass has two products for each one of the forward pass.
  const block = 3 * (total((rows, columns) => rows * columns) + attention) + OVERHEAD.value * width
  const token = layers * block + 3 * vocabulary * width
  return {
    rows: batch * context * token,
    launches: layers * OVERHEAD.block,
    muon: layers * total(multiplyAdds) + OVERHEAD.muon,
  }
}

/** Returns the sizes of a model's preset, overridden by any sizes that the model sets itself. */
export function sizesOf(model: ModelChoice): BlockSizes & Pick<LlamaSizes, 'layers' | 'context'> {
  const presets: Readonly<Record<string, ReturnType<typeof sizesOf>>> =
    model.kind === 'llama' ? llamaPresets : gptPresets
  if (!supportsMuon(model) || !Object.hasOwn(presets, model.preset))
    throw new Error(`Muon cannot train a model of the kind ${model.kind} with the preset ${model.preset}`)
  const given = Object.entries(model).filter(([, value]) => value !== undefined)
  return { ...presets[model.preset], ...Object.fromEntries(given) }
}
