// Suggests commands to run after a run has finished.

import { isOfLanguage } from '../../training/model/config.js'
import { commandLine } from '../command-line.js'
import type { Display } from './display.js'

/** The commands to suggest for a trained language model; none for other models. */
export const afterRunCommands = (
  folder: string,
  { model, answers, hasBase }: Pick<Display, 'model' | 'answers' | 'hasBase'>,
): readonly string[] =>
  isOfLanguage({ kind: model })
    ? [
        commandLine(['sample', folder, answers ? '--chat' : 'Once upon a time']),
        commandLine(['eval', folder, '--corpus', 'PATH', ...(answers && hasBase ? ['--compare'] : [])]),
        ...(model !== 'own' ? [commandLine(['export', folder])] : []),
      ]
    : []
