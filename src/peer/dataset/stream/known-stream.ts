// Opens the streamed dataset of a run that exists already. A peer needs only the run's validation set and its list of
// files for that, which it has stored or gets from members, so it starts without reading the dataset.

import { mkdir, readFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { hash } from '../../../base/ids.js'
import { quoted } from '../../../base/node/shell.js'
import { sum } from '../../../base/statistics.js'
import { bytesOfToken, type TokenArray } from '../../../base/tokens.js'
import { UserError } from '../../../base/user-error.js'
import { isHubReference, withoutRevision } from '../../../data/hub/reference.js'
import { type FileList, maxFileListBytes, parseFileList } from '../../../data/stream/file-list.js'
import { compareCopy, type FileTimes, type LocalCopy } from '../../../data/stream/local-files.js'
import { openRunTokenizer } from '../../../data/tokenizers/open-tokenizer.js'
import type { BulkName } from '../../../protocol/ports/mesh.js'
import type { DataConfig } from '../../../protocol/swarmfile/data-schema.js'
import { corpusOf, sourcesOf } from '../../../protocol/swarmfile/mixture.js'
import { bytesUnder } from '../../../protocol/vectors/vector.js'
import { writeFileAtomically } from '../../store/atomic.js'
import type { RunPaths } from '../../store/run-paths.js'
import { bytesNamed, type CorpusFetch, fetchFromMembers, onSharedMemory } from '../fetched-corpus.js'
import { DatasetStream, formatOf, type StreamManifest, streamedDataset } from './dataset-stream.js'
import { ReaderThreads } from './reader-threads.js'

export type StreamPaths = Pick<RunPaths, 'fileList' | 'fileTimes' | 'validationSet'>

/** What a run knows about its streamed dataset besides the manifest. */
export interface StreamFiles {
  readonly fileList: Uint8Array
  readonly heldOut: TokenArray
}

export async function storeStreamFiles(
  paths: StreamPaths,
  { fileList, times = {} }: Pick<StreamFiles, 'fileList'> & { readonly times?: FileTimes },
  heldOut: TokenArray,
): Promise<void> {
  await mkdir(dirname(paths.fileList), { recursive: true })
  await writeFileAtomically(paths.fileList, [fileList])
  await writeFileAtomically(paths.validationSet, [bytesUnder(heldOut.slice())])
  if (Object.keys(times).length > 0) await storeTimes(paths, times)
}

const storeTimes = ({ fileTimes }: StreamPaths, times: FileTimes): Promise<void> =>
  writeFileAtomically(fileTimes, [Buffer.from(JSON.stringify(times))])

const storedTimes = ({ fileTimes }: StreamPaths): Promise<FileTimes> =>
  readFile(fileTimes, 'utf8')
    .then(JSON.parse)
    .catch(() => ({}))

/** Reads the stored files that describe a stream; null unless both are stored and undamaged. */
export async function storedStreamFiles(
  paths: StreamPaths,
  manifest: StreamManifest,
): Promise<StreamFiles | null> {
  const fileList = await bytesNamed(manifest.content, paths.fileList)
  const heldOut = await bytesNamed(manifest.stream.heldOut, paths.validationSet)
  return fileList && heldOut && { fileList, heldOut: onSharedMemory(heldOut, formatOf(manifest).isWide) }
}

/** @throws UserError if no member provides them */
export async function fetchStreamFiles(wanted: CorpusFetch, manifest: StreamManifest): Promise<StreamFiles> {
  const { isWide } = formatOf(manifest)
  const fetch = (name: BulkName, content: string, atMost: number) =>
    fetchFromMembers(wanted, name, hash(content), { atMost })
  const heldBytes = manifest.heldOutTokens * bytesOfToken(isWide)
  const [fileList, heldOut] = await Promise.all([
    fetch({ kind: 'file-list' }, manifest.content, maxFileListBytes),
    heldBytes === 0 ? new Uint8Array() : fetch({ kind: 'held-out' }, manifest.stream.heldOut, heldBytes),
  ])
  return { fileList, heldOut: onSharedMemory(heldOut, isWide) }
}

/** Compares a corpus with the sources of a list, in their order. Those on the hub may be at another commit. @throws Outage if a file has changed */
async function compareSources({ sources }: FileList, corpus: string, copy: LocalCopy) {
  const given = sourcesOf(corpus).map((source) => source.corpus)
  const found = sources.map((source, i) => {
    if (given.length !== sources.length || isHubReference(given[i]) !== (source.address !== undefined))
      return 'other'
    if (source.address === undefined) return compareCopy(source, given[i], copy)
    return withoutRevision(source.address) === withoutRevision(given[i]) ? 'same' : 'other'
  })
  return Promise.all(found)
}

/** Whether a corpus has all files of the list that a run has stored, unchanged; false if it has no list. */
export async function hasStoredSources(paths: StreamPaths, corpus: string): Promise<boolean> {
  const copy = { times: await storedTimes(paths), newData: '' }
  return readFile(paths.fileList)
    .then((bytes) => compareSources(parseFileList(bytes), corpus, copy))
    .then(
      (found) => found.every((one) => one === 'same'),
      () => false,
    )
}

interface OwnCopy {
  readonly corpus: string
  readonly paths: RunPaths
  readonly isFounder: boolean
}

/** Missing files are left to the reader, which waits for them. @throws UserError if the corpus is not the list's */
async function checkedTimes(list: FileList, { corpus, paths, isFounder }: OwnCopy): Promise<FileTimes> {
  const times = await storedTimes(paths)
  const known = Object.keys(times).length
  const newData = isFounder
    ? `go on with the new data: skein up --resume --out ${quoted(paths.root)} --corpus ${quoted(corpus)} --new-data`
    : 'leave out --corpus to get the tokens from members'
  if ((await compareSources(list, corpus, { times, newData })).includes('other'))
    throw otherDataset(corpus, list)
  checkShares(list, corpus)
  if (Object.keys(times).length > known) await storeTimes(paths, times)
  return times
}

/** @throws UserError if a mixture gives the sources of a list other shares than they have */
function checkShares({ sources }: FileList, corpus: string): void {
  const given = sourcesOf(corpus)
  const total = sum(given.map(({ weight }) => weight))
  // The tolerance covers the digits that the remedy leaves out.
  if (given.every(({ weight }, i) => Math.abs(weight / total / sources[i].share - 1) < 1e-4)) return
  const own = corpusOf(given.map((one, i) => ({ ...one, weight: Number(sources[i].share.toPrecision(6)) })))
  throw new UserError(
    'usage',
    `the weights in ${corpus} have no effect, because a resumed run keeps its mixture`,
    `go on with --corpus ${quoted(own)}; to change the mixture, its founder adds --new-data to skein up --resume`,
  )
}

/** Where a peer gets a streamed dataset from: a corpus that is on this machine, the hub, or only members. */
export type StreamAccess = OwnCopy | 'hub' | 'members'

/** @throws UserError if the corpus is another dataset, or has changed */
export async function knownStream(
  data: DataConfig,
  access: StreamAccess,
  wanted: CorpusFetch & { manifest: StreamManifest; texts: string },
  { fileList, heldOut }: StreamFiles,
) {
  const { manifest, reporter, texts } = wanted
  const list = parseFileList(fileList)
  const corpus = typeof access === 'object' ? access.corpus : null
  const times = typeof access === 'object' ? await checkedTimes(list, access) : {}
  const isOnHub = list.sources.every(({ address }) => address !== undefined)
  const isReadable = access !== 'members' && (corpus !== null || isOnHub)
  if (!isReadable && access !== 'members')
    reporter.note(
      "This machine cannot read the run's dataset: fetching the tokens it needs from members. To use a local copy instead, pass its path with --corpus.",
    )
  const format = formatOf(manifest)
  const places = sourcesOf(corpus ?? '').map((source) => source.corpus)
  const source = isReadable
    ? new ReaderThreads({ data, fileList, places, times, texts, format }, (message) => reporter.warn(message))
    : null
  const stream = new DatasetStream(source, manifest, fileList)
  const tokenizer = await openRunTokenizer(data)
  return streamedDataset(stream, manifest, heldOut, tokenizer, corpus ?? "the run's dataset")
}

function otherDataset(corpus: string, { sources }: FileList): UserError {
  const examples = sources.map(({ address, files: [first] }) => address ?? (first.path || 'a single file'))
  return new UserError(
    'data',
    `this peer's corpus is ${corpus}, but the run trains on other files, such as ${examples.join(' and ')}`,
    "give --corpus a copy of the founder's dataset with the same names, or leave it out to get the tokens from members",
  )
}
