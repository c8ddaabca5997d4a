// A server that answers like Hugging Face's hub, with a dataset or model defined by the test.
import { createHash } from 'node:crypto'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import type { AddressInfo } from 'node:net'
import { join } from 'node:path'
import type { HubEndpoint } from '../../../src/data/hub/endpoint.js'

export interface GeneratedFile {
  readonly bytes: number
  read(start: number, end: number): Uint8Array
}

export interface MadeDataset {
  /** `owner/name`. */
  readonly name: string
  readonly isModel?: boolean
  /** Commits by branch or tag. */
  readonly revisions: Readonly<Record<string, string>>
  readonly files: Readonly<Record<string, string | Uint8Array>>
  /** Further files, which are made up as they are requested, because they are too large to keep. */
  readonly generated?: ReadonlyMap<string, GeneratedFile>
  /** Metadata of its card. */
  readonly card?: unknown
  /**
   * If set, the server acts as a mirror that lists no files, and this gives the hash of each. The hub itself
   * lists them.
   */
  readonly hashes?: (content: string | Uint8Array) => string
  /** Whether a client without a token can list the files but not download them. */
  readonly isGated?: boolean
  /** Files that are stored with Git LFS. A gated repository hides their hashes from clients without a token. */
  readonly large?: RegExp
  /** The token that clients need for any access. */
  readonly token?: string
  /** Whether the hub redirects downloads to a server of their own. */
  readonly redirects?: boolean
}

/** Reaches a server without a token, and keeps downloads in `folder`. */
export const placeAt = (
  endpoint: string,
  folder: string,
  changes: Partial<HubEndpoint> = {},
): HubEndpoint => ({
  ...{ endpoint, token: undefined, cache: join(folder, 'datasets'), huggingFaceCache: join(folder, 'hub') },
  ...{ isOffline: false, pauseMs: 1, fetch, warn: () => {} },
  ...changes,
})

/** The way git hashes a file. */
export const gitHash = (content: string | Uint8Array): string =>
  createHash('sha1')
    .update(`blob ${Buffer.from(content).length}\0`)
    .update(content)
    .digest('hex')

export const lfsHash = (content: string | Uint8Array): string =>
  createHash('sha256').update(content).digest('hex')

/** A token that the server refuses for every request. */
export const expiredToken = 'hf_expired'

/** Entries per page of a listing: fewer than on the hub, so that small datasets have several pages too. */
const PAGE = 2

export class HubServer {
  /** The ranges of files that were requested, in order. */
  readonly ranges: string[] = []
  /** Files for which only the headers were requested. */
  readonly named: string[] = []
  /** Number of requests of any kind. */
  requests = 0
  /** Number of bytes of files that were sent. */
  sent = 0
  /** While this is set, every answer is 503. */
  isDown = false
  /** Number of downloads to cut off before they are complete. */
  broken = 0
  /** Ranges that start before this byte are never cut off. */
  brokenFrom = 0
  /** The next answers, each with only a status and headers. */
  readonly busy: [status: number, headers: Readonly<Record<string, string>>][] = []
  /** The folder of each page of a listing that was requested. */
  readonly listings: string[] = []
  /** The commits from which files were requested. */
  readonly commits = new Set<string>()
  /** While this is set, the download server drops every connection. */
  isBlocked = false
  /** While this is set, requests get no answer, or downloads only a half. */
  silence: 'answers' | 'downloads' | null = null
  /** How long each answer of the hub takes. */
  delayMs = 0
  readonly #server: Server
  readonly #storage: Server

  constructor(private readonly dataset: MadeDataset) {
    this.#server = createServer((request, response) =>
      this.delayMs > 0
        ? setTimeout(() => this.#answer(request, response), this.delayMs)
        : this.#answer(request, response),
    )
    this.#storage = createServer((request, response) =>
      this.isBlocked
        ? response.destroy()
        : this.#give(response, this.#fileAt(decodeURIComponent(request.url!.slice(1)))!, request),
    )
  }

  async open(): Promise<string> {
    for (const server of [this.#server, this.#storage])
      await new Promise<void>((resolve) => server.listen(0, '127.0.0.1', resolve))
    return this.endpoint
  }

  get endpoint(): string {
    return `http://127.0.0.1:${(this.#server.address() as AddressInfo).port}`
  }

  async close(): Promise<void> {
    for (const server of [this.#server, this.#storage]) {
      server.closeAllConnections()
      await new Promise((resolve) => server.close(resolve))
    }
  }

  #answer(request: IncomingMessage, response: ServerResponse): void {
    const { method, url = '', headers } = request
    this.requests += 1
    if (this.silence === 'answers') return
    if (this.isDown) return void response.writeHead(503).end()
    const busy = this.busy.shift()
    if (busy !== undefined) return void response.writeHead(...busy).end()
    const { name, token } = this.dataset
    const { pathname, searchParams } = new URL(url, this.endpoint)
    const refuse = (status: number, error: string) => {
      response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify({ error }))
    }
    if (headers.authorization === `Bearer ${expiredToken}`) return refuse(401, 'Invalid credentials')
    const isShutOut = this.dataset.isGated === true && headers.authorization === undefined
    const isLetIn = token === undefined || headers.authorization === `Bearer ${token}`
    const here = this.dataset.isModel ? `/${name}/` : `/datasets/${name}/`
    if (!isLetIn || !pathname.includes(here)) return refuse(401, 'Repository not found')
    const [what, revision, ...path] = pathname.split(here)[1].split('/').map(decodeURIComponent)
    const commit = this.#commitOf(revision)
    if (commit === undefined) return refuse(404, `Invalid rev id: ${revision}`)
    if (what === 'revision') return this.#tell(response, commit)
    const { hashes } = this.dataset
    if (what === 'tree' && hashes !== undefined) return refuse(404, '')
    const named = path.join('/')
    if (what === 'tree') {
      const isFound = this.#list(
        response,
        pathname,
        named,
        Number(searchParams.get('cursor') ?? 0),
        isShutOut,
      )
      return isFound ? undefined : refuse(404, `${named} does not exist on "${commit}"`)
    }
    this.commits.add(commit)
    const file = this.#fileAt(named)
    if (file === undefined) return refuse(404, 'Entry not found')
    if (isShutOut) return refuse(401, 'Please log in.')
    if (this.dataset.redirects) {
      const { port } = this.#storage.address() as AddressInfo
      return void response
        .writeHead(302, { location: `http://127.0.0.1:${port}/${encodeURIComponent(named)}` })
        .end()
    }
    if (method !== 'HEAD' || hashes === undefined) return this.#give(response, file, request)
    this.named.push(named)
    response
      .writeHead(200, { etag: `"${hashes(this.dataset.files[named])}"`, 'content-length': file.bytes })
      .end()
  }

  #fileAt(path: string): GeneratedFile | undefined {
    const file = this.dataset.files[path]
    if (file === undefined) return this.dataset.generated?.get(path)
    const content = Buffer.from(file)
    return { bytes: content.length, read: (start, end) => content.subarray(start, end) }
  }

  #commitOf(revision: string): string | undefined {
    const { revisions } = this.dataset
    const named = revision === 'HEAD' ? 'main' : revision
    return Object.values(revisions).includes(named) ? named : revisions[named]
  }

  #tell(response: ServerResponse, sha: string): void {
    const { name, card = {} } = this.dataset
    const info = {
      _id: '1',
      id: name,
      sha,
      cardData: card,
      siblings: Object.keys(this.dataset.files).map((rfilename) => ({ rfilename })),
      private: false,
      gated: false,
      lastModified: '2024-01-01',
    }
    response.writeHead(200, { 'content-type': 'application/json' }).end(JSON.stringify(info))
  }

  /** @returns false if there is no such folder */
  #list(
    response: ServerResponse,
    pathname: string,
    folder: string,
    start: number,
    isMasked: boolean,
  ): boolean {
    this.listings.push(folder)
    const isInside = ([path]: [string, unknown]) => folder === '' || path.startsWith(`${folder}/`)
    const entries = Object.entries(this.dataset.files)
      .filter(isInside)
      .map(([path, content]) => {
        const size = Buffer.from(content).length
        const lfs = { oid: isMasked ? '*'.repeat(64) : lfsHash(content), size, pointerSize: 130 }
        return {
          type: 'file',
          path,
          oid: gitHash(content),
          size,
          ...(this.dataset.large?.test(path) && { lfs }),
        }
      })
    for (const [path, { bytes }] of [...(this.dataset.generated ?? [])].filter(isInside))
      entries.push({ type: 'file', path, oid: gitHash(path), size: bytes })
    if (folder !== '' && entries.length === 0) return false
    const page = this.dataset.generated === undefined ? PAGE : 1_000
    const next = `<${this.endpoint}${pathname}?cursor=${start + page}>; rel="next"`
    const more = start + page < entries.length ? { link: next } : {}
    response
      .writeHead(200, { 'content-type': 'application/json', ...more })
      .end(JSON.stringify(entries.slice(start, start + page)))
    return true
  }

  #give(
    response: ServerResponse,
    { bytes, read }: GeneratedFile,
    { method, headers: { range } }: IncomingMessage,
  ): void {
    if (method === 'HEAD') return void response.writeHead(200, { 'content-length': bytes }).end()
    const [first, last] = (range?.slice('bytes='.length) ?? `0-${bytes - 1}`).split('-').map(Number)
    const part = read(first, Math.min(bytes, last + 1))
    this.sent += part.length
    const isProbe = range === 'bytes=0-0'
    response.writeHead(range === undefined ? 200 : 206, {
      etag: '"made"',
      'content-length': part.length,
      'content-range': `bytes ${first}-${last}/${bytes}`,
    })
    if (isProbe) return void response.end(part)
    this.ranges.push(`${first}-${last}`)
    if (this.silence === 'downloads') return void response.write(part.subarray(0, part.length >> 1))
    if (this.broken === 0 || first < this.brokenFrom) return void response.end(part)
    this.broken -= 1
    response.write(part.subarray(0, part.length >> 1), () => response.destroy())
  }
}
