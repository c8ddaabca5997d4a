// Gets the text of a run that exists already onto this machine, unless it is the peer's own.

import { UserError } from '../../base/user-error.js'
import { isLocalCorpus } from '../../data/corpus/check.js'
import { builtinName } from '../../data/corpus/corpus.js'
import { formatReference, hubReference, withoutRevision } from '../../data/hub/reference.js'
import { layoutArguments, layoutKeys, layoutOf } from '../../protocol/swarmfile/data-layout.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import type { ModelChoice } from '../../protocol/swarmfile/model-schema.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { checkDataset } from '../dataset/check-dataset.js'
import { corpusReports } from '../dataset/corpus-reports.js'
import type { Dataset } from '../dataset/dataset.js'
import {
  type CorpusFetch,
  corpusFileFromMembers,
  corpusFromMembers,
  localTokenizer,
} from '../dataset/fetched-corpus.js'
import type { FittedText } from '../dataset/fitted-run.js'
import { refusingIdleLayout } from '../dataset/idle-layout.js'
import { datasetOfTokens, loadDataset } from '../dataset/load-dataset.js'
import { loadOwnText, unfitted } from '../dataset/site-dataset.js'
import { isStreamed } from '../dataset/stream/dataset-stream.js'
import {
  arrangedAs,
  fetchStreamFiles,
  knownStream,
  type StreamAccess,
  storedStreamFiles,
  storeStreamFiles,
} from '../dataset/stream/known-stream.js'
import { emptyDataset, needsNoData } from '../holder.js'
import type { PeerOptions } from '../options/peer-options.js'
import type { Reporter } from '../reporter.js'
import { groupPaths, type RunPaths, textsBeside } from '../store/run-paths.js'
import { withClassNumbers } from '../upgrade/class-numbers.js'
import { ownFile } from './founding.js'

/** What it takes to get a run's files from its members. */
export interface RunFetch extends CorpusFetch {
  readonly paths: RunPaths
  readonly reporter: Reporter
  /** Called before members are asked for anything. */
  enter(): void
}

/** Uses the text and tokenizer on this machine; anything missing is fetched from members, except for a private text. */
export async function localText(
  genesis: Genesis,
  model: ModelChoice,
  options: PeerOptions,
  wanted: RunFetch,
): Promise<FittedText> {
  const { corpus, swarm, folder } = options
  const { data: manifest } = genesis
  if (swarm === null && !isPrivate(genesis.run)) checkLayout(genesis.run, options)
  let { data } = genesis.run
  if (manifest.tokenizer !== undefined) {
    wanted.enter()
    const tokenizer = await localTokenizer(wanted, manifest.tokenizer, swarm?.run.data.tokenizer ?? null)
    data = { ...data, tokenizer }
  }
  const run = withClassNumbers({ ...genesis.run, model, data }, manifest)
  if (!isPrivate(run)) return { run, dataset: await commonText(genesis, run, options, wanted) }
  if (needsNoData(options, run)) return { run, dataset: await emptyDataset(run, manifest) }
  const own = {
    ...run.data,
    corpus: corpus ?? swarm?.run.data.corpus ?? ownFile,
    ...layoutOf(swarm?.run.data ?? options),
  }
  const listener = corpusReports(wanted.reporter.privately, wanted.stop)
  return loadOwnText(
    unfitted({ ...run, data: own }, genesis),
    options.resume ? listener : refusingIdleLayout(listener),
    textsBeside(folder),
  )
}

/** @throws UserError if a joiner asks to read the common text in another way than the run does */
function checkLayout({ data }: RunConfig, options: PeerOptions): void {
  const other = layoutKeys.find((key) => options[key] !== null && options[key] !== data[key])
  if (other === undefined) return
  throw new UserError(
    'usage',
    `${layoutArguments({ [other]: options[other] }).join(' ')}: all peers of this run read the same data, in the way that its founder chose`,
    'leave it out; only in a federated run does each peer choose for itself',
  )
}

async function commonText(
  genesis: Genesis,
  run: RunConfig,
  options: PeerOptions,
  wanted: RunFetch,
): Promise<Dataset> {
  const { corpus, folder } = options
  const { manifest, paths, reporter, stop, enter } = wanted
  const fromMembers = async () => {
    enter()
    return datasetOfTokens(run, await corpusFromMembers(wanted), manifest)
  }
  const everywhere = publicCorpus(genesis)
  const path = corpusPath(genesis, options)
  // A member's own copy may be that of another stage.
  const mayBeOutdated = options.resume && !options.founder
  const texts = options.checkedStage === undefined ? textsBeside(folder) : groupPaths(folder).cache
  if (isStreamed(manifest)) {
    let files = await storedStreamFiles(paths, manifest)
    if (files === null) {
      enter()
      files = await fetchStreamFiles(wanted, manifest)
      await storeStreamFiles(paths, files, files.heldOut)
    }
    const open = (access: StreamAccess) =>
      knownStream(run.data, access, { ...wanted, manifest, texts }, files)
    // A holder only passes the list of files and the validation set on to peers that join.
    if (needsNoData(options, run)) return open('members')
    const own = { corpus: path, paths, isFounder: options.founder }
    return open(corpus === null && isMissingHere(path) ? 'hub' : own).catch(async (error) => {
      if (!(error instanceof UserError)) throw error
      // The founder may have changed the weights, or left sources out.
      const arranged =
        genesis.handover && !options.founder ? await arrangedAs(files.fileList, path, paths) : null
      if (arranged !== null) return open({ ...own, corpus: arranged })
      if (!mayBeOutdated) throw error
      reporter.warn(error.message)
      return open('hub')
    })
  }
  if (needsNoData(options, run)) {
    const isCommon = path === builtinName || everywhere !== null
    if (isCommon) return emptyDataset(run, manifest)
    // Peers that join while this one is alone get the text from it.
    if (isMissingHere(path)) {
      enter()
      return datasetOfTokens(run, await corpusFileFromMembers(wanted), manifest)
    }
  }
  if (corpus === null && isMissingHere(path)) return fromMembers()
  try {
    const listener = { ...corpusReports(reporter, stop), hasOtherSource: path === everywhere }
    const dataset = await loadDataset(run, path, listener, {
      packing: manifest.packing,
      isInUse: true,
      texts,
    })
    checkDataset(dataset, genesis)
    return dataset
  } catch (error) {
    if (!(error instanceof UserError && (path === everywhere || mayBeOutdated))) throw error
    reporter.warn(error.message)
    return fromMembers()
  }
}

/** Where this machine reads the run's dataset. */
export function corpusPath(genesis: Genesis, { corpus, swarm }: PeerOptions): string {
  const everywhere = publicCorpus(genesis)
  return pinRevision(corpus, everywhere) ?? everywhere ?? swarm?.run.data.corpus ?? genesis.run.data.corpus
}

/** If the newest revision of the run's own dataset is asked for, uses the run's revision instead. */
const pinRevision = (asked: string | null, ofRun: string | null): string | null =>
  asked !== null && ofRun !== null && asked === withoutRevision(ofRun) ? ofRun : asked

/** The run's corpus on Hugging Face, at the revision used when the run was founded; null for any other. */
function publicCorpus({ run, data }: Genesis): string | null {
  const { revision } = data
  return revision === undefined ? null : formatReference({ ...hubReference(run.data.corpus), revision })
}

/** Whether a corpus is missing here, for instance because the path is that of another machine. */
export const isMissingHere = (path: string): boolean => path === ownFile || !isLocalCorpus(path)
