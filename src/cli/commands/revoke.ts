// `skein revoke RUN-FOLDER WHO`: permanently revokes a peer, or everyone who joined with a ticket.

import type { Command } from 'commander'
import { type PeerId, peerId } from '../../base/ids.js'
import { UserError } from '../../base/user-error.js'
import { hasGroup, revokeBetweenRuns } from '../../peer/group/founder-files.js'
import { earlierStages } from '../../peer/stages/stage-folders.js'
import { peerPaths, runPaths } from '../../peer/store/run-paths.js'
import type { PeerStatus, StatusMember } from '../../protocol/ports/status.js'
import { isTicket, readTicket } from '../../protocol/wire/ticket.js'
import { ticketLimitsText } from '../../views/format/ticket-text.js'
import { commandLine } from '../command-line.js'
import type { CommandContext } from '../context.js'
import { founderIn, peersOfFolder } from '../local-peers.js'
import { withProgress } from '../output/progress.js'
import { awaitStarted } from '../peer-requests.js'
import { checkRevocable, isVoter } from '../revocation.js'

/** How long to wait for the result. Peers check for requests once a second, and an election takes a few seconds. */
const PATIENCE_MS = 20_000
const LOOK_MS = 200

export function addRevoke(program: Command, context: CommandContext): void {
  program
    .command('revoke')
    .argument(
      '<run-folder>',
      'folder of a run, as in runs/trio; one of its voters must be running on this machine, unless you founded it and have a group',
    )
    .argument('<who>', 'name or id of a peer; or a ticket, or the id that `skein ticket` printed for one')
    .summary('permanently removes a peer, or all who joined with a ticket')
    .description(
      "Permanently revokes a peer's membership of a run: every other peer disconnects from it, and the tickets it issued and the certificates it signed become void. Everyone it invited is revoked too. The ticket that it came with admits no new machines, so a new one is printed; others who joined with it stay. Given a ticket or its id, nobody can join with that ticket any more, and everyone who did is revoked. A voter running on this machine requests it; if the leader is to be revoked, it hands over first. The founder and the only voter cannot be revoked.",
    )
    .option(
      '--reason <text>',
      'reason to record in the ledger and to tell the peer; example: --reason "stolen laptop"',
      'revoked by a user',
    )
    .addHelpText(
      'after',
      '\nExamples:\n  skein revoke runs/trio attic --reason "stolen laptop"\n  skein revoke runs/trio skein1...',
    )
    .action(async (folder: string, text: string, { reason }: { reason: string }) => {
      const started = await awaitStarted(
        context.io,
        folder,
        ({ status }) => status !== null && isVoter(status),
      )
      const peers = started.flatMap(({ running, status }) => (running && status) || [])
      const voters = peers.filter(isVoter)
      const founder = hasGroup(folder) ? await founderIn(folder) : undefined
      const isBetweenRuns = voters.length === 0 && founder?.running === false
      if (voters.length === 0 && !isBetweenRuns) throw noVoter(folder)
      const who = target(text, [
        ...voters.flatMap(({ members }) => members),
        ...(founder ? await membersOfAllRuns(folder) : []),
      ])
      const name = text.length > 60 ? who : text
      const { loadGenesis } = await import('../../peer/join/founding.js')
      checkRevocable(who, (await loadGenesis(runPaths(folder).genesis))?.founder ?? null, peers)
      if (isBetweenRuns) {
        await revokeBetweenRuns(folder, who, reason)
        context.io.stdout.write(
          `${name} is revoked from your later runs, and from this one if you resume it: ${reason}\n`,
        )
        await printNewTicket(context, folder, founder.status)
        return
      }
      const voter = voters.find(({ id }) => id !== who)
      if (voter === undefined) throw noOtherVoter(voters[0])
      const { writeRevokeRequest } = await import('../../peer/status/revoke-requests.js')
      writeRevokeRequest(peerPaths(folder, voter.name).orders, { shutOut: who, reason })
      await withProgress(context.io, 'revoking', () => waitUntilRevoked(folder, who, voter))
      context.io.stdout.write(`${name} is revoked: ${reason}\n`)
      await printNewTicket(context, folder, voter)
    })
}

/** Says nothing in a run that is open to everyone, where a ticket is only an address. */
async function printNewTicket(
  { io }: CommandContext,
  folder: string,
  signer: PeerStatus | null,
): Promise<void> {
  const { issueTicket } = await import('../../peer/join/issue-ticket.js')
  const { TICKET_MS } = await import('../../peer/join/startup-tickets.js')
  const closed = 'the old ticket admits no new machines'
  try {
    if (signer === null) return
    const paths = peerPaths(folder, signer.name)
    const { ticket, invitation, limits, expires } = await issueTicket(
      folder,
      paths,
      signer.addresses,
      Date.now() + TICKET_MS,
    )
    if (invitation === null) return
    io.stdout.write(`${closed}; this one does, and is ${ticketLimitsText(limits, expires)}:\n${ticket}\n`)
    io.stdout.write(
      `for a ticket with limits, for a group or for browsers, see ${commandLine(['ticket', '--help'])}\n`,
    )
  } catch (error) {
    if (!(error instanceof UserError)) throw error
    io.stdout.write(`${closed}, and there is no new one: ${error.message}; ${error.remedy}\n`)
  }
}

/** The members of this and earlier runs, as some skip runs. All are marked absent: only a voter knows who is here. */
async function membersOfAllRuns(folder: string): Promise<readonly StatusMember[]> {
  const peers = await Promise.all([folder, ...earlierStages(folder)].map(peersOfFolder))
  return peers
    .flat()
    .flatMap(({ status }) => status?.members ?? [])
    .map((member) => ({ ...member, present: false }))
}

const noVoter = (folder: string) =>
  new UserError(
    'refused',
    `no voter of the run is running from ${folder}, and only voters can revoke others`,
    'run the command on the machine of a voter; `skein status RUN-FOLDER` shows who votes',
  )

/** The error for a voter asked to revoke itself. The others would disconnect it before it learned the result. */
function noOtherVoter({ name, id, voters }: PeerStatus): UserError {
  const others = voters?.flatMap((voter) => (voter.id === id ? [] : [voter.name])) ?? []
  return new UserError(
    'refused',
    `${name} is the only voter running here, and cannot revoke itself`,
    `run the command on the machine of another voter: ${others.join(', ')}`,
  )
}

/** @throws UserError if it is neither the name of a member, nor an id or a ticket */
function target(text: string, members: readonly StatusMember[]): PeerId {
  if (isTicket(text)) {
    const holder = readTicket(text).invitation?.chain.at(-1)?.holder
    if (holder !== undefined) return holder
    throw new UserError(
      'usage',
      'the ticket has no invitation to revoke: its run is open to everyone',
      'give the name of a peer instead',
    )
  }
  const named = members.filter(({ name }) => name === text)
  const member = named.find(({ present }) => present) ?? named[0]
  if (member !== undefined) return member.id
  if (/^12D3Koo[1-9A-HJ-NP-Za-km-z]{45}$/.test(text)) return peerId(text)
  throw new UserError(
    'usage',
    `no peer of the run is named ${text}, and it is neither an id nor a ticket`,
    `name one of ${[...new Set(members.map(({ name }) => name))].join(', ')}, or give an id as \`skein status --json\` and \`skein ticket --json\` print them`,
  )
}

async function waitUntilRevoked(folder: string, who: PeerId, voter: PeerStatus): Promise<void> {
  const deadline = Date.now() + PATIENCE_MS
  while (Date.now() < deadline) {
    const told = await peersOfFolder(folder)
    if (told.some(({ status }) => status?.revoked.some((entry) => entry.who === who))) return
    await new Promise((resolve) => setTimeout(resolve, LOOK_MS))
  }
  throw new UserError(
    'refused',
    `no answer after ${PATIENCE_MS / 1000} s; ${voter.name} keeps trying as long as it runs`,
    'check `skein status RUN-FOLDER`: nothing can be committed without a majority of the voters',
  )
}
