// Builds the metadata of a checkpoint, which describes the model, tokenizer and origin of its parameters.

import type { RunId, Version } from '../../base/ids.js'
import { chatml, chatmlFor } from '../../data/chat/chatml.js'
import type { Tokenizer } from '../../data/tokenizers/tokenizer.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import { portableModel } from '../../training/model/custom/load.js'
import type { RunFigures } from '../setup.js'
import type { CheckpointMetadata } from './checkpoints.js'
import type { TrainingFacts } from './training-facts.js'

export interface MetadataSource {
  readonly id: RunId
  readonly genesis: Pick<Genesis, 'run' | 'data' | 'warmStart' | 'base' | 'frozen' | 'handover'>
  readonly figures: Pick<RunFigures, 'model'>
  /** The run's tokenizer; null if the run does not train on text. */
  readonly tokenizer: Tokenizer | null
  readonly training?: (version: Version) => TrainingFacts
}

/** @param loss null if this version was not validated */
export function metadataOf(
  {
    id,
    genesis: { run, data, warmStart, base, frozen },
    figures: { model },
    tokenizer,
    training,
  }: MetadataSource,
  version: Version,
  loss: number | null,
  firstLoss: number | null = null,
): CheckpointMetadata {
  const sizes = { ...portableModel(run.model), vocabulary: model.vocabulary, sample: data.sample }
  const template = templateOfRun({ run, data }, tokenizer)
  const { specialTokens } = run.data
  return {
    run: id,
    version,
    model: sizes,
    tokenizer: tokenizer?.name ?? run.data.tokenizer,
    loss,
    ...(firstLoss !== null && { firstLoss }),
    ...(template !== undefined && { template }),
    ...(specialTokens !== undefined && { specialTokens }),
    ...(frozen !== undefined && { adapted: { adapter: run.adapter, frozen } }),
    // A run that started from parameters has a base, even if its genesis does not name it.
    origin: {
      base: base ?? (warmStart === undefined ? undefined : {}),
      data,
      ...(training && { training: training(version) }),
    },
  }
}

/** Returns a run's chat template, or undefined if it has none. */
export function templateOfRun(
  { run, data }: MetadataSource['genesis'],
  tokenizer: Tokenizer | null,
): string | undefined {
  const defaultTemplate = tokenizer ? chatmlFor(tokenizer) : chatml
  return run.data.template ?? (data.learned === 'answers' ? defaultTemplate : undefined)
}
