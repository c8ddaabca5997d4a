// What a founder should know before a run begins, and not only after days of training.

import { supportsMuon as isDecoder, sizesOf } from '../../protocol/inner/muon-work.js'
import type { EngineInfo } from '../../protocol/ports/trainer.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { resolveModel } from '../../training/model/config.js'
import { architectureOf } from '../../training/model/kinds.js'
import { whyNotInTransformers } from '../../training/model/pretrained/gpt-config.js'
import type { Dataset } from '../dataset/dataset.js'

export function exportNotice({ model }: RunConfig, { tokens }: Dataset): string | null {
  const why = model.kind === 'gpt' ? whyNotInTransformers(resolveModel(model, tokens.vocabulary)) : null
  return (
    why &&
    `This model cannot be exported, as ${why}. If other programs are to use it, train one whose run.model.headSize is width / heads.`
  )
}

/** Up to this many epochs, repeated text is almost as good as new text (arXiv 2305.16264). */
const harmlessEpochs = 4

export function repetitionNotice(run: RunConfig, { manifest, source, isUnread }: Dataset): string | null {
  if (isUnread || isPrivate(run)) return null
  const length = manifest.stream?.tokens ?? manifest.trainTokens
  const epochs = (run.stop.tokens ?? 0) / length
  if (epochs <= harmlessEpochs || manifest.sample !== undefined) return null
  return `run.stop.tokens is about ${Math.round(epochs)} epochs of ${source}, so the model may memorize it. Give a larger dataset with --corpus, or set run.stop.tokens=${roughly(length)}.`
}

/** Operations per second of one thread that trains. Older processors have half of this. */
const threadFlops = 6e10
const hours = { bearable: 24, suggested: 1 }
/** The preset that is suggested for a CPU, with a context that suits it. */
const smaller = { preset: 'micro', context: 256 } as const

const roughly = (value: number): string => Number(value.toPrecision(2)).toExponential().replace('+', '')

/**
 * Tells the user how long a slow run will take. It is estimated before the engine is timed, because a single step of
 * such a run takes minutes.
 */
export function durationNotice(
  { run: { model, stop, adapter }, warmStart }: Genesis,
  { tokens }: Dataset,
  { isOnGpu, threads }: EngineInfo,
): string | null {
  if (isOnGpu || stop.tokens === undefined || !isDecoder(model) || adapter !== undefined) return null
  const sizeOf = (one: RunConfig['model']) => architectureOf(one, tokens).layout.size
  const tokensPerHour = (one: RunConfig['model']) => {
    const { layers, width, context } = sizesOf(one)
    return (3_600 * threadFlops * threads) / (6 * sizeOf(one) + 12 * layers * width * context)
  }
  const needed = stop.tokens / tokensPerHour(model)
  if (needed < hours.bearable) return null
  const small = { ...model, ...smaller }
  const isSmaller = warmStart === undefined && sizeOf(small) < sizeOf(model)
  const choice = isSmaller
    ? `--set run.model.preset=${smaller.preset} --set run.model.context=${smaller.context} `
    : ''
  return `Without a GPU, this machine alone would need roughly ${Number((needed / 24).toPrecision(2))} days for the run's ${roughly(stop.tokens)} tokens. Add machines with GPUs, or for a run of about an hour start again with ${choice}--set run.stop.tokens=${roughly(hours.suggested * tokensPerHour(isSmaller ? small : model))}`
}
