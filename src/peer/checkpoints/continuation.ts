// Lets a new run go on where the run of its warm start stopped, if both train on the same text: with the same
// optimizer and schedule, and on the tokens that follow. Each checkpoint records how far its run had read.

import { dirname } from 'node:path'
import * as z from 'zod'
import type { CorpusListener } from '../../data/corpus/source.js'
import type { LedgerState } from '../../protocol/core/ledger/ledger.js'
import { firstCursor } from '../../protocol/inner/token-stream.js'
import { recipeChooses } from '../../protocol/recipe/choices.js'
import { withValues } from '../../protocol/swarmfile/fitted.js'
import { type Genesis, originsOf, readingSchema } from '../../protocol/swarmfile/genesis.js'
import { innerSchema } from '../../protocol/swarmfile/inner-schema.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { tokensAfter } from '../../protocol/swarmfile/schedule.js'
import { isOfLanguage, predictionsOf } from '../../training/model/config.js'
import { architectureOf } from '../../training/model/kinds.js'
import { type FittedText, type Launch, withPretrainingPlan } from '../dataset/fitted-run.js'
import { hasStoredSources } from '../dataset/stream/known-stream.js'
import { ensureLocalModel } from '../pretrained/hub-model.js'
import { streamPaths } from '../store/run-paths.js'
import { checkpointMetadata } from './checkpoints.js'
import { originIn } from './origin.js'
import { checkpointAt, isHuggingFaceFolder } from './stored-model.js'

const progressSchema = z.object({
  method: innerSchema.shape.method,
  seed: z.number(),
  context: z.number(),
  tokens: z.int().nonnegative(),
  reading: readingSchema,
})

export type Progress = z.infer<typeof progressSchema>

type ReadRun = Pick<Genesis, 'run' | 'data' | 'reading' | 'priorTokens' | 'handover'>

/** Whether a new run can go on from where this one stopped reading. Only whole models on plain text are continued. */
const canContinue = ({ run, data }: ReadRun): boolean =>
  isOfLanguage(run.model) && (run.adapter ?? data.packing) === undefined && !isPrivate(run)

/** What a checkpoint records; undefined for a run that cannot be continued. */
export function progressOf(genesis: ReadRun, ledger: LedgerState): Progress | undefined {
  if (!canContinue(genesis)) return undefined
  const { run, priorTokens = 0, handover } = genesis
  const context = predictionsOf(run.model)
  const tokensFrom = priorTokens + (handover?.tokensFrom ?? 0) - (handover?.abandonedTokens ?? 0)
  const tokens = Math.round(
    tokensAfter(ledger.steps, { tokensPerStep: run.inner.batch * context, tokensFrom }),
  )
  return { method: run.inner.method, seed: run.seed, context, tokens, reading: readingOf(genesis, ledger) }
}

/** How far a run on plain text has read each shard. */
export function readingOf(genesis: ReadRun, { shards }: LedgerState): Progress['reading'] {
  const { run, data } = genesis
  return shards.map(({ reserved, cursor: known }, shard) => {
    const origin = genesis.reading?.[shard]
    const tokens = Math.ceil(reserved) * run.inner.batch * predictionsOf(run.model)
    if (data.stream === undefined) return { tokens: tokens + (origin?.tokens ?? 0) }
    const { blockTokens } = data.stream
    const { block, places } = known ?? originsOf(genesis)?.[shard] ?? firstCursor
    // The rows of a block are shuffled, so one that has been begun counts as read.
    return { places: [...places], tokens: (Math.ceil(tokens / blockTokens) - block) * blockTokens }
  })
}

/** The settings of a new run, and where it begins to read if it continues another. */
export async function continuationOf(
  { run, dataset: { manifest, tokens } }: FittedText,
  listener: CorpusListener,
  launch: Launch,
): Promise<{ readonly run: RunConfig } & Pick<Genesis, 'reading' | 'priorTokens'>> {
  if (run.warmStart === undefined || !canContinue({ run, data: manifest })) return { run }
  const place = await ensureLocalModel(run.warmStart, listener)
  if (isHuggingFaceFolder(place)) return { run }
  const checkpoint = await checkpointAt(place)
  const metadata = await checkpointMetadata(checkpoint)
  const before = progressSchema.safeParse(metadata?.progress).data
  if (before === undefined) return { run }
  const { content, stream, rules } = originIn(metadata).data ?? {}
  const mayRepeat = `This run may read tokens again that ${run.warmStart} has trained on.`
  if (stream && manifest.stream && rules !== manifest.rules) {
    listener.warn(`${mayRepeat} That run read its dataset in another order; --resume extends it.`)
    return { run }
  }
  const isSameData = content === manifest.content
  const choosesShards = manifest.stream === undefined && recipeChooses(run, 'data.shards')
  const hasSameOrder =
    before.seed === run.seed &&
    (before.reading.length === run.data.shards || choosesShards) &&
    (manifest.stream !== undefined || before.context === predictionsOf(run.model))
  if (isSameData && hasSameOrder) {
    const keepsMethod = recipeChooses(run, 'inner.method') && before.method !== 'gradient'
    const same = withValues(run, {
      'data.shards': before.reading.length,
      ...(keepsMethod && { 'inner.method': before.method }),
    })
    return {
      run: withPretrainingPlan(same, architectureOf(run.model, tokens).layout.size, launch),
      reading: before.reading,
      priorTokens: before.tokens,
    }
  }
  const inOrder = `To go on after them, it needs the same files, and --set run.seed=${before.seed} --set run.data.shards=${before.reading.length}. Or extend that run with --resume.`
  const remixed = 'To go on after them, resume that run instead: --resume takes other weights and sources.'
  if (await hasStoredSources(streamPaths(dirname(checkpoint)), run.data.corpus))
    listener.warn(`${mayRepeat} ${hasSameOrder ? remixed : inOrder}`)
  return { run }
}
