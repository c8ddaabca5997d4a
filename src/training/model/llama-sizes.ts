// The sizes and parameters of a decoder like Llama, of any family.
import { sum } from '../../base/statistics.js'
import { UserError } from '../../base/user-error.js'
import type { RowSize } from '../../protocol/inner/packed-row.js'
import { llamaPresets, unfittingHeads } from '../../protocol/swarmfile/llama-presets.js'
import type { ModelChoice } from '../../protocol/swarmfile/model-schema.js'
import { type Layout, layOut } from '../../protocol/vectors/layout.js'
import { type Architecture, textRows } from './architecture.js'
import { families, familyOf } from './families/families.js'
import type { Json, LlamaConfig } from './families/family.js'
import { type Entry, embedding, norm } from './families/table.js'
import { initialOf } from './parameters.js'
import { presetOf } from './preset.js'
import { type Names, sideBySide } from './pretrained/decoder.js'

export type LlamaChoice = Omit<ModelChoice, 'kind'>

/** @throws UserError if the sizes do not fit together, or the options do not fit the family */
export function resolveLlama(choice: LlamaChoice, vocabulary: number): LlamaConfig {
  const preset = presetOf(llamaPresets, choice.preset, 'llama')
  const { width = preset.width, heads = preset.heads, keyHeads = preset.keyHeads, rope } = choice
  const headSize = choice.headSize ?? preset.headSize ?? width / heads
  const problem = unfittingHeads(choice)
  if (problem !== null) throw new UserError('config', `the model's ${problem.text}`, problem.remedy)
  const context = choice.context ?? preset.context
  const config: LlamaConfig = {
    ...{ variant: choice.variant ?? 'llama', vocabulary, width, heads, keyHeads, headSize },
    layers: choice.layers ?? preset.layers,
    hidden: choice.hidden ?? preset.hidden,
    context,
    positions: Math.max(context, rope?.positions ?? 0),
    theta: rope?.theta ?? preset.theta ?? 10_000,
    scaling: rope?.scaling ?? null,
    epsilon: choice.normEpsilon ?? 1e-5,
    ownHead: choice.ownHead ?? false,
    options: optionsOf(choice),
  }
  const longest = familyOf(config).maxContext?.(config) ?? context
  if (context <= longest) return config
  throw new UserError(
    'config',
    `this ${config.variant} encodes positions differently beyond ${longest} tokens, which skein does not implement`,
    `use --set run.model.context=${longest}; or let transformers train it, with --set run.model.kind=transformers`,
  )
}

function optionsOf({ variant = 'llama', options: given = {} }: LlamaChoice): Json {
  const { data = {}, error } = families[variant].options?.safeParse(given) ?? {}
  const key = error?.issues[0].path[0] ?? Object.keys(given).find((key) => !Object.hasOwn(data, key))
  if (key === undefined) return data
  const why = error?.issues[0].message ?? `the variant ${variant} has no such option`
  throw new UserError('config', `run.model.options.${String(key)}: ${why}`, 'correct it, or leave it out')
}

export function llamaArchitecture(config: LlamaConfig, packed?: RowSize): Architecture {
  const { vocabulary, context, layers } = config
  const layout = llamaLayout(config)
  return {
    layout,
    ...textRows(context, packed),
    vocabulary,
    initial: (seed) => initialOf(layout, layers, seed),
  }
}

export function finalNorm(config: LlamaConfig): Entry {
  const usual = norm('norm', 'norm', 'output_norm', config.width)
  return familyOf(config).finalNorm?.(usual) ?? usual
}

/** The tensors of the whole model. */
export function entriesOf(config: LlamaConfig): Entry[] {
  const { vocabulary, width, layers, ownHead } = config
  const blocks = Array.from({ length: layers }, (_, layer) =>
    Object.values(familyOf(config).tensors(config, layer)).map((entry) => ({
      ...entry,
      parameter: `block.${layer}.${entry.parameter}`,
      name: `layers.${layer}.${entry.name}`,
      gguf: entry.gguf.map((name) => `blk.${layer}.${name}`),
    })),
  )
  return [
    embedding('embedding.tokens', 'embed_tokens', 'token_embd', vocabulary, width),
    ...blocks.flat(),
    finalNorm(config),
    ...(ownHead ? [embedding('embedding.head', 'lm_head', 'output', vocabulary, width)] : []),
  ]
}

/** Linear layers are stored as [in, out]. Weight decay applies only to matrices. */
export function llamaNames(config: LlamaConfig): Names {
  const partsOf = Map.groupBy(entriesOf(config), ({ parameter }) => parameter)
  const shapeOf = ({ shape, isLinear }: Entry) => (isLinear ? shape.toReversed() : shape)
  const columnsOf = (entry: Entry) => shapeOf(entry).at(-1)!
  const layout = layOut(
    Array.from(partsOf, ([name, parts]) => {
      const shape = shapeOf(parts[0]).with(-1, sum(parts.map(columnsOf)))
      return { name, shape, decayed: shape.length === 2 }
    }),
  )
  const counterparts = layout.tensors.flatMap((ours) => {
    const parts = partsOf.get(ours.name)!.map((part) => ({ ...part, columns: columnsOf(part) }))
    return sideBySide(ours, parts, parts[0].isLinear === true)
  })
  return { layout, prefix: 'model.', embedding: counterparts[0].name, counterparts }
}

export const llamaLayout = (config: LlamaConfig): Layout => llamaNames(config).layout
