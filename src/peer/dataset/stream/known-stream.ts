// Opens the streamed dataset of a run that exists already. A peer needs only the run's validation set and its list of
// files for that, which it has stored or gets from members, so it starts without reading the dataset.

import { mkdir, readFile } from 'node:fs/promises'
import { dirname } from 'node:path'
import { hash } from '../../../base/ids.js'
import { quoted } from '../../../base/node/shell.js'
import { sum } from '../../../base/statistics.js'
import { bytesOfToken, type TokenArray } from '../../../base/tokens.js'
import { UserError } from '../../../base/user-error.js'
import { hubReference, isCommit, isHubReference, withoutRevision } from '../../../data/hub/reference.js'
import { readerStamp } from '../../../data/manifest.js'
import {
  type FileList,
  type ListedSource,
  maxFileListBytes,
  parseFileList,
} from '../../../data/stream/file-list.js'
import { compareCopy, type FileTimes, type LocalCopy } from '../../../data/stream/local-files.js'
import { isSameShare } from '../../../data/stream/next-mixture.js'
import { openRunTokenizer } from '../../../data/tokenizers/open-tokenizer.js'
import type { BulkName } from '../../../protocol/ports/mesh.js'
import type { DataConfig } from '../../../protocol/swarmfile/data-schema.js'
import type { Genesis } from '../../../protocol/swarmfile/genesis.js'
import { corpusOf, sourcesOf, type WeightedSource } from '../../../protocol/swarmfile/mixture.js'
import { bytesUnder } from '../../../protocol/vectors/vector.js'
import { writeFileAtomically } from '../../store/atomic.js'
import { type RunPaths, runPaths } from '../../store/run-paths.js'
import { bytesNamed, type CorpusFetch, fetchFromMembers, onSharedMemory } from '../fetched-corpus.js'
import { DatasetStream, formatOf, type StreamManifest } from './dataset-stream.js'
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

/** The list of a run's stream; null unless it has one whose places this release understands. */
export async function storedList(folder: string, { data }: Genesis): Promise<FileList | null> {
  if (data.stream === undefined || data.rules !== readerStamp || data.packing !== undefined) return null
  const bytes = await bytesNamed(data.content, runPaths(folder).fileList)
  return bytes && parseFileList(bytes)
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

/** One on the hub may be at another commit. @throws Outage if a file has changed */
async function compareSource(source: ListedSource, corpus: string, copy: LocalCopy) {
  if (isHubReference(corpus) !== (source.address !== undefined)) return 'other'
  if (source.address === undefined) return compareCopy(source, corpus, copy)
  return withoutRevision(source.address) === withoutRevision(corpus) ? 'same' : 'other'
}

/** Compares a corpus with the sources of a list, in their order. @throws Outage if a file has changed */
async function compareSources({ sources }: FileList, corpus: string, copy: LocalCopy) {
  const given = sourcesOf(corpus)
  if (given.length !== sources.length) return ['other']
  return Promise.all(sources.map((source, i) => compareSource(source, given[i].corpus, copy)))
}

/** For each source of a corpus, the one with the same files among all that a run reads or has read. */
export async function knownSources(list: FileList, corpus: string, paths: StreamPaths) {
  const copy = { times: await storedTimes(paths), newData: '' }
  const listed: readonly ListedSource[] = [...list.sources, ...(list.dropped ?? [])]
  const find = async ({ corpus: given }: WeightedSource) => {
    // A commit that is named in full is meant.
    const isPinned = isHubReference(given) && isCommit(hubReference(given).revision)
    for (const source of listed.filter(({ address }) => !isPinned || address === given))
      if ((await compareSource(source, given, copy).catch(() => 'changed')) === 'same') return source
    return undefined
  }
  return Promise.all(sourcesOf(corpus).map(find))
}

/** A machine's copies in the order and with the weights of a run's list; null unless it has all that are not on the hub. */
export async function arrangedAs(fileList: Uint8Array, corpus: string, paths: StreamPaths) {
  const list = parseFileList(fileList)
  const [given, known] = [sourcesOf(corpus), await knownSources(list, corpus, paths)]
  const arranged = list.sources.map((source) => ({
    corpus: source.address ?? given[known.indexOf(source)]?.corpus,
    weight: source.share,
  }))
  return arranged.every((source) => source.corpus !== undefined) ? corpusOf(arranged) : null
}

/**
 * Whether a corpus names the sources of a list, in their order and with their weights. So does one whose files are
 * missing or have changed, which is reported when it is opened.
 */
export async function isMixtureOf(list: FileList, corpus: string, paths: StreamPaths): Promise<boolean> {
  const copy = { times: await storedTimes(paths), newData: '' }
  const found = await compareSources(list, corpus, copy).catch(() => null)
  if (found?.includes('other') || !hasShares(list, corpus)) return false
  // Two sources may have files of the same names, which then seem to have changed.
  const known = found === null ? await knownSources(list, corpus, paths) : []
  return known.every((source, at) => source === undefined || source === list.sources[at])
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

function hasShares({ sources }: FileList, corpus: string): boolean {
  const given = sourcesOf(corpus)
  const total = sum(given.map(({ weight }) => weight))
  return given.every(({ weight }, i) => isSameShare(weight / total, sources[i].share))
}

/** @throws UserError if a mixture gives the sources of a list other shares than they have */
function checkShares(list: FileList, corpus: string): void {
  if (hasShares(list, corpus)) return
  const [given, { sources }] = [sourcesOf(corpus), list]
  const own = corpusOf(given.map((one, i) => ({ ...one, weight: Number(sources[i].share.toPrecision(6)) })))
  throw new UserError(
    'usage',
    `the weights in ${corpus} have no effect, because the run has another mixture`,
    `go on with --corpus ${quoted(own)}; to change the mixture, its founder gives these to skein up --resume`,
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
  const { trainTokens: length, vocabulary, learned, packing } = manifest
  const tokens = {
    // The training tokens have only a length.
    train: { path: '', begin: 0, length, isWide: format.isWide },
    heldOut,
    vocabulary,
    ...(learned && { masksPrompts: true }),
    ...(packing && { packing }),
    stream: stream.feed,
    sources: manifest.stream.sources,
  }
  return { tokens, tokenizer, manifest, source: corpus ?? "the run's dataset", stream }
}

function otherDataset(corpus: string, { sources }: FileList): UserError {
  const examples = sources.map(({ address, files: [first] }) => address ?? (first.path || 'a single file'))
  return new UserError(
    'data',
    `this peer's corpus is ${corpus}, but the run trains on other files, such as ${examples.join(' and ')}`,
    "give --corpus a copy of the founder's dataset with the same names, or leave it out to get the tokens from members",
  )
}
