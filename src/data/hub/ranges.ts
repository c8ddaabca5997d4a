// Fetches ranges of a file on the hub, and retries those that arrive incomplete.
import { setTimeout } from 'node:timers/promises'
import { downloadFile, type HubApiError } from '@huggingface/hub'
import { DownloadFailed } from '../data-error.js'
import { reusingLink } from './download-link.js'
import {
  accessTo,
  addressOf,
  checkOnline,
  gated,
  type HubEndpoint,
  isFinal,
  isRefusal,
  reasonOf,
} from './endpoint.js'
import type { ListedFile } from './listed-file.js'
import type { Repository } from './reference.js'

/** Attempts per range. The waits between them add up to four seconds. */
const TRIES = 5

/** @param repository must name a commit as its revision */
export function rangesOf(
  { path, bytes, id }: ListedFile,
  { type, name, revision }: Repository & { readonly revision: string },
  place: HubEndpoint,
): (start: number, end: number) => Promise<Uint8Array> {
  const repo = { type, name }
  const fetch = reusingLink(place.fetch)
  // Size and address are known, which saves a request.
  const downloadInfo = {
    size: bytes,
    etag: id,
    url: addressOf({ type, name, revision }, path, place),
  }
  const open = () =>
    downloadFile({ repo, path, revision, xet: false, downloadInfo, ...accessTo(place), fetch })
  let file: ReturnType<typeof open> | null = null
  const range = async (start: number, end: number): Promise<Uint8Array> => {
    file ??= open()
    const part = new Uint8Array((await (await file)?.slice(start, end).arrayBuffer()) ?? [])
    if (part.length === end - start) return part
    throw new ShortAnswer(`received only ${part.length} of ${end - start} bytes`)
  }
  return async (start, end) => {
    checkOnline(`${name}/${path}`, place)
    for (let tries = 1; ; tries++)
      try {
        return await range(start, end)
      } catch (error) {
        file = null
        if (isFinal(error)) throw error
        if (tries < TRIES && !isRefusal(error)) await setTimeout(place.pauseMs * 2 ** (tries - 1))
        else if (isDeniedByHub(error, place)) throw gated({ type, name, revision }, place, error)
        else throw interrupted(`${name}/${path}`, start, bytes, error)
      }
  }
}

/** Whether the hub itself denied access, and not a server that it redirects to. */
const isDeniedByHub = (error: unknown, { endpoint }: HubEndpoint): error is HubApiError =>
  isRefusal(error) && [401, 403].includes(error.statusCode) && error.url.startsWith(endpoint)

class ShortAnswer extends Error {}

const interrupted = (name: string, at: number, bytes: number, cause: unknown): DownloadFailed =>
  new DownloadFailed(
    `the download of ${name} stopped after ${at} of ${bytes} bytes: ${reasonOf(cause)}`,
    cause instanceof ShortAnswer || (isRefusal(cause) && [404, 410, 416].includes(cause.statusCode)),
    cause,
  )
