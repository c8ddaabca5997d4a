// The setup for the core and the engine, derived from a run's genesis, its data and this peer's options.

import { openSplit } from '../base/node/token-file.js'
import { sum } from '../base/statistics.js'
import { someOfEachKind } from '../network/reach/ticket-addresses.js'
import { tokensPerExample } from '../protocol/core/ledger/best.js'
import { ungrouped } from '../protocol/core/ledger/crowd.js'
import type { InvitationUsed } from '../protocol/core/ledger/entries.js'
import type { DurableState, PeerSetup } from '../protocol/core/state.js'
import { shardScheduleSteps } from '../protocol/inner/learning-rate.js'
import { createDataLoader } from '../protocol/inner/reading.js'
import { exchangeBytes, stateBytes } from '../protocol/outer/memory.js'
import type { Mesh } from '../protocol/ports/mesh.js'
import type { MemoryOverhead, TrainerSetup } from '../protocol/ports/trainer.js'
import { usesLastVersion } from '../protocol/recipe/choices.js'
import { type EpochPlan, epochPlanOf } from '../protocol/recipe/epochs.js'
import { type Splitting, splittingOf } from '../protocol/recipe/global-batch.js'
import { type ModelFacts, planFor } from '../protocol/recipe/plan.js'
import { allows } from '../protocol/swarmfile/combinations.js'
import { isLoop } from '../protocol/swarmfile/external.js'
import type { Genesis } from '../protocol/swarmfile/genesis.js'
import { isPrivate } from '../protocol/swarmfile/private.js'
import { scheduledSteps, type TokenCount, tokensPerStep } from '../protocol/swarmfile/schedule.js'
import { MAX_ADDRESS_CHARS, MAX_ADDRESSES } from '../protocol/wire/fields.js'
import type { Architecture } from '../training/model/architecture.js'
import { sizesOfTensors, type Tensors } from '../training/model/external.js'
import { architectureOf } from '../training/model/kinds.js'
import type { Dataset } from './dataset/dataset.js'
import type { PeerOptions } from './options/peer-options.js'

/** Figures that follow from a run's genesis and data. */
export interface RunFigures extends TokenCount {
  readonly model: Architecture
  /** Rows per shard: sequences or samples. */
  readonly shardSizes: readonly number[]
  /** Local steps scheduled per shard. */
  readonly scheduleSteps: readonly number[]
  /** Unknown for a user's loop. */
  readonly epochPlan?: EpochPlan
  readonly newData?: PeerSetup['newData']
  readonly weightGain?: number
  readonly splitting?: Splitting
  /** About as many as the held-out data fills. */
  readonly heldOutBatches?: number
}

/** @param tensors those of an external model, once they are known */
export function runFigures(
  {
    run,
    warmStart,
    nothingToForget,
    weightGain,
    plan,
    handover,
  }: Pick<Genesis, 'run' | 'warmStart' | 'nothingToForget' | 'weightGain' | 'plan' | 'handover'>,
  { tokens }: Pick<Dataset, 'tokens'>,
  tensors?: Tensors,
): RunFigures {
  const model = { ...architectureOf(run.model, tokens, run.adapter), ...(tensors && sizesOfTensors(tensors)) }
  if (isLoop(run)) {
    const shardSizes = new Array<number>(run.data.shards).fill(1)
    return {
      model,
      shardSizes,
      scheduleSteps: shardScheduleSteps(scheduledSteps(run, 1), shardSizes),
      tokensPerStep: 0,
    }
  }
  const sizes = createDataLoader(openSplit(tokens), model.rowLength).shardSizes(run.data.shards)
  const inRow = tokens.packing === undefined ? model.predictions : tokens.train.length / tokens.packing.rows
  const steps = sum(sizes) / run.inner.batch
  const epochPlan = {
    steps,
    auto: plan?.epochs ?? epochPlanOf(run, steps, tokens.packing).auto,
    ...(handover?.epochsFrom && { from: handover.epochsFrom }),
  }
  const scheduleSteps = shardScheduleSteps(scheduledSteps(run, inRow, epochPlan, handover?.tokensFrom), sizes)
  return {
    model,
    shardSizes: sizes,
    scheduleSteps,
    tokensPerStep: tokensPerStep(run.inner, inRow),
    ...(handover?.tokensFrom && { tokensFrom: handover.tokensFrom }),
    epochPlan,
    ...(weightGain && { weightGain }),
    heldOutBatches: Math.ceil((steps * tokens.heldOut.length) / tokens.train.length),
    ...(run.inner.split && tokens.packing && { splitting: splittingOf(tokens.packing, run) }),
    ...(warmStart !== undefined &&
      !nothingToForget && { newData: tokens.packing === undefined ? 'text' : 'answers' }),
  }
}

/** Node with the program and its threads, and the tokenizer for each of its tokens. */
const programBytes = { fixed: 130e6, perToken: 1_500 }

export const besideTrainer = (
  { layout, vocabulary }: Architecture,
  run: Genesis['run'],
  role?: PeerOptions['role'],
): MemoryOverhead => ({
  program: programBytes.fixed + programBytes.perToken * vocabulary,
  ...(role !== 'worker' && { state: stateBytes(layout.size, run.outer) }),
  ...(exchangeBytes(layout.size, run) > 0 && { exchange: exchangeBytes(layout.size, run) }),
})

/**
 * On a CPU, parts of this many tokens are no slower than larger ones, and need less memory. Each part adds up a whole
 * gradient, which takes no time for adapters.
 */
const tokensAtOnce = { conversations: 2_048, adapters: 512 }

/** @param asked the user's micro-batch size, which applies to any device */
export function microBatchLimit(
  { packed, predictions, frozen }: Architecture,
  asked: number | null,
): Pick<TrainerSetup, 'microBatch' | 'limitsOnlyCpu'> {
  if (asked != null) return { microBatch: asked }
  if (packed === undefined && frozen === undefined) return {}
  const most = tokensAtOnce[frozen === undefined ? 'conversations' : 'adapters']
  return { microBatch: Math.max(1, Math.floor(most / (packed?.slots ?? predictions))), limitsOnlyCpu: true }
}

/** @param base the path of the frozen weights, if the run has adapters */
export function trainerSetup(
  { run, allowsInt8, reading }: Pick<Genesis, 'run' | 'allowsInt8' | 'reading'>,
  dataset: Pick<Dataset, 'tokens'>,
  figures: RunFigures,
  options: Pick<
    PeerOptions,
    'engine' | 'device' | 'threads' | 'slowdown' | 'stepMs' | 'paceChanges' | 'microBatch'
  > &
    Partial<Pick<PeerOptions, 'maxMemory' | 'localPeers' | 'int8' | 'role' | 'swarm'>>,
  base?: string,
): TrainerSetup {
  const { documentMask } = run.data
  return {
    model: run.model,
    ...(run.adapter !== undefined && base !== undefined && { adapted: { adapter: run.adapter, base } }),
    ...((allowsInt8 || run.adapter === undefined) && options.int8 !== 'off' && { int8: true }),
    ...(typeof documentMask === 'number' && !dataset.tokens.packing && { documentEnd: documentMask }),
    inner: run.inner,
    seed: run.seed,
    tokens:
      reading === undefined
        ? dataset.tokens
        : { ...dataset.tokens, skipped: reading.map(({ tokens }) => tokens) },
    shards: run.data.shards,
    scheduleSteps: figures.scheduleSteps,
    engine: options.engine,
    device: options.device,
    threads: options.threads,
    slowdown: options.slowdown,
    stepMs: options.stepMs,
    paceChanges: options.paceChanges,
    ...microBatchLimit(figures.model, options.microBatch),
    maxMemory: options.maxMemory ?? undefined,
    localPeers: options.localPeers,
    hasJoined: options.swarm === null,
    beside: besideTrainer(figures.model, run, options.role),
  }
}

/**
 * The setup of the engine that trains, if the run has replay.
 *
 * @param name of the peer, unless one engine trains for all
 */
export async function withReplaySetup(
  setup: TrainerSetup,
  run: Genesis['run'],
  { tokenizer, manifest }: Pick<Dataset, 'tokenizer' | 'manifest'>,
  name?: string,
): Promise<TrainerSetup> {
  if (!run.inner.replay || setup.adapted === undefined || tokenizer === null) return setup
  // A tab downloads Jinja only if it needs it.
  const { replaySetup } = await import('./replay/replay-setup.js')
  const peers = run.inner.split ? Math.max(run.startPeers, setup.hasJoined ? 2 : 1) : 1
  const share = peers > 1 && name !== undefined ? { peers, name } : undefined
  return { ...setup, replay: replaySetup(run, setup, tokenizer, manifest.chats?.system, share) }
}

/** The addresses at which others can reach this peer, up to the number that fits into a message. */
export const ownAddresses = (mesh: Mesh): readonly string[] =>
  someOfEachKind(
    mesh.addresses().filter(({ length }) => length <= MAX_ADDRESS_CHARS),
    MAX_ADDRESSES,
  )

/** The run as seen by a peer that waits for a leader instead of training without one. */
export const withoutTrainingApart = (genesis: Genesis): Genesis => ({
  ...genesis,
  run: { ...genesis.run, apart: 'wait' },
})

/** A peer with a ticket for workers waits, as the run would never merge what it trained without a leader. */
export const withTicketLimits = (genesis: Genesis, passage: InvitationUsed | null): Genesis =>
  passage?.limits?.role === 'worker' ? withoutTrainingApart(genesis) : genesis

function modelFactsOf(
  { run, data, warmStart, priorTokens }: Genesis,
  { model, tokensPerStep, newData, weightGain }: RunFigures,
): ModelFacts {
  return {
    run,
    parameters: model.layout.size,
    tokensPerStep,
    isWarm: warmStart !== undefined,
    ...(priorTokens && { priorSteps: priorTokens / tokensPerStep }),
    // The same at every site, whatever its dataset is.
    newData: newData && (data.packing === undefined ? 'text' : 'answers'),
    ...(weightGain && { weightGain }),
  }
}

/** Adds the recipe's plan to the genesis of a new run. A loop has its own learning rate, and each site its own epochs. */
export function withPlan(genesis: Genesis, figures: RunFigures): Genesis {
  const { run } = genesis
  if (run.recipe === undefined || isLoop(run)) return genesis
  const epochs = isPrivate(run) ? undefined : figures.epochPlan?.auto
  return { ...genesis, plan: { ...planFor(modelFactsOf(genesis, figures)), ...(epochs && { epochs }) } }
}

export function peerSetup(
  genesis: Genesis,
  rules: StopRules,
  figures: RunFigures,
  options: PeerOptions,
  self: Pick<PeerSetup['self'], 'id' | 'cluster' | 'addresses' | 'siteDataset' | 'through' | 'owner'>,
  held: DurableState | null,
): PeerSetup {
  const { run, data, clusters, founder, plan } = genesis
  const { shardSizes, scheduleSteps, epochPlan, splitting, tokensFrom } = figures
  return {
    self: { ...self, name: options.name, role: options.role },
    ...modelFactsOf(genesis, figures),
    ...(plan === undefined ? { keepsRate: true } : { plan }),
    ...rules,
    founder,
    clusters: clusters.map(({ name }) => name),
    shardSizes,
    scheduleSteps,
    epochPlan,
    ...(tokensFrom && { tokensFrom }),
    ...(splitting && { splitting }),
    // Validation uses float32 and computes the padding, so a batch takes about as long as a step of adapters.
    ...(run.adapter && { validationSteps: Math.min(run.validation.batches, figures.heldOutBatches || 0) }),
    ...longestStepOf(data),
    ...(data.stream && { isStreamed: true }),
    examples: examplesOf({ run, data }, figures),
    ...(usesLastVersion(genesis) && { isLastResult: true }),
    held,
  }
}

/**
 * The held-out examples that a validation measures. Undefined if there are none, for a classifier, whose accuracy often
 * improves while its loss rises, and for a user's loop.
 */
export function examplesOf(
  { run, data }: Pick<Genesis, 'run' | 'data'>,
  { model }: Pick<RunFigures, 'model'>,
): number | undefined {
  if (!allows(run, 'best')) return undefined
  const rows = run.validation.batches * run.inner.batch
  const { packing } = data
  if (packing !== undefined)
    return Math.min(packing.heldOut, Math.ceil((rows * packing.conversations) / packing.rows))
  return Math.ceil(Math.min(data.heldOutTokens, rows * model.predictions) / tokensPerExample)
}

/** The run's stop rule, and the one that the user asked for if it differs. */
export type StopRules = Pick<PeerSetup, 'stop' | 'requestedStop'>

/** The cluster of a peer whose network is unknown. Where clusters average their updates, none may span a slow link. */
export const defaultCluster = ({ run, clusters }: Pick<Genesis, 'run' | 'clusters'>): string =>
  run.outer.aggregate ? ungrouped : clusters[0].name

/** A step that skips padding costs up to the square of its row's length. Deadlines allow for rows of twice the usual one anyway. */
function longestStepOf({ packing }: Genesis['data']): Pick<PeerSetup, 'longestStep'> {
  const ratio = packing?.row && packing.fill ? packing.row.slots / packing.fill.slots : 1
  return ratio > 2 ? { longestStep: ratio ** 2 } : {}
}
