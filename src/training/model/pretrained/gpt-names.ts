// The names that transformers gives the parameters of GPT-2 and GPT-Neo.
import type { PlacedTensor } from '../../../protocol/vectors/layout.js'
import type { ModelConfig } from '../config.js'
import { layoutOf } from '../parameters.js'
import { type Counterpart, type Names, sideBySide } from './decoder.js'

/** Keyed by the part of a block. */
const gpt2Parts: Readonly<Record<string, readonly string[]>> = {
  'attention.norm': ['ln_1'],
  'attention.in': ['attn.c_attn'],
  'attention.out': ['attn.c_proj'],
  'mlp.norm': ['ln_2'],
  'mlp.in': ['mlp.c_fc'],
  'mlp.out': ['mlp.c_proj'],
}

/** GPT-Neo has separate queries, keys and values. */
const neoParts: typeof gpt2Parts = {
  ...gpt2Parts,
  'attention.in': ['attn.attention.q_proj', 'attn.attention.k_proj', 'attn.attention.v_proj'],
  'attention.out': ['attn.attention.out_proj'],
}

const outsideOfBlocks: Readonly<Record<string, string>> = {
  'embedding.tokens': 'wte.weight',
  'embedding.positions': 'wpe.weight',
  'norm.gain': 'ln_f.weight',
  'norm.offset': 'ln_f.bias',
}

export function gptNames(config: ModelConfig): Names {
  const layout = layoutOf(config)
  return {
    layout,
    prefix: 'transformer.',
    embedding: outsideOfBlocks['embedding.tokens'],
    counterparts: layout.tensors.flatMap((ours) => counterpartsOf(ours, config)),
  }
}

function counterpartsOf(ours: PlacedTensor, { family }: ModelConfig): Counterpart[] {
  const { name, shape } = ours
  const width = shape[shape.length - 1]
  const [, block, part, role] = /^block\.(\d+)\.(.+)\.(\w+)$/.exec(name) ?? []
  if (block === undefined) return sideBySide(ours, [{ name: outsideOfBlocks[name], columns: width }], false)
  const names = (family === 'gpt-neo' ? neoParts : gpt2Parts)[part]
  const theirs = role === 'weight' || role === 'gain' ? 'weight' : 'bias'
  return sideBySide(
    ours,
    names.map((their) => ({ name: `h.${block}.${their}.${theirs}`, columns: width / names.length })),
    family === 'gpt-neo' && role === 'weight',
  )
}
