// Lists the contents of a commit of a dataset or model, and caches the list.

import { createHash } from 'node:crypto'
import { readFile } from 'node:fs/promises'
import { join, posix } from 'node:path'
import { datasetInfo, HubApiError, listFiles, modelInfo } from '@huggingface/hub'
import * as z from 'zod'
import { contentName } from '../../base/node/content-name.js'
import type { UserError } from '../../base/user-error.js'
import { dataError, NotOnHub } from '../data-error.js'
import { writeToCache } from './cache.js'
import {
  accessTo,
  addressOf,
  checkOnline,
  gated,
  type HubEndpoint,
  HubUnreachable,
  isFinal,
  isRefusal,
  LOG_IN,
  pageOf,
  reasonOf,
} from './endpoint.js'
import { isCommit, type Repository } from './reference.js'

/** A file on the hub, before it is fetched. */
const fileSchema = z.object({
  path: z.string(),
  bytes: z.number().int().nonnegative(),
  /** Hash of its content. */
  id: z.string().regex(/^[0-9a-f]{40,64}$/),
  /** Set if `id` is not such a hash, but derived from a mirror's own identifier. */
  isUnhashed: z.boolean().optional(),
})
export type ListedFile = z.infer<typeof fileSchema>

/** The contents of a commit. */
const contentsSchema = z.object({ card: z.unknown(), files: z.array(fileSchema) })

/** A commit and its contents. */
export interface Commit {
  readonly revision: string
  readonly contents: z.infer<typeof contentsSchema>
}

/** Selects the files to read by their paths. */
export type Needed = <File extends { readonly path: string }>(files: readonly File[]) => readonly File[]

/** The part of a dataset that is to be listed. */
export interface Scope {
  /** Null for the default. */
  readonly part: string | null
  /** The folders that have its files, by the dataset's card. */
  readonly folders: (card: unknown) => readonly string[]
}

/** Where the contents of a commit, or of a part of it, are cached. */
function listingOf({ name }: Repository, commit: string, { cache }: HubEndpoint, scope?: Scope): string {
  const part = scope ? `-${contentName(Buffer.from(scope.part ?? '')).slice(0, 16)}` : ''
  return join(cache, 'commits', `${name.replace('/', '--')}-${commit}${part}.json`)
}

/**
 * A commit never changes, so that no connection is needed for one whose contents are cached.
 *
 * @param needed selects the files to request one by one if a server lists none; null if there may be
 * thousands of them
 * @throws UserError that says what is unavailable: the dataset or model, its revision, or the hub itself
 */
export async function contentsOf(
  repository: Repository,
  place: HubEndpoint,
  needed: Needed | null = null,
  scope?: Scope,
): Promise<Commit> {
  const kept = isCommit(repository.revision)
    ? await cachedContents(repository, repository.revision, place, scope)
    : null
  if (kept !== null) return kept
  checkOnline(`the ${repository.type} ${repository.name}`, place)
  const commit = await requestCommit(repository, place, needed, scope)
  await writeToCache(listingOf(repository, commit.revision, place, scope), JSON.stringify(commit.contents))
  return commit
}

/** Reads a commit's file list from the cache; null if it is not there. */
export async function cachedContents(
  repository: Repository,
  revision: string,
  place: HubEndpoint,
  scope?: Scope,
): Promise<Commit | null> {
  try {
    const text = await readFile(listingOf(repository, revision, place, scope), 'utf8')
    return { revision, contents: contentsSchema.parse(JSON.parse(text)) }
  } catch {
    // A list of all files will do, too.
    return scope === undefined ? null : cachedContents(repository, revision, place)
  }
}

async function requestCommit(
  repository: Repository,
  place: HubEndpoint,
  needed: Needed | null,
  scope?: Scope,
) {
  const { type, name, revision } = repository
  const access = accessTo(place)
  const infoAt = async (wanted: string | null) => {
    const question = { name, ...(wanted !== null && { revision: wanted }), ...access }
    return type === 'model'
      ? {
          // The default branch of transformers.
          ...(await modelInfo({ revision: 'main', ...question, additionalFields: ['sha', 'filePaths'] })),
          cardData: null,
        }
      : { ...(await datasetInfo({ ...question, additionalFields: ['sha', 'cardData'] })), filePaths: [] }
  }
  try {
    const { sha, cardData, filePaths } = await infoAt(revision)
    const pinned = { type, name, revision: sha }
    const files = await filesOf(pinned, scope?.folders(cardData) ?? ['.'], place).catch(async (error) => {
      // A server that knows the commit but not its files is a mirror with just enough features for the Python
      // library.
      if (!isRefusal(error)) throw error
      if (needed === null || filePaths.length === 0) throw unlisted(repository, place, error)
      const files: ListedFile[] = []
      for (const { path } of needed(filePaths.map((path) => ({ path }))))
        files.push(await requestDetails(pinned, path, place))
      return files
    })
    // Without access, the hub shows asterisks for the hashes of large files.
    if (files.some(({ id }) => id.startsWith('*'))) throw gated(repository, place)
    const { data: contents } = contentsSchema.safeParse({ card: cardData, files })
    if (contents === undefined || !isCommit(sha)) throw new Error("its answer is not in the hub's format")
    return { revision: sha, contents }
  } catch (error) {
    if (isFinal(error)) throw error
    const isKnown = () => infoAt(null).then(Boolean, () => false)
    const isOther = revision !== null && isRefusal(error) && (await isKnown())
    throw isOther ? noRevision(repository, place) : unavailable(repository, place, error)
  }
}

/** Lists the folders with all that is below them. In place of a file or a missing folder, it lists the folder above. */
async function filesOf(
  { type, name, revision }: Repository & { readonly revision: string },
  folders: readonly string[],
  place: HubEndpoint,
): Promise<ListedFile[]> {
  const files = new Map<string, ListedFile>()
  const question = { repo: { type, name }, revision, recursive: true, ...accessTo(place) }
  const listed: string[] = []
  const list = async (folder: string): Promise<void> => {
    if (listed.some((one) => one === '.' || `${folder}/`.startsWith(`${one}/`))) return
    const above = posix.dirname(folder)
    try {
      for await (const entry of listFiles({ ...question, path: above === folder ? undefined : folder })) {
        const { path, size, oid, lfs } = entry
        if (entry.type === 'file')
          files.set(path, { path, bytes: lfs?.size ?? size, id: lfs?.oid ?? oid ?? '' })
      }
      listed.push(folder)
    } catch (error) {
      if (above === folder || !isRefusal(error)) throw error
      await list(above)
    }
  }
  for (const folder of folders) await list(folder)
  return [...files.values()]
}

const noRevision = (repository: Repository, place: HubEndpoint): UserError =>
  new NotOnHub(
    `the ${repository.type} ${repository.name} has no revision ${repository.revision}`,
    `see ${pageOf(repository, place)}/commits for those it has, or leave out @${repository.revision}`,
  )

const unlisted = ({ type, name }: Repository, { endpoint }: HubEndpoint, cause: HubApiError): UserError =>
  dataError(
    `${endpoint} knows the ${type} ${name}, but does not list its files (${cause.statusCode})`,
    'set HF_ENDPOINT to another server, or download the files another way and give their folder',
    cause,
  )

function unavailable(repository: Repository, place: HubEndpoint, cause: unknown): UserError {
  const { endpoint, token } = place
  const what = `${repository.type} ${repository.name}`
  if (!isRefusal(cause))
    return new HubUnreachable(
      `${endpoint} gave no answer`,
      `${endpoint} gave no information about the ${what}: ${reasonOf(cause)}`,
      'check the connection and try again, or set HF_ENDPOINT to another server',
      cause,
    )
  const remedy =
    token === undefined
      ? `look for it at ${endpoint}/${repository.type}s; if it is private or gated, ${LOG_IN}`
      : `look for it at ${pageOf(repository, place)}, and accept its conditions there if it has any; if your token has expired, ${LOG_IN}`
  return dataError(`there is no ${what} that you can access (${cause.statusCode})`, remedy, cause)
}

/**
 * Requests the details of one file, because mirrors of the hub do not list files.
 *
 * @param repository must name a commit as its revision
 * @throws UserError if the server gives none
 */
async function requestDetails(repository: Repository, path: string, place: HubEndpoint): Promise<ListedFile> {
  const answer = await place.fetch(addressOf(repository, path, place), {
    method: 'HEAD',
    headers: {
      // Otherwise the length may be that of the compressed response.
      'accept-encoding': 'identity',
      ...(place.token !== undefined && { authorization: `Bearer ${place.token}` }),
    },
  })
  const { headers, status, url } = answer
  if (!answer.ok) throw new HubApiError(url, status, undefined, `no answer for ${path} (${status})`)
  // For large files, the hub sends them in separate headers.
  const [id, bytes] = [
    ['x-linked-etag', 'etag'],
    ['x-linked-size', 'content-length'],
  ].map(([own, usual]) => headers.get(own) ?? headers.get(usual) ?? '')
  const name = id.replace(/^W\/|"/g, '')
  if (name === '' || !/^\d+$/.test(bytes))
    throw dataError(
      `${place.endpoint} lists neither the files of ${repository.name} nor the size of ${path}`,
      'set HF_ENDPOINT to another server, or download the model another way and give its folder',
    )
  const isHash = /^[0-9a-f]{64}$/.test(name)
  const own = isHash ? name : createHash('sha256').update(name).digest('hex')
  return { path, bytes: Number(bytes), id: own, ...(!isHash && { isUnhashed: true }) }
}
