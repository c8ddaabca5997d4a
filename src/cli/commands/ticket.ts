// `skein ticket RUN-FOLDER`: prints a new ticket for a run, signed by a member on this machine.

import { type Command, InvalidArgumentError, Option } from 'commander'
import { UserError } from '../../base/user-error.js'
import { loadGenesis } from '../../peer/join/founding.js'
import type { AskedLimits } from '../../peer/join/issue-ticket.js'
import { peerPaths, runPaths } from '../../peer/store/run-paths.js'
import { isForBrowsers, isLanOnly, isLoopbackOnly } from '../../protocol/ports/paths.js'
import { readTicket } from '../../protocol/wire/ticket.js'
import { ipv6Hint } from '../../views/format/join-hints.js'
import { ticketLimitsText } from '../../views/format/ticket-text.js'
import { commandLine } from '../command-line.js'
import type { CommandContext } from '../context.js'
import { resumeArguments } from '../launch/resume-command.js'
import { founderIn, peerNamed } from '../local-peers.js'
import { wholeNumber } from '../options/run-options.js'
import { awaitStarted } from '../peer-requests.js'
import { linksOfFolder } from '../supervisor/live-page.js'

interface TicketOptions {
  /** Lifetime in ms; may be infinite. */
  readonly expires: number
  readonly name?: string
  readonly role?: 'worker'
  readonly invites: boolean
  readonly uses?: number
  readonly site?: true
  readonly group?: true
  readonly link: boolean
  readonly json: boolean
}

export function addTicket(program: Command, { io }: CommandContext): void {
  program
    .command('ticket')
    .argument('<run-folder>', 'folder of a run that this machine takes part in, as in runs/trio')
    .summary('prints a new ticket that lets another machine join a run')
    .description(
      'Prints a new ticket: a line of text that lets another machine join the run. Any member on this machine can sign it, not only the founder. It waits for a peer that is still starting. Only the ticket goes to stdout.',
    )
    .addOption(
      new Option(
        '--expires <time>',
        'how long the ticket is valid, as in 30m, 12h or 7d; never means for ever; members allow five more minutes, as clocks differ; machines that have joined stay in; example: --expires 12h',
      )
        .argParser(parseLifetime)
        .default(parseLifetime('7d'), '7d'),
    )
    .addOption(
      new Option(
        '--role <role>',
        'limits what others can be: a worker only trains, and is never trusted with the state of the run; example: --role worker',
      ).choices(['worker']),
    )
    .option('--no-invites', 'machines that join with it cannot invite others; for tickets posted in public')
    .option(
      '--uses <n>',
      'how many machines can join with it; example: --uses 1 (default: any number)',
      wholeNumber(1),
    )
    .addOption(
      new Option(
        '--site',
        'in a federated run, adds machines to the site of this one: they need the same dataset, and divide its steps; example: --site',
      ).conflicts('link'),
    )
    .addOption(
      new Option(
        '--group',
        'also opens every later run that you start with `skein up --offer`, including its dataset; for machines that join with --stay; only the founder can issue it; example: --group',
      ).conflicts(['link', 'site']),
    )
    .option(
      '--link',
      'prints a link for browsers instead, which lets them train and nothing else, and on a terminal its QR code; the run must have been started with --link; example: --link',
      false,
    )
    .option(
      '--name <name>',
      'which peer in the folder signs the ticket; example: --name anser (default: a running one)',
    )
    .option(
      '--json',
      'prints one JSON object with the ticket and the id to revoke it with; example: --json',
      false,
    )
    .addHelpText(
      'after',
      '\nExamples:\n  skein ticket runs/trio\n  skein ticket runs/trio --expires 30m --json\n  skein ticket runs/trio --role worker --no-invites --uses 20',
    )
    .action(async (folder: string, options: TicketOptions) => {
      const { expires, name, json, link: isLink } = options
      // Only the founder signs for a group, and nobody knows which peer that is before it has started.
      const peers = await awaitStarted(io, folder, (peer) => (name ? peer.name === name : !options.group))
      const founder = options.group && (await founderIn(folder))
      const signer = name ?? founder?.name
      // A running peer is preferred, as it can be reached.
      const peer =
        signer === undefined
          ? (peers.find(({ running }) => running) ?? peers[0])
          : peerNamed(signer, peers, folder)
      const all = peer.status?.addresses ?? []
      if (all.length === 0) throw unreachable(peer.name, folder)
      const addresses = isLink ? all.filter(isForBrowsers) : all
      if (addresses.length === 0) throw noLink(folder, peer.name)
      const { issueTicket } = await import('../../peer/join/issue-ticket.js')
      const isOpen = (await loadGenesis(runPaths(folder).genesis))?.run.membership === 'open'
      const limits = isLink && !isOpen ? { ...limitsIn(options), ...forBrowsers } : limitsIn(options)
      const until = Number.isFinite(expires) ? Date.now() + expires : null
      const kind = options.group ? 'group' : isLink ? 'link' : 'ordinary'
      const issued = await issueTicket(folder, peerPaths(folder, peer.name), addresses, until, limits, kind)
      const { ticket, invitation } = issued
      const links = isLink ? linksOfFolder(folder, ticket) : null
      if (isLink && links === null) throw noLink(folder, peer.name)
      // The first link only works on this machine.
      const link = links?.at(1) ?? links?.at(0)
      if (json)
        io.stdout.write(
          `${JSON.stringify({ ...issued, ...(link && { link }), addresses, signedBy: peer.name })}\n`,
        )
      else io.stdout.write(`${link ?? ticket}\n`)
      if (link !== undefined && io.stderr.isTTY)
        io.stderr.write(`${await qrCode(link, io.stderr.columns ?? 80)}\n`)
      if (!peer.running)
        io.stderr.write(`${peer.name} is not running: the ticket has its last known addresses\n`)
      if (addresses.every(isLoopbackOnly)) io.stderr.write(`${onlyThisMachine(peer.name)}\n`)
      else if (readTicket(ticket).addresses.every(isLanOnly))
        io.stderr.write(`${onlyThisNetwork(peer.name)}\n`)
      for (const hint of ipv6Hint(readTicket(ticket).addresses)) io.stderr.write(`${hint}\n`)
      if (invitation !== null && !json)
        io.stderr.write(
          `${ticketLimitsText(issued.limits, issued.expires)}; to revoke it: ${commandLine(['revoke', folder, invitation])}\n`,
        )
      if (options.group && !json)
        io.stderr.write(
          `it also opens the runs that you start with ${commandLine(['up', '--offer', folder])}, and their datasets; to use it: skein join TICKET --stay\n`,
        )
    })
}

/** Undefined if the ticket has no restrictions. */
function limitsIn({ role, invites, uses, site }: TicketOptions): AskedLimits | undefined {
  if (role === undefined && invites && uses === undefined && !site) return undefined
  return {
    ...(role && { role }),
    ...(!invites && { invites }),
    ...(uses !== undefined && { uses }),
    ...(site && { site }),
  }
}

const onlyThisMachine = (name: string): string =>
  `no other machine can use this ticket: ${name} only listens on this one\nwhat to do: stop the run, resume it with --listen 0.0.0.0, and create a new ticket`

const onlyThisNetwork = (name: string): string =>
  `this ticket only works on the local network of ${name}\nwhat to do: to invite friends elsewhere, stop the run, resume it with --internet, --relay, --upnp or --announce, and create a new ticket`

const unreachable = (name: string, folder: string): UserError =>
  new UserError(
    'network',
    `${name} in ${folder} has not reported any address`,
    'start it, or choose another peer in the folder with --name; a peer reports its addresses once it has entered its run',
  )

/** Links are easily passed on, so they allow as little as possible. */
const forBrowsers: AskedLimits = { role: 'worker', invites: false }

const noLink = (folder: string, peer: string): UserError =>
  new UserError(
    'network',
    `no browser can reach the run in ${folder}: it was not started with --link`,
    `stop the run and resume it with: ${commandLine([...resumeArguments(folder, peer), '--link'])}`,
  )

/** A QR code as small as phones can read; if the terminal is too narrow, a note about the width it needs. */
async function qrCode(text: string, columns: number): Promise<string> {
  const { renderUnicodeCompact } = await import('uqr')
  const code = renderUnicodeCompact(text, { ecc: 'L', border: 2 })
  const width = code.indexOf('\n')
  if (width <= columns) return code
  return `the QR code needs a terminal with ${width} columns; this one has ${columns}`
}

const unitsMs = { m: 60_000, h: 3_600_000, d: 86_400_000 } as const

/** Parses 30m, 12h, 7d or never into ms; never is infinite. */
export function parseLifetime(text: string): number {
  if (text === 'never') return Number.POSITIVE_INFINITY
  const [, digits, unit] = /^([1-9]\d{0,4})([mhd])$/.exec(text) ?? []
  if (digits === undefined || unit === undefined)
    throw new InvalidArgumentError('Expected minutes, hours or days, as in 30m, 12h or 7d, or never.')
  return Number(digits) * unitsMs[unit as keyof typeof unitsMs]
}
