// `--checkpoint`, of the commands that use a trained model or go back to one.

import { InvalidArgumentError, Option } from 'commander'
import type { CheckpointChoice } from '../../peer/checkpoints/chosen-checkpoint.js'

export interface CheckpointOption {
  readonly checkpoint?: CheckpointChoice
}

export const checkpointOption = (
  description = 'best (by validation loss), last, or the number of a version; example: --checkpoint last (default: best for a fine-tune, else last)',
): Option => new Option('--checkpoint <which>', description).argParser(choiceOf)

function choiceOf(text: string): CheckpointChoice {
  if (text === 'best' || text === 'last') return text
  if (/^\d+$/.test(text)) return Number(text)
  throw new InvalidArgumentError('Expected best, last or the number of a version.')
}
