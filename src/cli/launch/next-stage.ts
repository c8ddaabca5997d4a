// `skein up --resume` continues a finished fine-tune whose dataset has changed, as a new stage in the same folder.

import { resolve } from 'node:path'
import { UserError } from '../../base/user-error.js'
import { isLocalCorpus } from '../../data/corpus-check.js'
import { withoutRevision } from '../../data/hub/reference.js'
import { isOwnCorpus, loadGenesis, ownFile } from '../../peer/join/founding.js'
import { noEffect } from '../../peer/options/idle-options.js'
import { archiveStage, restoreStage, storedLedger } from '../../peer/stages/stage-folders.js'
import { readStatus } from '../../peer/status/last-status.js'
import { lockHolder } from '../../peer/store/folder-lock.js'
import { peerPaths, runPaths, textsBeside } from '../../peer/store/run-paths.js'
import { StoreError } from '../../peer/store/store-error.js'
import type { LedgerState } from '../../protocol/core/ledger/ledger.js'
import { sets } from '../../protocol/swarmfile/assignments.js'
import { layoutOf, splitKeys, withoutLayout } from '../../protocol/swarmfile/data-layout.js'
import type { SwarmDocument } from '../../protocol/swarmfile/document.js'
import { canHaveStages, type Genesis, stageOf } from '../../protocol/swarmfile/genesis.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { clean } from '../../views/format/format.js'
import { commandLine } from '../command-line.js'
import type { Io } from '../io.js'
import { assignmentsFrom } from '../options/from-option.js'
import type { RunOptions } from '../options/run-options.js'
import { logOwnerOf } from '../recovery-target.js'
import { endOfRun } from '../supervisor/previous-events.js'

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

async function hasNewData(
  folder: string,
  genesis: Genesis,
  run: RunConfig,
  options: RunOptions,
): Promise<boolean> {
  const corpus = options.corpus ?? run.data.corpus
  const { data } = genesis.run
  const hasOtherSplits = splitKeys.some((key) => run.data[key] !== data[key])
  if (!isOwnCorpus(corpus))
    return options.corpus !== undefined && (withoutRevision(corpus) !== data.corpus || hasOtherSplits)
  if (!isLocalCorpus(corpus)) return false
  if (genesis.data.stream !== undefined) {
    const { hasStoredSources } = await import('../../peer/dataset/stream/known-stream.js')
    return hasOtherSplits || !(await hasStoredSources(runPaths(folder), corpus))
  }
  const { loadDataset } = await import('../../peer/dataset/dataset.js')
  const tokenizer = data.tokenizer === ownFile ? runPaths(folder).tokenizer : data.tokenizer
  const model = { ...genesis.run.model, ...(genesis.run.model.module && { module: runPaths(folder).model }) }
  const layout = options.corpus === undefined ? data : { ...withoutLayout(data), ...layoutOf(run.data) }
  const asBefore = { ...genesis.run, model, data: { ...layout, tokenizer } }
  const read = await loadDataset(asBefore, corpus, undefined, { packing: 'none', texts: textsBeside(folder) })
  return read.manifest.content !== genesis.data.content
}

/** These named the first stage's model, which may be gone. */
export const ofEarlierModel = sets('run.warmStart', 'run.data.tokenizer')

/**
 * If there is new data, archives the current stage. The caller has to restore it unless the next one begins.
 *
 * @returns the options that found the next stage; null if the run is simply resumed
 */
export async function beginNextStage<Options extends RunOptions & { readonly newData?: true }>(
  folder: string,
  document: SwarmDocument,
  { run, peers }: SwarmFile,
  options: Options,
  io: Io,
): Promise<Options | null> {
  const genesis = await loadGenesis(runPaths(folder).genesis)
  // Reading the ledger takes a pass over the snapshot, which an ordinary resume can do without.
  const endReason = async () =>
    readStatus(peerPaths(folder, peers[0].name).status)?.finished ?? endOfRun(folder)
  if (!options.newData && (await endReason()) === null) return null
  const ledger =
    genesis && canHaveStages(genesis) ? await founderLedger(folder, genesis, peers[0].name) : null
  if (genesis === null || ledger === null) {
    if (options.newData) throw noNextStage(folder)
    return null
  }
  // An unfinished run may be going on elsewhere, so a file that has changed by accident must not end it.
  if (!options.newData && ledger.finished?.ok !== true) return null
  if (!(await hasNewData(folder, genesis, run, options))) {
    if (options.newData) io.stderr.write('the dataset has not changed, so the run is resumed as it is\n')
    return null
  }
  if (options.ticket !== undefined)
    throw noEffect('--ticket', 'the dataset has changed, so this machine founds the next stage')
  const previous = await archiveStage(folder, genesis)
  try {
    const set = options.set.filter((one) => !ofEarlierModel(one))
    const model = await assignmentsFrom({ ...options, set, from: resolve(previous) }, document, io)
    io.stderr.write(
      `the dataset has changed, so the run continues from its result as stage ${stageOf(genesis) + 1}; the previous stage moves to ${clean(previous)}\n` +
        'members come back with: skein join --resume --out THEIR-FOLDER\n',
    )
    return { ...options, set: [...set, ...model], resume: false }
  } catch (error) {
    await restoreStage(folder)
    throw error
  }
}

const noNextStage = (folder: string): UserError =>
  new UserError(
    'usage',
    `--new-data: ${folder} is not the founder's folder of a stopped fine-tune that skein trains itself, with tickets and shared data`,
    `if it is running, end it with ${commandLine(['stop', folder])}; a federated run takes new data without this option; otherwise start a new run with --from ${folder}`,
  )
