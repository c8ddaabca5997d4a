// Works out the genesis and the ledger with which a stage goes on from the one before it.

import { contentName } from '../../base/node/content-name.js'
import { type FileList, fileListBytes, parseFileList } from '../../data/stream/file-list.js'
import { nextMixture } from '../../data/stream/next-mixture.js'
import {
  handedOver,
  onOtherTokens,
  ruleOnResuming,
  withBatchTimes,
  withoutLosses,
} from '../../protocol/core/ledger/handover.js'
import { consumedSteps, type LedgerState } from '../../protocol/core/ledger/ledger.js'
import { epochsAfter } from '../../protocol/recipe/epochs.js'
import { isLoop } from '../../protocol/swarmfile/external.js'
import type { Change, Genesis } from '../../protocol/swarmfile/genesis.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import { tokensAfter } from '../../protocol/swarmfile/schedule.js'
import { mayValidateOnTrained, stageOf } from '../../protocol/swarmfile/stages.js'
import type { SteerableKey } from '../../protocol/swarmfile/steering.js'
import { readingOf } from '../checkpoints/continuation.js'
import { type Dataset, unknownData } from '../dataset/dataset.js'
import { storedList } from '../dataset/stream/known-stream.js'
import { emptyDataset } from '../holder.js'
import { withStopRule } from '../join/founding.js'
import { withData } from '../join/stored-files.js'
import { type RunFigures, runFigures } from '../setup.js'
import type { VersionedFile } from '../store/versioned-files.js'
import { changeInWords } from './change-words.js'

/** What the next stage changes. Whatever its genesis says about the model and the outer optimizer has to stay. */
export interface StageChange {
  readonly genesis: Genesis
  /** Set if the stage has other tokens. */
  readonly dataset?: Dataset
  /** Where the shards of its stream begin, given the most tokens that one of them has read. */
  readonly places?: (read: number) => readonly (readonly number[])[]
  /** The settings that change. Set if the founder asks for the stage, which is then marked in the run's history. */
  readonly keys?: readonly SteerableKey[]
  /** The checkpoint to go back to, and the tokens of this run that it was trained on if it says so. */
  readonly backTo?: VersionedFile & { readonly tokens?: number }
}

export interface NextStage {
  readonly genesis: Genesis
  readonly ledger: LedgerState
  /** Set if it differs from the dataset's own, because it goes on from an earlier list. */
  readonly fileList?: Uint8Array
}

/** The genesis has to fit in one message. The history has all changes. */
const changesKept = 16

/** If a step or an epoch gets another size, as many tokens and epochs remain as before. */
export async function nextStage(
  folder: string,
  previous: Genesis,
  last: LedgerState,
  change: StageChange,
): Promise<NextStage> {
  const { genesis: changed, dataset, keys, backTo } = change
  const handed = handedOver(last, previous.founder)
  const { version, steps } = handed
  const [was, is] = [await figuresOf(folder, previous), await figuresOf(folder, changed, dataset)]
  const { ledger, fileList, isUnseen } = await onItsData(folder, previous, handed, change, [was, is])
  const {
    firstStage = stageOf(previous),
    changes = [],
    isValidationUnseen: _,
    ...before
  } = previous.handover ?? {}
  const tokens = tokensAfter(steps, was)
  const keepsLosses =
    !(backTo || (dataset && !isPrivate(previous.run))) &&
    !keys?.some((key) => key === 'inner.batch' || key === 'validation.batches')
  const noted: Change | undefined = keys && {
    ...{ stage: stageOf(previous) + 1, version, steps, tokens: Math.round(tokens) },
    what: changeInWords(previous, change, last),
    ...(backTo && { backTo: backTo.version }),
    ...(keepsLosses && { keepsLosses }),
  }
  // Each site of a federated run counts its own epochs.
  const isResized =
    !isPrivate(previous.run) && (dataset !== undefined || is.tokensPerStep !== was.tokensPerStep)
  const handover: Genesis['handover'] = {
    ...{ ...before, firstStage, version },
    ...(isResized && {
      epochsFrom: steps - epochsAfter(steps, was.epochPlan!) * is.epochPlan!.steps,
      tokensFrom: tokens - steps * is.tokensPerStep,
    }),
    ...(backTo?.tokens !== undefined && { abandonedTokens: tokens - backTo.tokens }),
    ...((noted || changes.length > 0) && { changes: changes.concat(noted ?? []).slice(-changesKept) }),
    ...(isUnseen && { isValidationUnseen: true }),
  }
  const { continues: __, ...unsigned } = changed
  const genesis = {
    ...withStopRule(unsigned, ruleOnResuming(last, previous.run.stop)),
    data: { ...changed.data, ...(fileList && { content: contentName(fileList) }) },
    stopOfFile: previous.stopOfFile ?? previous.run.stop,
    handover,
  }
  const next: LedgerState = {
    ...(keepsLosses ? ledger : withoutLosses(ledger)),
    // The earlier parameters become a new version, so that every number keeps its meaning.
    ...(backTo && { version: version + 1 }),
    ...(keys && ledger.tuned && { tuned: { ...ledger.tuned, isOutdated: true } }),
  }
  return { genesis, ledger: next, fileList }
}

async function figuresOf(folder: string, genesis: Genesis, dataset?: Dataset): Promise<RunFigures> {
  const run = withData(folder, genesis)
  const data = dataset ?? (isLoop(run) ? unknownData : await emptyDataset(run, genesis.data))
  return runFigures({ ...genesis, run }, data)
}

/** Puts the shards where the stage reads on. `isUnseen` is set if no stage has trained on what it holds out. */
async function onItsData(
  folder: string,
  previous: Genesis,
  ledger: LedgerState,
  { genesis: { run, data }, dataset, places }: StageChange,
  [was, is]: readonly RunFigures[],
): Promise<Omit<NextStage, 'genesis'> & { readonly isUnseen?: boolean }> {
  const wasUnseen = !mayValidateOnTrained(previous)
  if (dataset === undefined) {
    const factor = run.inner.batch / previous.run.inner.batch
    return { ledger: factor === 1 ? ledger : withBatchTimes(ledger, factor), isUnseen: wasUnseen }
  }
  // Each site has its own shard.
  if (isPrivate(run)) return { ledger }
  const { stream, packing } = data
  const blockRows = stream && stream.blockTokens / (packing?.context ?? is.model.predictions)
  const from = (begins?: readonly (readonly number[])[]) =>
    onOtherTokens(ledger, is.shardSizes, blockRows && blockRows / run.inner.batch, begins)
  const list = await storedList(folder, previous)
  if (list === null || dataset.stream === undefined || packing !== undefined)
    return { ledger: from(places?.(Math.max(...ledger.shards.map(consumedSteps)) * was.tokensPerStep)) }
  const { blockTokens } = previous.data.stream!
  const read = { list, blockTokens, tokenizer: dataset.tokenizer!, reading: readingOf(previous, ledger) }
  const next = nextMixture(read, parseFileList(dataset.stream.fileList))
  const hasLate = ({ sources }: FileList) => sources.some(({ isLate }) => isLate)
  const isUnseen = !hasLate(next.list) && (wasUnseen || hasLate(list))
  return { ledger: from(next.places), fileList: fileListBytes(next.list), isUnseen }
}
