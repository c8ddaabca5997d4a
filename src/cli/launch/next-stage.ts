// `skein up --resume` continues a run whose dataset has changed as a new stage in the same folder. A finished fine-tune
// starts over from its result, and any other run is handed over.

import { resolve } from 'node:path'
import { isLocalCorpus } from '../../data/corpus/check.js'
import { checkReadable } from '../../data/corpus/readable-share.js'
import { silentListener } from '../../data/corpus/source.js'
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
import { layoutOf, splitKeys, withoutLayout } from '../../protocol/swarmfile/data-layout.js'
import type { DataConfig } from '../../protocol/swarmfile/data-schema.js'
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
import type { RunOptions } from '../options/run-options.js'
import { withProgress } from '../output/progress.js'
import { logOwnerOf } from '../recovery-target.js'
import { endOfRun } from '../supervisor/previous-events.js'

type StageOptions = RunOptions & { readonly newData?: true }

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

/** The data that the command asks for. The layout of the stored dataset stays, unless it names another. */
function dataAsked({ run: { data } }: Genesis, run: RunConfig, { corpus }: RunOptions): DataConfig {
  const layout = corpus === undefined ? data : { ...withoutLayout(data), ...layoutOf(run.data) }
  return { ...layout, corpus: corpus ?? run.data.corpus }
}

/** Reading a large dataset takes a while. */
async function changeTo(folder: string, genesis: Genesis, data: DataConfig, io: Io) {
  const { changeOfData } = await import('../../peer/stages/other-data.js')
  return withProgress(io, `reading ${data.corpus}`, (reading) =>
    changeOfData(folder, genesis, data, { ...silentListener, reading, found: checkReadable }),
  )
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

/** Throws if the rest of the command does not suit a stage, which then must not begin. */
type StageCheck = (stage: Genesis) => Promise<unknown>

/** A stopped run, or one that is no fine-tune, goes on from its state. */
async function handOverToNewData(
  folder: string,
  genesis: Genesis,
  data: DataConfig,
  io: Io,
  check: StageCheck,
): Promise<void> {
  const { handOver } = await import('../../peer/stages/handover.js')
  const change = await changeTo(folder, genesis, data, io)
  if (change === null) return void io.stderr.write(unchanged)
  await check(change.genesis)
  const next = await handOver(folder, genesis, change)
  const budget =
    (await endOfRun(folder)) === null
      ? 'with the rest of its budget'
      : 'but it had finished, and may need a new end such as --for 2h'
  io.stderr.write(
    `the dataset has changed, so the run goes on from version ${next.handover?.version} as stage ${stageOf(next)}, ${budget}\n${comingBack}`,
  )
}

const unchanged = 'the dataset has not changed, so the run is resumed as it is\n'
const comingBack = 'members come back with: skein join --resume --out THEIR-FOLDER\n'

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
  io: Io,
  check: StageCheck,
): Promise<Options | null> {
  const genesis = await loadGenesis(runPaths(folder).genesis)
  // Reading the ledger takes a pass over the snapshot, which an ordinary resume can do without.
  const endReason = async () =>
    readStatus(peerPaths(folder, peers[0].name).status)?.finished ?? endOfRun(folder)
  if (genesis === null || (!options.newData && (await endReason()) === null)) return null
  const ledger = canStartOver(genesis) ? await founderLedger(folder, genesis, peers[0].name) : null
  if (ledger?.finished?.ok !== true) {
    // An unfinished run may be going on elsewhere, so a file that has changed by accident must not end it.
    if (options.newData) await handOverToNewData(folder, genesis, dataAsked(genesis, run, options), io, check)
    return null
  }
  if (!(await hasNewData(folder, genesis, run, options, io))) {
    if (options.newData) io.stderr.write(unchanged)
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
