// `skein status RUN-FOLDER-OR-ADDRESS`: shows who leads, who votes, and what losing each voter would mean.
import type { Command } from 'commander'
import { UserError } from '../../base/user-error.js'
import { readPsk } from '../../peer/options/psk.js'
import { laterRun } from '../../peer/store/run-folder.js'
import { isTicket } from '../../protocol/wire/ticket.js'
import type { CommandContext } from '../context.js'
import type { Io } from '../io.js'
import { awaitStart, peersOfFolder } from '../local-peers.js'
import { expandTicketFile, readTarget } from '../options/targets.js'
import { type Overview, overviewOf, type ReportedStatus, withRounds } from '../output/overview.js'
import { withProgress } from '../output/progress.js'
import { statusLines } from '../output/status-lines.js'
import { endOfRun, stateInHistory } from '../supervisor/previous-events.js'

interface StatusOptions {
  readonly json: boolean
  readonly psk?: string
}

export function addStatus(program: Command, { io }: CommandContext): void {
  program
    .command('status')
    .argument('<run-folder-or-address>', 'folder of a run, multiaddr of one of its peers, or a ticket')
    .summary('shows who leads a run, who votes and who trains')
    .description(
      'Shows who leads a run and why, who votes, what losing each voter would mean, and what the peers are doing. Given a run folder, it shows the local peers; given an address or a ticket, it shows what that peer knows.',
    )
    .option('--psk <file>', 'key of a private network (a swarm.key file); example: --psk swarm.key')
    .option('--json', 'prints one JSON document and nothing else; example: --json > status.json', false)
    .addHelpText(
      'after',
      '\nExamples:\n  skein status runs/trio\n  skein status skein1...\n  skein status /ip4/192.168.0.7/tcp/4001 --json',
    )
    .action(async (place: string, { json, psk }: StatusOptions) => {
      const overview = await overviewAt(io, expandTicketFile(place), psk)
      const later = laterRun(place)
      const hint = later === null ? [] : [`a later run of this name is in ${later}`]
      const text = () => [...statusLines(overview, io.stdout.columns ?? 100), ...hint].join('\n')
      io.stdout.write(`${json ? JSON.stringify(overview, null, 2) : text()}\n`)
    })
}

async function overviewAt(io: Io, place: string, key: string | undefined): Promise<Overview> {
  if (!isTicket(place) && !looksLikeAddress(place)) {
    const told = await toldByFolder(place)
    const overview = withRounds(overviewOf(place, told, new Date()), stateInHistory(place))
    if (overview.finished !== null || overview.peers.some(({ up }) => up)) return overview
    // The peers may have written their last status before they knew that the run was over.
    return { ...overview, finished: await endOfRun(place) }
  }
  const target = readTarget(place)
  const psk = readPsk(key)
  const { queryStatus } = await import('../../peer/status/query-status.js')
  const status = await withProgress(io, 'asking', () => queryStatus({ ...target, psk }))
  return overviewOf(status.name, [{ status, running: true }], new Date())
}

/** Whether the text is a multiaddr. An absolute path begins with a slash too, so this checks the protocol name. */
export const looksLikeAddress = (place: string): boolean =>
  /^\/(ip4|ip6|dns|dns4|dns6|dnsaddr|hyperdht)\//.test(place)

async function toldByFolder(folder: string): Promise<readonly ReportedStatus[]> {
  const peers = await peersOfFolder(folder)
  const told = peers.flatMap(({ running, status }) => (status === null ? [] : [{ running, status }]))
  if (told.length > 0) return told
  throw new UserError(
    'storage',
    `no peer in ${folder} has reported its status yet`,
    peers.some(({ running }) => running) ? awaitStart : 'start a peer, as none is running in this folder',
  )
}
