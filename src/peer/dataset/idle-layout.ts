// Refuses to begin on a dataset to which the options for reading it do not apply.

import { builtinName } from '../../data/corpus/corpus.js'
import type { CorpusListener } from '../../data/corpus/source.js'
import { layoutKeys } from '../../protocol/swarmfile/data-layout.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { isOfLanguage } from '../../training/model/config.js'
import { noEffect } from '../options/idle-options.js'

/** The next stage of a run has the options of the one before, so they cannot simply be left out. */
function idleError(keys: readonly string[], why: string, first = '') {
  const unset = keys.map((key) => `--set run.data.${key}=null`).join(' ')
  const option = `--${keys[0].replace(/[A-Z]/g, '-$&').toLowerCase()}`
  return noEffect(option, why, `${first}leave it out, or add ${unset}`)
}

/** @throws UserError if a run says how to read files of text, and reads none */
export function checkHasLayout({ data, model }: RunConfig): void {
  const keys = layoutKeys.filter((key) => data[key] !== undefined)
  if (keys.length === 0) return
  if (model.kind === 'loop' || !isOfLanguage(model)) throw idleError(keys, 'skein reads no text in this run')
  if (data.corpus === builtinName)
    throw idleError(keys, 'the run trains on the built-in stories', 'name a dataset with --corpus PATH, ')
}

/** A stream is judged by a sample, which stands for all of its files only if they are of one kind. */
export const refusingIdleLayout = (listener: CorpusListener): CorpusListener => ({
  ...listener,
  found(summary) {
    const { idle = [], isPart, kinds = [] } = summary
    const isCertain = !isPart || kinds.filter(({ isRead }) => isRead).length <= 1
    if (idle.length > 0 && isCertain)
      throw idleError(
        idle.map(({ key }) => key),
        idle[0].why,
      )
    listener.found?.(summary)
  },
})
