// Prepares replay before a peer asks for work, or tells the user of a fine-tune why there is none.

import type { ReplaySample } from '../../protocol/inner/packed-row.js'
import { MAX_REPLAYED } from '../../protocol/inner/replay.js'
import type { Trainer } from '../../protocol/ports/trainer.js'
import { isLoop } from '../../protocol/swarmfile/external.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import { replayWeight } from '../../protocol/swarmfile/inner-schema.js'
import { corpusReports } from '../dataset/corpus-reports.js'
import type { Reporter } from '../reporter.js'

type Run = Pick<Genesis, 'run' | 'written' | 'warmStart' | 'nothingToForget'>

type ReplayTrainer = Pick<Trainer, 'prepareReplay' | 'cutShort'>
type AskOthers = () => Promise<readonly ReplaySample[] | undefined>

/**
 * @param given the conversations of another peer, so that this one need not generate them
 * @param askOthers fetches those of a peer that has finished meanwhile
 */
export async function prepareReplay(
  genesis: Run,
  trainer: ReplayTrainer,
  reporter: Pick<Reporter, 'report' | 'warn'>,
  given?: readonly ReplaySample[],
  askOthers?: AskOthers,
): Promise<readonly ReplaySample[]> {
  const { replay: weight = 0 } = genesis.run.inner
  if (weight > 0 && trainer.prepareReplay !== undefined) {
    const { replay: onShare } = corpusReports(reporter, new AbortController().signal)
    const replayed = await (given === undefined && askOthers !== undefined
      ? generateUntilOvertaken(trainer, onShare, askOthers)
      : trainer.prepareReplay(onShare, given))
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

const askEveryMs = 3_000
/** The remaining time of generation from which others are asked for their samples. A download would hardly beat less. */
const longWaitMs = 30_000

/**
 * Generates conversations until another peer has finished its own, and then adds those. So a fast machine never waits
 * for a slow one, not even for the founder.
 */
export async function generateUntilOvertaken(
  trainer: ReplayTrainer,
  onShare: (done: number) => void,
  askOthers: AskOthers,
  now: () => number = () => performance.now(),
): Promise<readonly ReplaySample[]> {
  const beganAt = now()
  let askAt = beganAt + askEveryMs
  let fetched: readonly ReplaySample[] = []
  let isGenerating = true
  const ask = async () => {
    askAt = Number.POSITIVE_INFINITY
    fetched = (await askOthers()) ?? []
    if (fetched.length === 0) askAt = now() + askEveryMs
    // Later, this would cut a round short.
    else if (isGenerating) trainer.cutShort?.()
  }
  const own =
    (await trainer.prepareReplay?.((done) => {
      onShare(done)
      if (now() >= askAt && (now() - beganAt) * (1 - done) > longWaitMs * done) void ask()
    })) ?? []
  isGenerating = false
  if (fetched.length === 0) return own
  // Peers with the same seed generate the same conversations.
  const distinct = new Map([...fetched, ...own].map((one) => [one.tokens.join(), one]))
  const all = [...distinct.values()].slice(0, MAX_REPLAYED)
  await trainer.prepareReplay?.(onShare, all)
  return all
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
