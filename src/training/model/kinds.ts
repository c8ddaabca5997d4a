// What is known about every kind of model without loading tensors.

import { UserError } from '../../base/user-error.js'
import type { TokenSplit } from '../../protocol/ports/trainer.js'
import type { AdapterConfig } from '../../protocol/swarmfile/adapter-schema.js'
import { isExternal } from '../../protocol/swarmfile/external.js'
import type { ModelChoice } from '../../protocol/swarmfile/model-schema.js'
import { elements } from '../../protocol/vectors/layout.js'
import { loraArchitecture } from './adapters/lora.js'
import type { Architecture } from './architecture.js'
import { type ModelConfig, predictionsOf, resolveModel, sizesOf } from './config.js'
import type { CustomModule } from './custom/exports.js'
import { customArchitecture, customModule } from './custom/load.js'
import { externalArchitecture } from './external.js'
import type { LlamaConfig } from './families/family.js'
import { llamaArchitecture, resolveLlama } from './llama-sizes.js'
import { type MlpConfig, mlpArchitecture, resolveMlp } from './mlp-sizes.js'
import { gptArchitecture } from './parameters.js'
import type { Decoder } from './pretrained/decoder.js'
import { type QuadraticConfig, quadraticArchitecture } from './quadratic-sizes.js'
import { type ResnetConfig, resnetArchitecture, resolveResnet } from './resnet-sizes.js'

/** What determines the sizes of a model, besides the user's choice. */
export type DataShape = Pick<TokenSplit, 'vocabulary' | 'sample' | 'packing'>

/** Sizes for each kind of model. */
export type AnyConfig =
  | { readonly kind: 'gpt'; readonly config: ModelConfig }
  | { readonly kind: 'llama'; readonly config: LlamaConfig }
  | { readonly kind: 'own'; readonly config: ModelConfig; readonly module: CustomModule }
  | { readonly kind: 'resnet'; readonly config: ResnetConfig }
  | { readonly kind: 'mlp'; readonly config: MlpConfig }
  | { readonly kind: 'quadratic'; readonly config: QuadraticConfig }

/** @throws UserError if the sizes do not fit together, or do not fit the data */
export function resolveAny(choice: ModelChoice, { vocabulary, sample = [] }: DataShape): AnyConfig {
  switch (choice.kind) {
    case 'gpt':
      return { kind: 'gpt', config: resolveModel(choice, vocabulary) }
    case 'llama':
      return { kind: 'llama', config: resolveLlama(choice, vocabulary) }
    case 'own':
      return { kind: 'own', config: sizesOf(choice, vocabulary), module: customModule(choice.module) }
    case 'resnet':
      return { kind: 'resnet', config: resolveResnet(choice, vocabulary, sample) }
    case 'mlp':
      return { kind: 'mlp', config: resolveMlp(choice, vocabulary, elements(sample)) }
    case 'quadratic':
      return { kind: 'quadratic', config: { dimensions: elements(sample) } }
    case 'transformers':
    case 'loop':
      throw new UserError(
        'usage',
        `a model of the kind ${choice.kind} is computed in another process, which this command does not start`,
        'train it with skein up, skein peer or skein join',
      )
  }
}

export function architectureOf(choice: ModelChoice, data: DataShape, adapter?: AdapterConfig): Architecture {
  if (isExternal({ model: choice })) return externalArchitecture(predictionsOf(choice), data.vocabulary)
  const any = resolveAny(choice, data)
  const trained = (whole: Architecture, decoder: Decoder) =>
    adapter === undefined ? whole : loraArchitecture(whole, decoder, adapter)
  switch (any.kind) {
    case 'gpt':
      return trained(gptArchitecture(any.config, data.packing?.row), any)
    case 'llama':
      return trained(llamaArchitecture(any.config, data.packing?.row), any)
    case 'own':
      return customArchitecture(any.config, any.module)
    case 'resnet':
      return resnetArchitecture(any.config)
    case 'mlp':
      return mlpArchitecture(any.config)
    case 'quadratic':
      return quadraticArchitecture(any.config)
  }
}
