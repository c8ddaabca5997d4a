// Completes the configuration of a new run once its data is known.

import { openTokens } from '../../base/node/token-file.js'
import { UserError } from '../../base/user-error.js'
import type { CorpusListener } from '../../data/corpus/source.js'
import { dataError } from '../../data/data-error.js'
import { shardAt } from '../../protocol/inner/batches.js'
import { sequencesIn } from '../../protocol/inner/conversations.js'
import { fitToDataset, fitToLength, withOverlap } from '../../protocol/recipe/fitting.js'
import { suitsMuon } from '../../protocol/recipe/optimizer.js'
import { planPretraining } from '../../protocol/recipe/pretraining.js'
import { withValues } from '../../protocol/swarmfile/fitted.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { predictionsOf } from '../../training/model/config.js'
import { gainOfPlainModel } from '../checkpoints/warm-start.js'
import { runFigures } from '../setup.js'
import type { Dataset } from './dataset.js'
import { loadDataset } from './load-dataset.js'

/** Beyond this many tokens, shards spare tabs most of the text. */
const smallText = 16_000_000

/** What a founder knows about its run besides the settings. */
export interface Launch {
  /** Whether `--for` or `--until` replaces the stop rule. */
  readonly isTimed?: boolean
  /** The number of machines that are started for the run, if the settings do not await them all. */
  readonly machines?: number
}

export const machinesOf = ({ startPeers }: RunConfig, { machines = 1 }: Launch): number =>
  Math.max(startPeers, machines)

/** Applies the recipe's plan for training from scratch. @param epochTokens the size of the dataset, if epochs may end the run */
export function withPretrainingPlan(
  run: RunConfig,
  parameters: number,
  launch: Launch,
  epochTokens = Infinity,
): RunConfig {
  const { tokens = Infinity, epochs } = run.stop
  const budget = Math.min(tokens, typeof epochs === 'number' ? epochs * epochTokens : Infinity)
  const facts = { parameters, machines: machinesOf(run, launch) }
  return planPretraining(run, facts, launch.isTimed || budget === Infinity ? undefined : budget)
}

export interface FittedText {
  readonly dataset: Dataset
  /** The run's settings, fitted to this text. */
  readonly run: RunConfig
}

/** Loads the dataset of a new run in which all peers train on the same text. @param texts stores the tokens of large ones */
export async function loadCommonText(
  written: RunConfig,
  listener?: CorpusListener,
  texts?: string,
  corpus = written.data.corpus,
  launch: Launch = {},
): Promise<FittedText> {
  const dataset = await loadDataset(written, corpus, listener, { texts, mayStream: true })
  // A time limit may allow any number of epochs, and Muon's advantage is that it needs few.
  const choosesOptimizer = !launch.isTimed && dataset.tokens.packing !== undefined && suitsMuon(written)
  const weightGain = choosesOptimizer ? await gainOfPlainModel(written.warmStart!, listener) : undefined
  return { dataset, run: fittedRun(written, dataset, launch, weightGain) }
}

/** @throws UserError if the settings contradict each other, or the data is too little for them */
export function fittedRun(
  written: RunConfig,
  dataset: Dataset,
  launch: Launch = {},
  weightGain?: number,
): RunConfig {
  const { tokens, rowsPerStep, stream, facts } = dataset
  const isSmall = tokens.train.length < smallText && stream === undefined
  const run = fitToDataset(withDocumentEnd(written, dataset), {
    tokens,
    rowsPerStep,
    isSmall,
    isTimed: launch.isTimed,
    machines: machinesOf(written, launch),
    weightGain,
    facts,
    context: predictionsOf(written.model),
  })
  if (isSmall) checkShards(dataset, run.data.shards)
  const { epochPlan, model, tokensPerStep } = runFigures({ run }, dataset)
  const parameters = model.layout.size
  const fitted = fitToLength(
    { run: withOverlap(run, parameters), parameters, tokensPerStep },
    epochPlan,
    tokens.packing,
    facts !== undefined,
  )
  const isPretraining = run.warmStart === undefined && tokens.packing === undefined
  return isPretraining ? withPretrainingPlan(fitted, parameters, launch, tokens.train.length) : fitted
}

/** Records the token at which the document mask separates documents, since not every peer has the tokenizer. */
function withDocumentEnd(run: RunConfig, { tokenizer, tokens }: Dataset): RunConfig {
  const { documentMask = false } = run.data
  if (documentMask === false) return run
  const refused = (why: string, remedy: string) =>
    new UserError('config', `run.data.documentMask cannot be used, because ${why}`, remedy)
  if (run.model.kind !== 'gpt' && run.model.kind !== 'llama')
    throw refused('only models of the kinds gpt and llama support it', 'leave it out')
  const end = documentMask === true ? (tokenizer?.endOfText ?? null) : documentMask
  if (end === null || end >= tokens.vocabulary)
    throw refused(
      end === null ? 'the tokenizer has no end token' : `the tokenizer has no token ${end}`,
      `set it to the id of the token that ends your documents, which is below ${tokens.vocabulary}`,
    )
  return withValues(run, { 'data.documentMask': end })
}

/** @throws UserError if a shard would have no conversation */
export function checkShards({ tokens: { train, packing }, source }: Dataset, shards: number): void {
  if (packing === undefined) return
  for (let shard = 0; shard < shards; shard++) {
    const { start, length } = shardAt(train.length, shard, shards)
    const own = [...sequencesIn(openTokens(train), packing.context, start, start + length)]
    if (own.some(({ targets }) => targets > 0)) continue
    throw dataError(
      `the ${packing.conversations} conversations to train on in ${source} are too few for ${shards} shards`,
      'use more conversations, or --set run.recipe=auto --set run.data.shards=1',
    )
  }
}
