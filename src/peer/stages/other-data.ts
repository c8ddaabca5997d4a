// Finds out whether a dataset gives a stored run other tokens, and fits the run's next stage to them.

import { UserError } from '../../base/user-error.js'
import type { CorpusListener } from '../../data/corpus/source.js'
import { type FileList, parseFileList } from '../../data/stream/file-list.js'
import { isSameShare, isSameSource } from '../../data/stream/next-mixture.js'
import type { DataConfig } from '../../protocol/swarmfile/data-schema.js'
import { isLoop } from '../../protocol/swarmfile/external.js'
import { valuesBefore, withValues } from '../../protocol/swarmfile/fitted.js'
import type { DataManifest, Genesis } from '../../protocol/swarmfile/genesis.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { predictionsOf } from '../../training/model/config.js'
import { checkShards } from '../dataset/fitted-run.js'
import { loadDataset } from '../dataset/load-dataset.js'
import { canGrow } from '../dataset/packed-text.js'
import { loadOwnText, revisionOf, unfitted, withoutIdentity } from '../dataset/site-dataset.js'
import { hasStoredSources, knownSources, storedList } from '../dataset/stream/known-stream.js'
import { portableRun } from '../join/founding.js'
import { loadSiteKey } from '../join/site-key.js'
import { withData } from '../join/stored-files.js'
import { lockPeer } from '../store/folder-lock.js'
import { peerPaths, runPaths, textsBeside } from '../store/run-paths.js'
import { founderIn } from './handover.js'
import type { StageChange } from './next-stage.js'
import { storedLedger } from './stored-replica.js'

/**
 * The change to a stage on this data; null if the data has the run's own tokens.
 *
 * @param data with the path of the dataset on this machine
 * @param takesAdded whether the sources that a stream keeps take the files that have been added to them
 * @throws UserError if it cannot be read, or does not fit the model
 */
export async function changeOfData(
  folder: string,
  genesis: Genesis,
  data: DataConfig,
  listener: CorpusListener,
  takesAdded = true,
): Promise<StageChange | null> {
  if (isLoop(genesis.run)) return null
  const run = withData(folder, genesis, data)
  if (isPrivate(run)) return changeOfOwnData(folder, genesis, run, listener)
  const written = withValues(genesis.run, genesis.written)
  // Rows of conversations are fitted anew, but a model with a table of positions keeps its context.
  const context = canGrow(run.model) ? (written.model.context ?? null) : predictionsOf(run.model)
  const toFit = withValues(run, { 'inner.batch': written.inner.batch, 'model.context': context })
  const list = await storedList(folder, genesis)
  const known = list === null ? [] : await knownSources(list, data.corpus, runPaths(folder))
  const options = { texts: textsBeside(folder), isInUse: true, keepsStreaming: known.some(Boolean) }
  const load = (mayStream: boolean) =>
    loadDataset(toFit, data.corpus, listener, { ...options, mayStream, ...(!takesAdded && { known }) })
  const dataset = await load(true)
  const { manifest, rowsPerStep } = dataset
  const { content, stream, trainTokens, rules } = genesis.data
  // What would be streamed in a new run may be what this one has read whole.
  const mayBeSame = manifest.stream && !stream && manifest.stream.tokens < 2 * trainTokens
  const whole = mayBeSame ? await load(false).catch(() => dataset) : dataset
  // The list of a large stream shows neither every edit nor the reader.
  const isSame =
    list && dataset.stream
      ? isSameList(list, parseFileList(dataset.stream.fileList))
      : whole.manifest.content === content
  const hasFiles = () => manifest.rules === rules && hasStoredSources(runPaths(folder), data.corpus)
  if (isSame && (!stream || (await hasFiles()))) return null
  if (samplesOf(manifest) !== samplesOf(genesis.data))
    throw new UserError(
      'data',
      `${dataset.source} has ${samplesOf(manifest)}, but the run's model was made for ${samplesOf(genesis.data)}`,
      'choose a dataset of that shape, or start a new run without --resume',
    )
  if (manifest.stream === undefined) checkShards(dataset, run.data.shards)
  const { packing } = manifest
  const fitted = withValues(
    { ...genesis.run, data: portableRun(run).data },
    packing === undefined
      ? { ...(run.inner.split && { 'inner.split': false }) }
      : { 'inner.batch': rowsPerStep, ...(canGrow(run.model) && { 'model.context': packing.context }) },
  )
  const { reading: _, ...kept } = genesis
  return {
    dataset,
    genesis: { ...kept, run: fitted, written: valuesBefore(written, fitted), data: manifest },
  }
}

const isSameList = ({ sources }: FileList, other: FileList): boolean =>
  sources.length === other.sources.length &&
  other.sources.every(
    (one, at) =>
      isSameSource(one, sources[at]) &&
      isSameShare(one.share, sources[at].share) &&
      one.address === sources[at].address,
  )

const samplesOf = ({ sample, vocabulary }: DataManifest) =>
  sample && `samples of ${sample.join(' x ')} in ${vocabulary} classes`

/** In a federated run, the founder's own dataset decides. Only its ledger knows which one that was. */
async function changeOfOwnData(
  folder: string,
  genesis: Genesis,
  run: RunConfig,
  listener: CorpusListener,
): Promise<StageChange | null> {
  const founder = await founderIn(folder, genesis)
  if (founder === null) return null
  const paths = peerPaths(folder, founder.name)
  // Opening a journal repairs its end, which must not happen while its peer appends to it.
  const lock = await lockPeer(paths.lock, founder.name)
  const ledger = await storedLedger(paths).finally(() => lock.release())
  const { dataset } = await loadOwnText(unfitted(run, genesis), listener, textsBeside(folder))
  const known = ledger?.members.get(genesis.founder)?.home?.text.revision
  if (known === revisionOf(dataset.manifest, await loadSiteKey(paths, founder.key))) return null
  const fitted = withValues(genesis.run, { 'data.classes': run.data.classes ?? null })
  const written = valuesBefore(withValues(genesis.run, genesis.written), fitted)
  return { dataset, genesis: { ...genesis, run: fitted, written, data: withoutIdentity(dataset.manifest) } }
}
