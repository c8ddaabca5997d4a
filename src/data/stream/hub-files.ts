// Finds the files of a streamed dataset's list on the hub.

import { LRUCache } from 'lru-cache'
import { UserError } from '../../base/user-error.js'
import { sourcesOf } from '../../protocol/swarmfile/mixture.js'
import { type DataFile, indexPathOf } from '../corpus/data-file.js'
import { hubDataset, silentListener } from '../corpus/source.js'
import { NotOnHub, Outage } from '../data-error.js'
import { hubReference, isCommit, withoutRevision } from '../hub/reference.js'
import type { SplitRequest } from '../splits/choose-splits.js'
import type { OpenFile } from './file-list.js'

/**
 * The files of a source on the hub. Reading them throws an Outage whenever the hub does not give the bytes.
 *
 * @param address names a commit. If that is gone, files with the same hash come from the newest commit of its branch.
 * @param newData says how to go on with files that have changed
 */
export function hubFiles(
  address: string,
  data: SplitRequest & { readonly corpus: string },
  newData: string,
): OpenFile {
  const { dataset, revision } = hubReference(address)
  const isOnBranch = (corpus: string) =>
    withoutRevision(corpus) === withoutRevision(address) && !isCommit(hubReference(corpus).revision)
  const branch =
    sourcesOf(data.corpus).find(({ corpus }) => isOnBranch(corpus))?.corpus ?? withoutRevision(address)
  const filesAt = async (at: string) => {
    const { train, heldOut } = await hubDataset(at, { ...silentListener, isStreaming: true }, data)
    return new Map([...train, ...heldOut].map((file) => [file.name, file]))
  }
  const listings = new LRUCache({ max: 2, fetchMethod: filesAt, noDeleteOnFetchRejection: true })

  const using = async (
    name: string,
    digest: string | undefined,
    read: (file: DataFile) => Promise<Uint8Array>,
  ) => {
    const unchanged = (files = listings.peek(branch)) =>
      files?.get(name)?.digest === digest ? files?.get(name) : undefined
    try {
      const file = unchanged() ?? (await listings.forceFetch(address)).get(name)
      if (file === undefined) throw new Outage(`${address} has no file ${name}`, 'check HF_ENDPOINT')
      return await read(file)
    } catch (error) {
      if (!(error instanceof NotOnHub)) throw error
      const file = unchanged(await listings.forceFetch(branch, { forceRefresh: true }))
      if (file !== undefined) return read(file)
      throw new Outage(
        `the hub no longer has ${name} at commit ${revision}, and its newest commit has changed or removed that file`,
        `ask its owner to restore the file, or ${newData}`,
      )
    }
  }
  return async ({ path, bytes, digest, indexBytes }) => {
    const name = `${dataset}/${path}`
    const opened = (own: string, size: number, chosen: (file: DataFile) => DataFile): DataFile => ({
      name: own,
      bytes: size,
      read: (start, end) => using(name, digest, (file) => chosen(file).fetch!(start, end)).catch(asOutage),
    })
    const index =
      indexBytes === undefined ? undefined : opened(indexPathOf(name)!, indexBytes, (file) => file.index!)
    return { ...opened(name, bytes, (file) => file), index }
  }
}

/** Only bytes that have arrived can be damaged. */
function asOutage(error: unknown): never {
  throw error instanceof UserError ? new Outage(error.message, error.remedy, error) : error
}
