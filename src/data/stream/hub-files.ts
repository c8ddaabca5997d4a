// Finds the files of a streamed dataset's list on the hub.

import { setTimeout } from 'node:timers/promises'
import type { DataFile } from '../corpus/data-file.js'
import { hubDataset } from '../corpus/source.js'
import { DownloadFailed, dataError } from '../data-error.js'
import type { HubListener } from '../hub/hub.js'
import { hubReference } from '../hub/reference.js'
import type { SplitRequest } from '../splits/choose-splits.js'
import type { OpenFile } from './file-list.js'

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
    const patient = (one: DataFile): DataFile => ({
      ...one,
      read: (start, end) => patiently(() => one.fetch!(start, end)),
    })
    return { ...patient(file), index: file.index && patient(file.index) }
  }
}
