// Opens a Hugging Face dataset, whose files are fetched as they are read.
import { join } from 'node:path'
import type { LeftOut } from '../../protocol/ports/corpus-summary.js'
import { type DataFile, indexPathOf } from '../corpus/data-file.js'
import type { SplitRequest, Splits } from '../splits/choose-splits.js'
import { cachedFile } from './cached-file.js'
import { cachedContents, contentsOf, type ListedFile, type Scope } from './contents.js'
import type { HubEndpoint } from './endpoint.js'
import { orLastKnown } from './last-known.js'
import { rangesOf } from './ranges.js'
import type { Waiting } from './rate-limit.js'
import { formatReference, type HubReference, type Repository } from './reference.js'
import { foldersOf, NoText, splitsOf } from './splits.js'

type HubFile = DataFile & Required<Pick<DataFile, 'fetch'>>

export interface HubDataset extends Splits<HubFile> {
  /** The commit that all files come from. */
  readonly revision: string
  /** The files of the subset's other splits. */
  readonly leftOut: readonly LeftOut[]
}

/** Reports how many bytes of the selected files have been fetched. */
export type Fetching = (what: string, bytes: number, total: number) => void

/** Receives the progress of downloads, and warnings when the hub asks to wait. */
export interface HubListener extends Waiting {
  readonly fetching: Fetching
  /** Gets a model's config.json before its weights are downloaded, and throws to prevent that. */
  readonly accept?: (config: string) => void
}

/** @throws UserError that says what is unavailable: the dataset, its revision, the part, or the hub itself */
export async function openHubDataset(
  reference: HubReference,
  place: HubEndpoint,
  fetching: Fetching,
  request: SplitRequest = {},
): Promise<HubDataset> {
  const { dataset, part } = reference
  const repository: Repository = { type: 'dataset', name: dataset, revision: reference.revision }
  const find = async (scope?: Scope) => {
    const { revision, contents } = await orLastKnown(
      repository,
      place,
      () => contentsOf(repository, place, null, scope),
      (commit) => cachedContents(repository, commit, place, scope),
    )
    return { revision, contents, ...splitsOf(dataset, contents.files, contents.card, part, request) }
  }
  const wanted = request.subset ?? part
  const scope = { part: wanted, folders: (card: unknown) => foldersOf(dataset, card, wanted) }
  const { revision, contents, train, heldOut, unused } = await find(scope).catch((error) =>
    error instanceof NoText ? find() : Promise.reject(error),
  )
  const total = [...train, ...heldOut].reduce((sum, { bytes }) => sum + bytes, 0)
  let fetched = 0
  const had = (bytes: number) => {
    fetched += bytes
    fetching(formatReference(reference), Math.min(fetched, total), total)
  }
  const byPath = new Map<string | null, ListedFile>(contents.files.map((file) => [file.path, file]))
  const opened = (file: ListedFile): HubFile => {
    const fetch = rangesOf(file, { ...repository, revision }, place)
    const served = { name: `${dataset}/${file.path}`, bytes: file.bytes, read: fetch }
    const beside = byPath.get(indexPathOf(file.path))
    const index = beside && opened(beside)
    return {
      ...cachedFile(served, join(place.cache, file.id), had),
      fetch,
      digest: file.id.slice(0, 16) + (index?.digest ?? ''),
      ...(index && { index: { ...index, read: index.fetch } }),
    }
  }
  const leftOut = unused.map(({ file: { path, bytes }, why }) => ({ path: `${dataset}/${path}`, bytes, why }))
  return { revision, train: train.map(opened), heldOut: heldOut.map(opened), leftOut }
}
