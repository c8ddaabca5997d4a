// `skein up --resume` continues a run as a new stage in the same folder if its dataset or its settings change, or if it
// goes back to a checkpoint. A finished fine-tune with new data starts over from its result, and any other run is
// handed over.

import { resolve } from 'node:path'
import { isLocalCorpus } from '../../data/corpus/check.js'
import { withoutRevision } from '../../data/hub/reference.js'
import { isOwnCorpus, loadGenesis } from '../../peer/join/founding.js'
import { noEffect } from '../../peer/options/idle-options.js'
import { archiveStage, restoreStage } from '../../peer/stages/stage-archive.js'
import { storedLedger } from '../../peer/stages/stored-replica.js'
import { readStatus } from '../../peer/status/last-status.js'
import { lockHolder } from '../../peer/store/folder-lock.js'
import { peerPaths, runPaths } from '../../peer/store/run-paths.js'
import { StoreError } from '../../peer/store/store-error.js'
import type { LedgerState } from '../../protocol/core/ledger/ledger.js'
import { sets } from '../../protocol/swarmfile/assignments.js'
import { splitKeys } from '../../protocol/swarmfile/data-layout.js'
import type { SwarmDocument } from '../../protocol/swarmfile/document.js'
import { isExternal } from '../../protocol/swarmfile/external.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { stageOf } from '../../protocol/swarmfile/stages.js'
import { clean } from '../../views/format/format.js'
import type { Io } from '../io.js'
import { assignmentsFrom } from '../options/from-option.js'
import { logOwnerOf } from '../recovery-target.js'
import { endOfRun } from '../supervisor/previous-events.js'
import {
  changeTo,
  comingBack,
  dataAsked,
  handOverToChanges,
  type StageOptions,
  type Typed,
} from './steering.js'

/** The founder's ledger; null unless the founder is in this folder, and stopped. Damage is left to the peer, which may recover. */
async function founderLedger(
  folder: string,
  { founder }: Genesis,
  name: string,
): Promise<LedgerState | null> {
  const paths = peerPaths(folder, name)
  return (await logOwnerOf(paths)) === founder && (await lockHolder(paths.lock)) === null
    ? storedLedger(paths).catch((error) => (error instanceof StoreError ? null : Promise.reject(error)))
    : null
}

async function hasNewData(folder: string, genesis: Genesis, run: RunConfig, options: StageOptions, io: Io) {
  const asked = dataAsked(genesis, run, options)
  const { corpus } = asked
  const { data } = genesis.run
  const hasOtherSplits = splitKeys.some((key) => run.data[key] !== data[key])
  if (!isOwnCorpus(corpus))
    return options.corpus !== undefined && (withoutRevision(corpus) !== data.corpus || hasOtherSplits)
  if (!isLocalCorpus(corpus)) return false
  if (genesis.data.stream !== undefined) {
    const { hasStoredSources } = await import('../../peer/dataset/stream/known-stream.js')
    if (hasOtherSplits || !(await hasStoredSources(runPaths(folder), corpus))) return true
    // A stream ignores added files unless it is asked to take them.
    return options.newData === true && (await changeTo(folder, genesis, asked, io)) !== null
  }
  const { hasOtherTokens } = await import('../../peer/upgrade/tokens.js')
  return hasOtherTokens(folder, genesis, asked)
}

/** Whether a finished run has a result from which a new schedule can begin. */
const canStartOver = ({ run, warmStart }: Genesis): boolean =>
  warmStart !== undefined && !isPrivate(run) && !isExternal(run)

/** These named the first stage's model, which may be gone. */
export const ofEarlierModel = sets('run.warmStart', 'run.data.tokenizer')

/**
 * If a finished fine-tune has new data, archives its stage. The caller has to restore it unless the next one begins.
 *
 * @returns the options that found the next stage; null if the folder is to be resumed
 */
export async function beginNextStage<Options extends StageOptions>(
  folder: string,
  document: SwarmDocument,
  { run, peers }: SwarmFile,
  options: Options,
  typed: Typed,
  io: Io,
): Promise<Options | null> {
  const genesis = await loadGenesis(runPaths(folder).genesis)
  // Reading the ledger takes a pass over the snapshot, which an ordinary resume can do without.
  const endReason = async () =>
    readStatus(peerPaths(folder, peers[0].name).status)?.finished ?? endOfRun(folder)
  if (genesis === null) return null
  const mayStartOver =
    canStartOver(genesis) &&
    options.checkpoint === undefined &&
    (options.newData || (await endReason()) !== null)
  const ledger = mayStartOver ? await founderLedger(folder, genesis, peers[0].name) : null
  const isOver = ledger?.finished?.ok === true
  if (!isOver || !(await hasNewData(folder, genesis, run, options, io))) {
    await handOverToChanges(folder, genesis, run, options, typed, io)
    return null
  }
  if (options.ticket !== undefined)
    throw noEffect('--ticket', 'the dataset has changed, so this machine founds the next stage')
  const previous = await archiveStage(folder, genesis)
  try {
    const set = options.set.filter((one) => !ofEarlierModel(one))
    const model = await assignmentsFrom({ ...options, set, from: resolve(previous) }, document, io)
    io.stderr.write(
      `the dataset has changed, so the run continues from its result as stage ${stageOf(genesis) + 1}; the previous stage moves to ${clean(previous)}\n${comingBack}`,
    )
    return { ...options, set: [...set, ...model], resume: false }
  } catch (error) {
    await restoreStage(folder)
    throw error
  }
}
