// Finds the files of a streamed dataset's list on this machine or on the hub.

import { join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { contentName } from '../../base/node/content-name.js'
import { type DataFile, localFile } from '../corpus/data-file.js'
import { rootOf } from '../corpus/files.js'
import { hubDataset } from '../corpus/source.js'
import { DownloadFailed, dataError } from '../data-error.js'
import { filesIn } from '../documents/read.js'
import type { HubListener } from '../hub/hub.js'
import { hubReference } from '../hub/reference.js'
import type { SplitRequest } from '../splits/choose-splits.js'
import type { ListedFile, ListedSource } from './file-list.js'

export type OpenFile = (file: ListedFile) => Promise<DataFile>

/** A local file is looked up for each section, so that a repair takes effect at once. */
export function localFiles(corpus: string): OpenFile {
  const root = rootOf(corpus)
  /** Listing a large archive takes a while, so only its latest version is listed, once. */
  const archives = new Map<
    string,
    { readonly changed?: number; readonly files: ReturnType<typeof filesIn> }
  >()
  return async ({ path, member, sheet }) => {
    const file = await localFile(path === '' ? root : join(root, path))
    if (member === undefined) return { ...file, sheet }
    if (archives.get(path)?.changed !== file.changed)
      archives.set(path, { changed: file.changed, files: filesIn(file) })
    const found = (await archives.get(path)!.files).find((one) => one.member === member)
    if (found === undefined) throw dataError(`${file.name} has no file ${member}`, 'put it back')
    return { ...found, sheet }
  }
}

const headBytes = 2 ** 12

export const headOf = async ({ bytes, read }: DataFile): Promise<string> =>
  contentName(await read(0, Math.min(bytes, headBytes))).slice(0, 16)

/** Whether a local corpus is a copy of a source. Some of its files may be damaged or missing, but not most. */
export async function isCopyOf({ files }: ListedSource, corpus: string): Promise<boolean> {
  const open = localFiles(corpus)
  const sample = files.filter(({ head }) => head !== undefined)
  const heads = await Promise.all(
    sample.map((file) =>
      open(file)
        .then(headOf)
        .catch(() => null),
    ),
  )
  return 2 * sample.filter(({ head }, i) => head === heads[i]).length > sample.length
}

export interface OutageListener extends HubListener {
  /** Told why a download is being repeated, and null once one has succeeded. */
  readonly waiting: (cause: string | null) => void
}

/** The pauses between attempts, in ms. Each attempt makes several requests. */
const pauseMs = { first: 1_000, longest: 15_000 }

/** The files of a source on the hub. Reading them waits for as long as the hub is down. */
export function hubFiles(address: string, splits: SplitRequest, listener: OutageListener): OpenFile {
  const patiently = async <Result>(attempt: () => Promise<Result>): Promise<Result> => {
    for (let ms = pauseMs.first; ; ms = Math.min(2 * ms, pauseMs.longest))
      try {
        const result = await attempt()
        listener.waiting(null)
        return result
      } catch (error) {
        if (error instanceof DownloadFailed && error.isDamaged)
          throw dataError(error.message, 'ask its owner to upload it again')
        listener.waiting((error as Error).message)
        await setTimeout(ms)
      }
  }
  let listed: Promise<ReadonlyMap<string, DataFile>> | undefined
  return async ({ path }) => {
    listed ??= patiently(() => hubDataset(address, listener, splits)).then(
      ({ train }) => new Map(train.map((file) => [file.name, file])),
    )
    const file = (await listed).get(`${hubReference(address).dataset}/${path}`)
    if (file === undefined) throw dataError(`${address} has no file ${path}`, 'check HF_ENDPOINT')
    return { ...file, read: (start, end) => patiently(() => file.fetch!(start, end)) }
  }
}
