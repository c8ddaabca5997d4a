// Serves the live page of a run and its metrics. It is another view of the records that the terminal shows.

import { createHash, randomBytes } from 'node:crypto'
import { existsSync, readFileSync } from 'node:fs'
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http'
import { type AddressInfo, isIPv6 } from 'node:net'
import { type NetworkInterfaceInfo, networkInterfaces } from 'node:os'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { gzipSync } from 'node:zlib'
import { packageRoot } from '../../base/node/package-root.js'
import { UserError } from '../../base/user-error.js'
import type { RunRecord } from '../../protocol/records.js'
import type { AskModel } from '../questions.js'
import { beforeResuming } from '../state/fold.js'
import { progressOf, remainingMs } from '../state/progress.js'
import type { SwarmState } from '../state/swarm-state.js'
import type { View } from '../view.js'
import { hasKey, isAllowed, isLoopback, refuse, rememberToken } from './access.js'
import { applyRecord } from './apply-record.js'
import { connectionsOf, type LocalPeer } from './connections.js'
import { emptyHistory } from './history.js'
import { Listeners } from './listeners.js'
import { type Metrics, metricsOf } from './metrics.js'
import { OwnerRoutes } from './owner-routes.js'
import type { PageRecord, ProgressUpdate } from './records.js'
import { TabFiles } from './tab-files.js'

/** The token lets other machines watch. The key is that of the user who started the run. */
export type PageSecrets = Readonly<Record<'token' | 'key', string>>

const newSecret = (): string => randomBytes(16).toString('base64url')

export interface PageOptions {
  readonly host: string
  /** 0 for any free port. */
  readonly port: number
  /** Those of an earlier start, so that a page that is still open goes on working. New ones by default. */
  readonly secrets?: PageSecrets
  /** The peers on this machine. */
  readonly peers: () => Promise<readonly LocalPeer[]>
  readonly ask: AskModel
  /** Another address where browsers can load the page that trains. */
  readonly site?: string | null
  /** By default the page that was built with the program. */
  readonly file?: PageFile
}

/** All paths that the server answers. */
export const routes: readonly string[] = ['/', '/events', '/metrics', TabFiles.path, ...OwnerRoutes.paths]

const standingsEveryMs = 1_000

/** Accepts browsers once `open` has resolved. */
export class PageServer implements View {
  readonly secrets: PageSecrets
  readonly #history = emptyHistory()
  readonly #listeners = new Listeners(() => this.#history)
  readonly #metrics: Metrics = metricsOf(() => this.#history.state)
  /** For a redraw: the latest notes, which are in no file, and what arrives during it. */
  #notes: readonly PageRecord[] = []
  #meanwhile: PageRecord[] | null = null
  readonly #tab = new TabFiles()
  readonly #owner: OwnerRoutes
  readonly #server: Server
  /** Required of every client if other machines can connect. */
  readonly #token: string | null
  readonly #timer = setInterval(() => void this.#sendStandings(), standingsEveryMs)

  private constructor(
    private readonly options: PageOptions,
    private readonly file: PageFile,
  ) {
    this.secrets = options.secrets ?? { token: newSecret(), key: newSecret() }
    this.#token = isLoopback(options.host) ? null : this.secrets.token
    this.#owner = new OwnerRoutes(options.ask, this.secrets.key, () => this.#history.state)
    // A request that is malformed or cut short must not end the run.
    this.#server = createServer(
      (request, response) => void this.#answer(request, response).catch(() => response.destroy()),
    )
    // An open page must not keep the program running.
    this.#server.unref()
    this.#server.on('connection', (socket) => socket.unref())
    this.#timer.unref()
  }

  /** @throws UserError if it cannot listen there, or if the page was not built */
  static async open(options: PageOptions): Promise<PageServer> {
    const page = new PageServer(options, options.file ?? pageFile())
    try {
      await new Promise<void>((resolve, reject) => {
        page.#server.once('error', reject)
        page.#server.listen(options.port, options.host, resolve)
      })
    } catch (error) {
      page.close()
      throw listenError(options, error as NodeJS.ErrnoException)
    }
    return page
  }

  get port(): number {
    return (this.#server.address() as AddressInfo).port
  }

  /** Addresses of the page. The first is for browsers on this machine, if they can connect. */
  get urls(): readonly string[] {
    const query = this.#token === null ? '' : `?token=${this.#token}`
    return this.#origins().map((origin) => `${origin}/${query}`)
  }

  /** The address for the user who started the run. */
  get ownUrl(): string {
    return `${this.urls[0]}#key=${this.#owner.key}`
  }

  /** Those that other machines can open, to watch. */
  get sharedUrls(): readonly string[] {
    return this.#token === null ? [] : this.urls.filter((url) => !isLoopback(new URL(url).hostname))
  }

  /** Links for training in a browser. The first is for this machine. Browsers never send the part after the #. */
  linksFor(ticket: string): readonly string[] {
    const { site = null } = this.options
    const [own, ...others] = this.#origins().map((origin) => `${origin}${TabFiles.path}`)
    return [own, ...(site === null ? [] : [site]), ...others].map((page) => `${page}#${ticket}`)
  }

  /** Adds the records of earlier sessions. */
  recall(records: readonly RunRecord[]): void {
    this.#history.resumedMs = Date.now()
    for (const record of records) applyRecord(this.#history, record)
    this.#history.state = beforeResuming(this.#history.state)
  }

  async redraw(read: () => Promise<readonly RunRecord[]>): Promise<void> {
    const meanwhile: PageRecord[] = []
    const fresh = { ...emptyHistory(), resumedMs: this.#history.resumedMs }
    this.#meanwhile = meanwhile
    const records = [...(await read()), ...this.#notes].sort(
      (a, b) => Date.parse(a.time) - Date.parse(b.time),
    )
    for (const [at, record] of records.entries()) {
      applyRecord(fresh, record)
      // A peer may run in this process.
      if (at % 200 === 0) await setImmediate()
    }
    for (const record of meanwhile) applyRecord(fresh, record)
    this.#meanwhile = null
    const { state, links } = this.#history
    Object.assign(this.#history, fresh, { state: { ...state, stretches: fresh.state.stretches }, links })
    this.#listeners.resend()
  }

  /** The page continues a state of its own: it recalls more than a terminal, and lists no peers in advance. */
  record(_state: SwarmState, record: RunRecord): void {
    if (record.type === 'listening') this.#owner.listening(record)
    this.#take(record)
    // Sent at once, because the program may end before the next tick.
    if (record.type === 'run-finished') this.#sendProgress()
  }

  note(text: string, gone: string | null = null): void {
    this.#take({ type: 'note', time: new Date().toISOString(), text, gone })
  }

  close(failure?: string): void {
    clearInterval(this.#timer)
    this.#listeners.tell('closed', failure ?? null)
    this.#listeners.close()
    this.#server.close()
    this.#server.closeIdleConnections()
  }

  #origins(): readonly string[] {
    const interfaces = Object.values(networkInterfaces()).flatMap((all) => all ?? [])
    return hostsOf(this.options.host, interfaces).map((host) => `http://${host}:${this.port}`)
  }

  #take(record: PageRecord): void {
    this.#meanwhile?.push(record)
    if (record.type === 'note') this.#notes = [...this.#notes.slice(-99), record]
    applyRecord(this.#history, record)
    this.#listeners.record(record)
  }

  async #sendStandings(): Promise<void> {
    const peers = await this.options.peers()
    this.#sendProgress()
    // At the end of a run, peers disconnect one by one. The page keeps showing the connections as they were before.
    const isEnding = this.#history.state.peers.some(({ phase }) => phase === 'ended')
    if (!isEnding) this.#listeners.tell('standings', connectionsOf(peers, this.#history, Date.now()))
  }

  #sendProgress(): void {
    const { state } = this.#history
    if (state.nowMs === null) return
    const told: ProgressUpdate = {
      rule: progressOf(state),
      remainingMs: remainingMs(state),
      times: state.times,
    }
    this.#listeners.tell('progress', told)
  }

  async #answer(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const { pathname } = new URL(request.url ?? '/', 'http://page')
    response.setHeader('x-content-type-options', 'nosniff')
    // These files reveal nothing about the run.
    if (pathname.startsWith(TabFiles.path)) return this.#tab.answer(request, response, pathname)
    if (!isAllowed(request, this.#token))
      return refuse(response, 403, 'use the whole address that the peer printed, including its token')
    if (OwnerRoutes.paths.includes(pathname)) return this.#owner.answer(request, response, pathname)
    if (request.method !== 'GET' && request.method !== 'HEAD')
      return refuse(response, 405, 'this page is read-only')
    if (pathname === '/events') return this.#listeners.add(response, hasKey(request, this.#owner.key))
    if (pathname === '/metrics') {
      response.writeHead(200, { 'content-type': this.#metrics.type })
      response.end(await this.#metrics.text())
      return
    }
    if (pathname !== '/') return refuse(response, 404, `not found; try one of ${routes.join(' ')}`)
    if (this.#token !== null) response.setHeader('set-cookie', rememberToken(this.#token))
    response.writeHead(200, {
      'content-type': 'text/html; charset=utf-8',
      'content-encoding': 'gzip',
      'cache-control': 'no-cache',
      'content-security-policy': this.file.policy,
    })
    response.end(this.file.compressed)
  }
}

function listenError({ host, port }: PageOptions, error: NodeJS.ErrnoException): UserError {
  const why =
    error.code === 'EADDRINUSE'
      ? 'the port is in use'
      : error.code === 'EADDRNOTAVAIL' || error.code === 'ENOTFOUND'
        ? 'this machine does not have that address'
        : error.message
  return new UserError(
    'network',
    `cannot serve the live page at ${host}:${port}: ${why}`,
    'choose another address with --web-at, as in --web-at 7071',
    { cause: error },
  )
}

const everywhere = ['0.0.0.0', '::']

/**
 * Hosts for use in a URL, with the loopback address first.
 *
 * @param host that the server listens on
 * @param interfaces of this machine
 */
export function hostsOf(
  host: string,
  interfaces: readonly Pick<NetworkInterfaceInfo, 'address' | 'family' | 'internal'>[],
): readonly string[] {
  if (!everywhere.includes(host)) return [inAddress(host)]
  const others = interfaces.filter(
    ({ address, family, internal }) =>
      !internal &&
      (family === 'IPv4' || host === '::') &&
      // Link-local addresses need an interface, which a URL for browsers cannot name.
      !/^fe[89ab]/i.test(address),
  )
  return ['127.0.0.1', ...others.map(({ address }) => inAddress(address))]
}

const inAddress = (host: string): string => (isIPv6(host) ? `[${host}]` : host)

interface PageFile {
  readonly compressed: Uint8Array
  /** Value of the header content-security-policy: what the browser may run and load. */
  readonly policy: string
}

const html = (style: string, script: string): string => `<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<meta name="color-scheme" content="light dark">
<link rel="icon" href="data:,">
<title>skein</title>
<style>${style}</style>
<body><noscript>This page needs JavaScript. In a terminal, skein status shows the same.</noscript>
<script type="module">${script}</script>
</html>
`

/**
 * The live page as one compressed response, with styles and script.
 *
 * @throws UserError if the page was not built
 */
function pageFile(): PageFile {
  const folder = fileURLToPath(new URL('dist/page', packageRoot))
  const built = (name: string): string => {
    const path = join(folder, name)
    if (existsSync(path)) return readFileSync(path, 'utf8')
    throw new UserError(
      'storage',
      `the live page is not built: ${path} is missing`,
      'run npm run build, then start again',
    )
  }
  const script = built('page.js')
  const hash = createHash('sha256').update(script).digest('base64')
  return {
    compressed: gzipSync(html(built('page.css'), script)),
    policy: `default-src 'self'; img-src data:; style-src 'unsafe-inline'; script-src 'sha256-${hash}'`,
  }
}
