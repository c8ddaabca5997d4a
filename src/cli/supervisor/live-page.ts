// `--web` and `--link`: serves the live page of a run.
import { existsSync, readdirSync, readFileSync, rmdirSync } from 'node:fs'
import { type Command, InvalidArgumentError } from 'commander'
import * as z from 'zod'
import { UserError } from '../../base/user-error.js'
import { readRecords } from '../../peer/history/event-file.js'
import { replaceFile } from '../../peer/status/replace-file.js'
import { runPaths } from '../../peer/store/run-paths.js'
import { isLoopbackOnly } from '../../protocol/ports/paths.js'
import type { RecordOf } from '../../protocol/records.js'
import type { LocalPeer } from '../../views/web/connections.js'
import type { PageServer } from '../../views/web/server.js'
import type { Io } from '../io.js'
import { peersOfFolder } from '../local-peers.js'
import { failureIn } from './previous-events.js'

interface BindAddress {
  readonly host: string
  readonly port: number
}

export interface WebOptions {
  readonly web: boolean
  /** In the format that `placeOf` parses. */
  readonly webAt?: string
  /** Whether the page also serves the program that trains in browsers. */
  readonly link?: boolean
  readonly linkAt?: string
}

const here: BindAddress = { host: '127.0.0.1', port: 7070 }

export interface PageRequest extends WebOptions {
  readonly resume: boolean
  /** The model that the run starts from, if a swarm file names it. */
  readonly warmStart?: string
  readonly int8?: 'auto' | 'off'
  /** Addresses that the peers listen on. */
  readonly listen: readonly string[]
}

/** Adds `--web`, `--no-web`, `--web-at` and `--link-at`. */
export function addWebOptions(command: Command): Command {
  return command
    .option(
      '--web',
      'serves a live page of the run for browsers on this machine, and /metrics for Prometheus; prints its address; example: up peers/trio.yaml --web',
      false,
    )
    .option('--no-web', 'with --resume, no longer serves the live page or a link; example: --resume --no-web')
    .option(
      '--web-at <address>',
      'port or host:port to serve the live page on; for other machines, its address contains a secret token; example: --web-at 0.0.0.0:7070 (default: port 7070 or, if that is taken, any free one)',
      (text: string) => {
        placeOf(text)
        return text
      },
    )
    .option(
      '--link-at <url>',
      'URL of a copy of the folder dist/tab on a web server; links then lead there, and with https, browsers can use their GPU; example: --link-at https://friends.example.org/skein/ --link',
      (text: string) => {
        if (/^https?:\/\/[^/]/.test(text) && URL.canParse(text) && !/[#?]/.test(text)) return text
        throw new InvalidArgumentError(
          'Expected the address of a page, as in https://friends.example.org/skein/.',
        )
      },
    )
}

/** @throws InvalidArgumentError if the text is neither a port nor host:port */
function placeOf(text: string): BindAddress {
  const [, host = here.host, port] = /^(?:(.+):)?(\d{1,5})$/.exec(text) ?? []
  if (port === undefined || Number(port) > 65_535)
    throw new InvalidArgumentError('Expected a port or host:port, as in 7070 or 0.0.0.0:7070.')
  return { host: host.replace(/^\[(.*)\]$/, '$1'), port: Number(port) }
}

/** Null if no page was requested. @throws UserError if it cannot be served */
export async function openPage(
  io: Io,
  { web, webAt, linkAt, resume, link = false, listen, warmStart, int8 }: PageRequest,
  folder: string,
): Promise<PageServer | null> {
  if (linkAt !== undefined && !link)
    throw new UserError('usage', '--link-at has no effect without --link', 'add --link')
  if (!web && !link && webAt === undefined) return null
  const [{ PageServer }, { TabFiles }, { Asker }] = await Promise.all([
    import('../../views/web/server.js'),
    import('../../views/web/tab-files.js'),
    import('../ask/asker.js'),
  ])
  if (link) new TabFiles().check()
  // If other machines can connect to the peers, they can open the page too.
  const usual = link && !listen.every(isLoopbackOnly) ? { ...here, host: '0.0.0.0' } : here
  const { ask } = new Asker({ folder, warmStart, int8 })
  const before = resume ? servedBefore(folder) : null
  const openAt = (place: BindAddress) =>
    PageServer.open({
      ...place,
      secrets: before?.secrets,
      ask,
      site: linkAt ?? null,
      peers: () => localPeers(folder),
    })
  const asked = webAt === undefined ? usual : placeOf(webAt)
  // Any free port will do if the usual one is taken.
  const onAnyPort = (error: unknown) =>
    error instanceof UserError && error.kind === 'network'
      ? openAt({ ...asked, port: 0 })
      : Promise.reject(error)
  const opened =
    webAt !== undefined && asked.port !== 0
      ? openAt(asked)
      : openAt({ ...asked, port: before?.port ?? asked.port }).catch(onAnyPort)
  const page = await opened.catch((error) => {
    // The folder was created for a run that now will not start. If it stayed, it would look like an earlier run.
    if (existsSync(folder) && readdirSync(folder).length === 0) rmdirSync(folder)
    throw error
  })
  const { port, secrets } = page
  // A command that resumes a running peer is about to be refused, and must not take the links from it.
  if (before === null || !(await localPeers(folder)).some(({ isRunning }) => isRunning))
    replaceFile(
      runPaths(folder).page,
      JSON.stringify({ links: link ? page.linksFor('') : [], port, secrets }),
    )
  if (resume) page.recall(await readRecords(runPaths(folder).events))
  const failure = await failureIn(folder)
  if (failure !== null) page.note(`the previous start failed: ${failure}`)
  io.stderr.write(`live page: ${[page.ownUrl, ...page.sharedUrls].join('\n           ')}\n`)
  return page
}

const servedSchema = z.object({
  links: z.array(z.string()),
  port: z.number().optional(),
  secrets: z.object({ token: z.string().min(16), key: z.string().min(16) }).optional(),
})

/** How the page of a folder was last served. Pages that are still open, and links that were sent, depend on that. */
function servedBefore(folder: string): z.infer<typeof servedSchema> | null {
  try {
    return servedSchema.parse(JSON.parse(readFileSync(runPaths(folder).page, 'utf8')))
  } catch {
    return null
  }
}

/** Links for browsers, with the given ticket; null if the run was not started with --link. */
export function linksOfFolder(folder: string, ticket: string): readonly string[] | null {
  const links = servedBefore(folder)?.links ?? []
  return links.length === 0 ? null : links.map((link) => `${link}${ticket}`)
}

/** The note with the link for browsers; null if there is no such ticket, or no page. */
export function linkNote(page: PageServer | null, { link }: RecordOf<'listening'>): string | null {
  if (page === null || link === undefined) return null
  const [own, ...others] = page.linksFor(link)
  return others.length === 0
    ? `to help train from a browser on this machine: ${own}\nto let other machines help, add --listen 0.0.0.0`
    : `to help train from a browser: ${others.join('\nor ')}`
}

/** The peers in the run folder; each writes its status once a second. */
async function localPeers(folder: string): Promise<readonly LocalPeer[]> {
  // The folder may not exist yet.
  const peers = await peersOfFolder(folder).catch(() => [])
  return peers.flatMap(({ running: isRunning, status }) => (status === null ? [] : [{ isRunning, status }]))
}
