// Every kind of model, ready to be trained.

import { maskedRowSize } from '../../protocol/inner/document-mask.js'
import type { RowSize } from '../../protocol/inner/packed-row.js'
import type { Adapted, TrainerSetup } from '../../protocol/ports/trainer.js'
import type { ModelChoice } from '../../protocol/swarmfile/model-schema.js'
import { adapted } from './adapters/adapted.js'
import { predictionsOf } from './config.js'
import { customModel } from './custom/custom.js'
import { gpt } from './gpt.js'
import { type DataShape, resolveAny } from './kinds.js'
import { llama } from './llama.js'
import { mlp } from './mlp.js'
import type { DecoderModel, Model } from './model.js'
import { quadratic } from './quadratic.js'
import { resnet } from './resnet.js'

/** The model of a trainer, whose rows may be packed for replay or for the document mask. */
export function trainedModel({ model, tokens, adapted, replay, documentEnd }: TrainerSetup): Model {
  const masked = documentEnd === undefined ? undefined : maskedRowSize(predictionsOf(model))
  return modelOf(model, tokens, adapted, replay?.row ?? masked)
}

/** @throws UserError if the sizes do not fit together, or do not fit the data */
export function modelOf(
  choice: ModelChoice,
  data: DataShape,
  frozen?: Adapted,
  row: RowSize | undefined = data.packing?.row,
): Model {
  const any = resolveAny(choice, data)
  const withBase = (whole: DecoderModel): Model => (frozen === undefined ? whole : adapted(whole, frozen))
  switch (any.kind) {
    case 'gpt':
      return withBase(gpt(any.config, row))
    case 'llama':
      return withBase(llama(any.config, row))
    case 'own':
      return customModel(any.config, any.module)
    case 'resnet':
      return resnet(any.config)
    case 'mlp':
      return mlp(any.config)
    case 'quadratic':
      return quadratic(any.config)
  }
}
