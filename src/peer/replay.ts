// Prepares replay before a peer asks for work, or tells the user of a fine-tune why there is none.

import type { Replayed } from '../protocol/inner/packed-row.js'
import type { Trainer } from '../protocol/ports/trainer.js'
import { isLoop } from '../protocol/swarmfile/external.js'
import type { Genesis } from '../protocol/swarmfile/genesis.js'
import { replayWeight } from '../protocol/swarmfile/inner-schema.js'
import { corpusReports } from './dataset/corpus-reports.js'
import type { Reporter } from './reporter.js'

type Run = Pick<Genesis, 'run' | 'written' | 'warmStart' | 'nothingToForget'>

/** @param given the conversations of another peer, so that this one need not generate them */
export async function prepareReplay(
  genesis: Run,
  trainer: Pick<Trainer, 'prepareReplay'>,
  reporter: Pick<Reporter, 'report' | 'warn'>,
  given?: readonly Replayed[],
): Promise<readonly Replayed[]> {
  const { replay: weight = 0 } = genesis.run.inner
  if (weight > 0 && trainer.prepareReplay !== undefined) {
    const replayed = await trainer.prepareReplay(
      corpusReports(reporter, new AbortController().signal).replay,
      given,
    )
    const conversations = replayed.length
    const off = conversations === 0 && {
      off: 'the base model generated no prompt that is not already in the dataset',
    }
    reporter.report({ type: 'replay', weight, conversations, ...off })
    return replayed
  }
  if (genesis.warmStart !== undefined && !genesis.nothingToForget && !isLoop(genesis.run))
    reporter.report({ type: 'replay', weight: 0, conversations: 0, off: whyOff(genesis) })
  return []
}

function whyOff({ run, written = {} }: Run): string {
  const remedy = `a new run gets it with --set run.inner.replay=${replayWeight}`
  if (run.model.kind === 'transformers') return 'it does not work for models that transformers trains'
  if (run.adapter === undefined) return 'it needs adapters, and this run trains all weights'
  if (run.inner.replay === undefined) return `the run was founded without it; ${remedy}`
  return 'inner.replay' in written
    ? `the answers are labels from a small set; ${remedy}`
    : 'run.inner.replay is 0'
}
