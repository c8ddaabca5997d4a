// Suggests commands to run after a run has finished.

import { isOfLanguage } from '../../training/model/config.js'
import type { SwarmState } from '../../views/state/swarm-state.js'
import { commandLine } from '../command-line.js'

/** The commands to suggest for a trained language model; none for other models. */
export function afterRunCommands(
  folder: string,
  { config, base }: SwarmState,
  hasConversations: boolean,
): readonly string[] {
  const model = config?.model.kind ?? 'gpt'
  if (!isOfLanguage({ kind: model })) return []
  const answers = hasConversations || config?.data.template !== undefined
  const sample = commandLine(['sample', folder, answers ? '--chat' : 'Once upon a time'])
  // A model of the built-in stories is not worth evaluating or exporting.
  if (config?.data.corpus === 'builtin' && config.data.at !== 'home' && !base) return [sample]
  return [
    sample,
    commandLine(['eval', folder, '--corpus', 'PATH', ...(answers && base ? ['--compare'] : [])]),
    ...(model !== 'own' ? [commandLine(['export', folder])] : []),
  ]
}
