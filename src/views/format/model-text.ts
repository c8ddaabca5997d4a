// Names the model of a run and says how it is trained, for every view.
import { isExternal } from '../../protocol/swarmfile/external.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'

/** @param base as in the record `run-started` */
export function modelName({ model }: RunConfig, base?: string): string {
  if (base !== undefined) return base
  if (isExternal({ model })) return 'PyTorch'
  // With sizes of its own, a model only takes defaults from its preset.
  const isPreset = [model.width, model.layers, model.module].every((own) => own === undefined)
  return isPreset ? model.preset : model.kind
}

/** Such as `SmolLM2-135M`, `adapters`, `private`. */
export const modelFacts = (config: RunConfig, base?: string): string[] => [
  modelName(config, base),
  ...(config.adapter === undefined ? [] : ['adapters']),
  ...(isPrivate(config) ? ['private'] : []),
]
