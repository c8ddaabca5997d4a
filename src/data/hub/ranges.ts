// Fetches ranges of a file on the hub, and retries those that arrive incomplete.
import { setTimeout } from 'node:timers/promises'
import { downloadFile, type HubApiError } from '@huggingface/hub'
import { NotOnHub, Outage } from '../data-error.js'
import type { ListedFile } from './contents.js'
import { reusingLink } from './download-link.js'
import {
  accessTo,
  addressOf,
  checkOnline,
  gated,
  type HubEndpoint,
  isFinal,
  isRefusal,
  isTimeout,
  reasonOf,
} from './endpoint.js'
import type { Repository } from './reference.js'

/** Attempts per range. The waits between them add up to four seconds. */
const TRIES = 5

/** @param repository must name a commit as its revision */
export function rangesOf(
  { path, bytes, id }: ListedFile,
  repository: Repository & { readonly revision: string },
  place: HubEndpoint,
): (start: number, end: number) => Promise<Uint8Array> {
  const { type, name, revision } = repository
  const repo = { type, name }
  const fetch = reusingLink(place.fetch)
  // Size and address are known, which saves a request.
  const downloadInfo = { size: bytes, etag: id, url: addressOf(repository, path, place) }
  const open = () =>
    downloadFile({ repo, path, revision, xet: false, downloadInfo, ...accessTo(place), fetch })
  let file: ReturnType<typeof open> | null = null
  const range = async (start: number, end: number): Promise<Uint8Array> => {
    file ??= open()
    const part = new Uint8Array((await (await file)?.slice(start, end).arrayBuffer()) ?? [])
    if (part.length === end - start) return part
    throw new Error(`received only ${part.length} of ${end - start} bytes`)
  }
  const interrupted = (at: number, cause: unknown): Outage => {
    const message = `the download of ${name}/${path} stopped after ${at} of ${bytes} bytes`
    const remedy = place.isStreaming
      ? `check that this machine reaches ${place.endpoint} and the download servers that it redirects to`
      : 'run the command again: it continues from there'
    const isGone = isRefusal(cause) && [404, 410].includes(cause.statusCode)
    const why = isGone ? `it was not found at commit ${revision} (${cause.statusCode})` : reasonOf(cause)
    return new (isGone ? NotOnHub : Outage)(`${message}: ${why}`, remedy, cause)
  }
  return async (start, end) => {
    checkOnline(`${name}/${path}`, place)
    for (let tries = 1; ; tries++)
      try {
        return await range(start, end)
      } catch (error) {
        file = null
        if (isFinal(error)) throw error
        const isLast = tries === TRIES || isRefusal(error) || (place.isStreaming && isTimeout(error))
        if (!isLast) await setTimeout(place.pauseMs * 2 ** (tries - 1))
        else if (isDeniedByHub(error, place)) throw gated(repository, place, error)
        else throw interrupted(start, error)
      }
  }
}

/** Whether the hub itself denied access, and not a server that it redirects to. */
const isDeniedByHub = (error: unknown, { endpoint }: HubEndpoint): error is HubApiError =>
  isRefusal(error) && [401, 403].includes(error.statusCode) && error.url.startsWith(endpoint)
