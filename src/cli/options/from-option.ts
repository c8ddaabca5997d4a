// The option `--from`, which `up`, `peer`, `lab` and `plan` share.

import { Option } from 'commander'
import { UserError } from '../../base/user-error.js'
import { optionTable } from '../../peer/options/table.js'
import type { SwarmDocument } from '../../protocol/swarmfile/document.js'
import { group } from '../../protocol/swarmfile/unvalidated.js'
import type { Io } from '../io.js'
import { noteOn } from '../output/progress.js'
import { fetchModelArgument } from './model-argument.js'
import type { RunOptions } from './run-options.js'
import { unsetDefaultModelKeys } from './usual-model.js'

export interface FromOption {
  readonly from?: string
}

export const fromOption = (): Option =>
  new Option(
    '--from <folder>',
    'starts from a trained model, with its sizes and tokenizer: a run folder, a folder written by `skein export`, a language model saved by transformers, adapters saved by PEFT, or hf://OWNER/NAME from Hugging Face; example: --from runs/trio/export',
  )

type ModelRequest = FromOption & Pick<RunOptions, 'set'> & Partial<Pick<RunOptions, 'maxMemory' | 'command'>>

/** The values of `--set` that it stands for. A model from Hugging Face is downloaded. */
export async function assignmentsFrom(
  { from: model, set, maxMemory, command }: ModelRequest,
  document: SwarmDocument,
  io: Io,
): Promise<readonly string[]> {
  if (model === undefined) return []
  if (command !== undefined)
    throw new UserError('usage', '--from: your program loads its own model', 'leave it out')
  const { checkBeforeDownload, warmStartAssignments } = await import('./warm-start-options.js')
  const limit = maxMemory === undefined ? null : optionTable.maxMemory.convert(maxMemory)
  const accept = (config: string) => checkBeforeDownload(model, config, { document, set }, limit)
  return warmStartAssignments(await fetchModelArgument(model, io, accept), { document, set }, noteOn(io))
}

/** The model that `run.warmStart` names, and whether the file describes one itself. */
export function warmStartIn(
  document: SwarmDocument,
  set: readonly string[],
): FromOption & { readonly hasModel: boolean } {
  const usual = unsetDefaultModelKeys(document.written)
  const { warmStart, model } = group(document.with([...usual, ...set]).value.run)
  return {
    ...(typeof warmStart === 'string' && { from: warmStart }),
    hasModel: Object.keys(group(model)).length > 0,
  }
}
