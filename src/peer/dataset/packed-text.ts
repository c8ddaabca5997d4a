// Fits rows to the conversations of a corpus, and accounts for those that are too long for the model.

import { openTokens } from '../../base/node/token-file.js'
import { isStart, type TokenArray } from '../../base/tokens.js'
import type { CorpusListener } from '../../data/corpus/source.js'
import { dataError } from '../../data/data-error.js'
import { dataManifest } from '../../data/manifest.js'
import { joined } from '../../data/tokenizers/tokenize.js'
import { sampleConversations, sequencesIn } from '../../protocol/inner/conversations.js'
import { type Fit, fitRows } from '../../protocol/inner/row-size.js'
import type { CorpusSummary } from '../../protocol/ports/corpus-summary.js'
import type { TokenSplit } from '../../protocol/ports/trainer.js'
import { hasHeldOut } from '../../protocol/swarmfile/data-schema.js'
import type { Packing } from '../../protocol/swarmfile/genesis.js'
import type { ModelChoice } from '../../protocol/swarmfile/model-schema.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { predictionsOf } from '../../training/model/config.js'
import { answerKindOf } from './answer-kind.js'
import type { Dataset } from './dataset.js'

/** The context grows no further unless it is asked to, as the memory of attention grows with its square. */
const maxUnasked = 8_192

type Run = Pick<RunConfig, 'model' | 'inner' | 'warmStart'> & Partial<Pick<RunConfig, 'adapter' | 'data'>>

/** Other models see only one conversation in a row. */
const packs = ({ kind }: ModelChoice): boolean => kind === 'gpt' || kind === 'llama'

/** Whether its parameters are the same for any context. A trained table of positions cannot grow. */
export const canGrow = ({ kind }: ModelChoice): boolean => kind === 'llama' || kind === 'transformers'

const maxContext = ({ model, warmStart }: Omit<Run, 'inner'>): number =>
  canGrow(model) || warmStart === undefined
    ? Math.max(predictionsOf(model), model.rope?.positions ?? Number.POSITIVE_INFINITY)
    : predictionsOf(model)

/** @param sample stands for the training tokens of a streamed dataset */
export function fitConversations(
  run: Run,
  { train, heldOut }: Pick<TokenSplit, 'train' | 'heldOut'>,
  sample?: TokenArray,
): Fit {
  const { model, inner } = run
  const least = predictionsOf(model)
  const most = model.context ?? Math.max(least, Math.min(maxUnasked, maxContext(run)))
  // A site recomputes its row size at every start, so the result must stay the same.
  const trims = run.adapter !== undefined && run.data?.at !== 'home'
  const wishes = { contexts: [least, most], batch: inner.batch, packs: packs(model), trims } as const
  return fitRows(openTokens(sample ?? train), openTokens(heldOut), wishes, sample && train.length)
}

/**
 * Moves one conversation from the training set to the validation set, for a small dataset whose held-out answers all lie
 * beyond the context. Returns null if that is not needed, or if none can be spared.
 */
function holdOutAnother(tokens: TokenSplit, packing: Packing): TokenSplit | null {
  const { train, heldOut } = tokens
  if (packing.heldOut > 0 || heldOut.length === 0 || packing.conversations < 2) return null
  if (!ArrayBuffer.isView(train) || !ArrayBuffer.isView(heldOut)) return null
  const all = [...sequencesIn(train, packing.context)].filter(({ begin }) => isStart(train[begin]))
  const index = all.findLastIndex(({ targets }) => targets > 0)
  if (index < 1) return null
  const [begin, end] = [all[index].begin, all[index + 1]?.begin ?? train.length]
  return {
    ...tokens,
    train: joined([train.subarray(0, begin), train.subarray(end)]),
    heldOut: joined([heldOut, train.subarray(begin, end)]),
  }
}

/** Rows for measuring a trained model. @throws UserError if no answer fits in its context */
export function packingToMeasure(
  model: ModelChoice,
  tokens: TokenSplit['heldOut'],
  source: string,
  warn: (message: string) => void,
): Packing {
  const all = openTokens(tokens)
  const least = predictionsOf(model)
  const most = Math.max(least, Math.min(maxUnasked, canGrow(model) ? maxContext({ model }) : least))
  const fit = fitRows(all, all, {
    contexts: [least, most],
    batch: measuredAtOnce,
    packs: packs(model),
  })
  const problem = tooLongText(fit, 'conversations')
  if (fit.packing.heldOut === 0) throw dataError(`in ${source}, ${problem}; no answer is left`, shorten)
  if (fit.tooLong.cut + fit.tooLong.lost > 0) warn(`${problem}. The tokens beyond it are not evaluated.`)
  const trained = Math.max(least, model.rope?.positions ?? 0)
  if (model.kind === 'llama' && fit.packing.context > trained)
    warn(
      `The longest conversation has ${fit.tooLong.longest} tokens, but the model was trained with a context of ${trained}. Expect a higher loss beyond that; an export of the model is limited to that context.`,
    )
  return fit.packing
}

const measuredAtOnce = 8
const shorten = 'shorten them, or use a model with a longer context'

const tooLongText = (
  { packing, tooLong: { of, cut, lost, longest } }: Omit<Fit, 'batch'>,
  what: string,
): string =>
  `${cut + lost} of ${of} ${what} are longer than the context of ${packing.context} tokens, the longest has ${longest}`

/**
 * @param isForRun false if the dataset is only looked at
 * @throws UserError if a run has nothing left to train on, or to validate on
 */
export function withTooLong(
  look: CorpusSummary,
  { packing, tooLong }: Fit,
  run: RunConfig,
  isForRun = true,
): CorpusSummary {
  const { cut, lost, longest } = tooLong
  const { context, conversations, heldOut } = packing
  const remedy =
    longest - 1 <= maxContext(run) ? `start the run with --set run.model.context=${longest - 1}` : shorten
  const problem = tooLongText({ packing, tooLong }, look.isPart ? 'sampled conversations' : 'conversations')
  if (isForRun && (conversations === 0 || (heldOut === 0 && hasHeldOut(run)))) {
    if (lost > 0) throw dataError(`in ${look.source}, ${problem}; too few answers are left`, remedy)
    throw dataError(
      `${look.source} has too few conversations to train on some and hold out another`,
      'use at least two; a model learns little from fewer than twenty',
    )
  }
  if (cut + lost === 0) return look
  const dropped = [
    { count: lost, why: `no answer begins within the context of ${context} tokens` },
    { count: cut, why: `only what lies beyond the context of ${context} tokens` },
  ].filter(({ count }) => count > 0)
  return {
    ...look,
    dropped: [...(look.dropped ?? []), ...dropped],
    warnings: [...look.warnings, `${problem}. To learn them whole, ${remedy}.`],
  }
}

/** Fits rows to a dataset of conversations, unless they are `known`, and tells what was found. */
export function packed(
  run: RunConfig,
  read: Dataset,
  found: CorpusSummary,
  listener: CorpusListener,
  known?: Packing,
): Dataset {
  const model = known === undefined ? run.model : { ...run.model, context: known.context }
  const first = fitConversations({ ...run, model }, read.tokens, read.sample)
  const resplit = holdOutAnother(read.tokens, first.packing)
  if (resplit !== null)
    listener.warn(
      'No validation conversation fits in the context, so one from the training set is held out instead.',
    )
  const tokens = resplit ?? read.tokens
  const heldOutBy = read.manifest.heldOutBy && { ...read.manifest.heldOutBy, isExtended: true as const }
  const manifest = {
    ...read.manifest,
    ...(resplit && dataManifest({ ...resplit, heldOutBy }, read.tokenizer)),
  }
  const fit = resplit === null ? first : fitConversations({ ...run, model }, resplit)
  const look = withTooLong(found, fit, run)
  const answers =
    known === undefined &&
    answerKindOf(
      sampleConversations(openTokens(read.sample ?? tokens.train), fit.packing.context),
      read.tokenizer!,
    )
  const packing = known ?? { ...fit.packing, ...(answers === 'labels' && { labels: true as const }) }
  listener.found?.({ ...look, conversations: { train: packing.conversations, heldOut: packing.heldOut } })
  return {
    ...read,
    tokens: { ...tokens, packing },
    manifest: { ...manifest, packing, ...(look.chats && { chats: look.chats }) },
    rowsPerStep: fit.batch,
    ...((answers === 'similar facts' || answers === 'varied facts') && { facts: answers }),
  }
}
