// The models for measuring engines, by name, and the number of operations in their training steps.

import { keysOf } from '../../../base/records.js'
import { UserError } from '../../../base/user-error.js'
import { gptPresets } from '../../../protocol/swarmfile/gpt-presets.js'
import { nearest } from '../../../protocol/swarmfile/nearest.js'
import { type ModelConfig, resolveModel, type SizesChoice } from '../../../training/model/config.js'
import type { LlamaConfig } from '../../../training/model/families/family.js'
import { llamaLayout, resolveLlama } from '../../../training/model/llama-sizes.js'
import { layoutOf } from '../../../training/model/parameters.js'

export interface Size {
  readonly name: string
  readonly model: ModelConfig
  /** Makes it a Llama with the sizes of `model` and these. */
  readonly llama?: Pick<LlamaConfig, 'keyHeads' | 'hidden'>
  /** Sequences in a step. */
  readonly batch: number
}

/** Batch size and vocabulary (bytes) for presets. */
const PRESET_BATCH = 8
const PRESET_VOCABULARY = 256

const gpts: readonly Size[] = [
  sizeOf('a', { width: 128, layers: 4, heads: 4, context: 128 }, 256, 8),
  sizeOf('b', { width: 256, layers: 6, heads: 8, context: 256 }, 4096, 8),
  sizeOf('c', { width: 512, layers: 8, heads: 8, context: 512 }, 32_000, 4),
]
const presets = keysOf(gptPresets).map((preset) => ({
  name: preset,
  model: resolveModel({ preset }, PRESET_VOCABULARY),
  batch: PRESET_BATCH,
}))
const sizes: readonly Size[] = [...gpts, ...presets, ...gpts.map(asLlama)]

/** The sizes a, b and c, the presets of swarm files, and the Llamas. */
export const sizeNames: readonly string[] = sizes.map(({ name }) => name)

/** @throws UserError that lists the available sizes */
export function parseSize(name: string): Size {
  const size = sizes.find((candidate) => candidate.name === name)
  if (size !== undefined) return size
  const near = name.length > 1 ? nearest(name, sizeNames) : null
  const meant = near === null ? '' : `did you mean ${near}? `
  throw new UserError('usage', `there is no size ${name}`, `${meant}use any of: ${sizeNames.join(', ')}`)
}

function sizeOf(name: string, choice: Omit<SizesChoice, 'preset'>, vocabulary: number, batch: number): Size {
  return { name, model: resolveModel({ preset: 'nano', ...choice }, vocabulary), batch }
}

/** Two queries share a key, and the Llama has as many weights in a layer as the GPT. */
function asLlama({ name, model, batch }: Size): Size {
  return {
    name: `llama-${name}`,
    model,
    llama: { keyHeads: model.heads / 2, hidden: 3 * model.width },
    batch,
  }
}

/** Null for a GPT. */
export function llamaOf({ model, llama }: Pick<Size, 'model' | 'llama'>): LlamaConfig | null {
  return llama === undefined ? null : resolveLlama({ preset: 'nano', ...model, ...llama }, model.vocabulary)
}

export function parametersOf(size: Size): number {
  const llama = llamaOf(size)
  return (llama === null ? layoutOf(size.model) : llamaLayout(llama)).size
}

/** Number of tokens predicted in a step. */
export const tokensOf = ({ model, batch }: Size): number => batch * model.context

/**
 * Floating-point operations in a step's matrix products: 2 per multiply-add, once forward and twice backward.
 * As usual, attention counts in full although half of it is masked.
 */
export function flopsOf(size: Size): number {
  const { vocabulary: V, width: D, context: T, layers, heads, headSize } = size.model
  const A = heads * headSize
  const tokens = tokensOf(size)
  const keys = (size.llama?.keyHeads ?? heads) * headSize
  const mlp = size.llama === undefined ? 8 * D * D : 3 * D * size.llama.hidden
  const weights = layers * (2 * D * (A + keys) + mlp) + V * D
  const attention = layers * 2 * A * T
  return 3 * 2 * tokens * (weights + attention)
}
