// `skein peer FILE --name NAME`: runs one peer of a swarm file.

import { existsSync } from 'node:fs'
import type { Command } from 'commander'
import { UserError } from '../../base/user-error.js'
import { ticketForFounder } from '../../peer/join/founding.js'
import { checkDeadline, setsStopRule } from '../../peer/options/deadline.js'
import type { PeerOptions } from '../../peer/options/peer-options.js'
import { resolveOptions } from '../../peer/options/resolve.js'
import { peerPaths, runPaths } from '../../peer/store/run-paths.js'
import { lastingPath, readSwarmFile, readSwarmText } from '../../peer/swarm-source.js'
import { isLoopbackOnly, relayOn } from '../../protocol/ports/paths.js'
import { emulated } from '../../protocol/swarmfile/devices.js'
import { nearest } from '../../protocol/swarmfile/nearest.js'
import type { PeerConfig, SwarmFile } from '../../protocol/swarmfile/schema.js'
import { type Invocation, resumeCommand } from '../command-line.js'
import type { CommandContext, ExitCode } from '../context.js'
import { inheritedTickets } from '../launch/inherited-tickets.js'
import { runAndShow, runForParent } from '../launch/peer-run.js'
import { resumedOptions, type StartOptions } from '../launch/resumed-options.js'
import { announcedFolder } from '../launch/run-folder-note.js'
import { copyBeside, saveOptions } from '../launch/saved-options.js'
import { withStoredRun } from '../launch/stored-run.js'
import { federatedSetting, privateAssignments, type UpOptions } from '../launch/up-options.js'
import { assignmentsFrom, fromOption } from '../options/from-option.js'
import {
  addNetworkOptions,
  addRole,
  type RoleOptions,
  SWARM_FILE_LISTEN_DEFAULT,
} from '../options/network-options.js'
import { addRowOption } from '../options/row-option.js'
import {
  addBootstrap,
  addDeadlineOptions,
  addRunOptions,
  addTicket,
  assignmentsOf,
  checkCluster,
  collect,
  threadsFor,
} from '../options/run-options.js'
import { readTargets } from '../options/targets.js'
import { emulationNote } from '../output/emulation-note.js'
import { ageMs } from '../supervisor/previous-events.js'
import { linkOfParent } from '../supervisor/shared-links.js'
import { relayFor } from './relay.js'

interface PeerCommandOptions extends UpOptions, RoleOptions {
  readonly name: string
  readonly bootstrap: readonly string[]
  readonly reportToParent: boolean
  readonly localPeers?: number
  readonly onlyBootstrap: boolean
  readonly typedStop: readonly string[]
}

export function addPeer(program: Command, context: CommandContext, exit: (code: ExitCode) => void): void {
  const command = program
    .command('peer')
    .argument('[file]', 'swarm file, as in peers/trio.yaml; not needed with --resume and --out')
    .summary('starts one peer of a swarm file')
    .description(
      'Starts one peer of a swarm file in this process. The first peer in the file founds the run; the others look for it by mDNS and at the bootstrap addresses. Ctrl-C saves and stops.',
    )
    .requiredOption('--name <name>', 'which peer in the file to start; example: --name anser')
    .addOption(fromOption())
    .option(
      '--private',
      'for a federated run on private data, as with skein up; example: --corpus my-chats.jsonl --private',
    )
    .action(async (named: string | undefined) => {
      const typed = command.optsWithGlobals<PeerCommandOptions>()
      const { file, options, original } = await startOf(context, command, named)
      const { private: _, ...kept } = options
      // A run that is resumed cannot become private, and must not seem to.
      const asked = typed.private && typed.resume ? [federatedSetting] : []
      const invocation = { command, operands: [file], options: { ...kept, set: [...kept.set, ...asked] } }
      const assignments = typed.reportToParent ? typed.typedStop : [...asked, ...assignmentsOf(typed)]
      exit(await peer(context, invocation, assignments, original))
    })
  addRole(
    addNetworkOptions(
      addTicket(addBootstrap(addDeadlineOptions(addRunOptions(addRowOption(command))))),
      SWARM_FILE_LISTEN_DEFAULT,
    ),
  )
  // Set by `up` on the processes it forks: they send records to the parent and print nothing.
  command.addOption(command.createOption('--report-to-parent').default(false).hideHelp())
  // Set by `up`: how many peers it starts on this machine.
  command.addOption(command.createOption('--local-peers <n>').argParser(Number).hideHelp())
  // Set by `up` for runs with faults: peers connect only to the given addresses.
  command.addOption(command.createOption('--only-bootstrap').default(false).hideHelp())
  // Set by `up`: those values of --set that its user gave just now to change the stop rule.
  command.addOption(
    command.createOption('--typed-stop <key=value>').argParser(collect).default([]).hideHelp(),
  )
  command.addHelpText(
    'after',
    `
Examples:
  skein peer peers/trio.yaml --name anser --listen 0.0.0.0:4001
  skein peer peers/trio.yaml --name cygnus --ticket skein1...
  skein peer --name anser --resume --out runs/trio`,
  )
}

/** A resumed peer takes over the options stored in its folder. */
async function startOf(
  { io }: CommandContext,
  command: Command,
  named?: string,
): Promise<StartOptions<PeerCommandOptions>> {
  const { from, ...options } = command.optsWithGlobals<PeerCommandOptions>()
  const { resume, out, name, reportToParent } = options
  // `up` passes all options to the processes that it starts.
  if (resume && out !== undefined && !reportToParent && (named === undefined || existsSync(out)))
    return resumedOptions(command, { folder: out, peer: name, named }, io)
  if (named !== undefined) {
    const set = [
      ...(options.private ? privateAssignments(named) : []),
      ...options.set,
      ...(await assignmentsFrom({ ...options, from }, named, io)),
    ]
    return { file: named, original: lastingPath(named), options: { ...options, set } }
  }
  throw new UserError(
    'usage',
    "missing required argument 'file'",
    'give a swarm file, as in peers/trio.yaml, or continue with --resume --out FOLDER',
  )
}

/**
 * @param typed assignments from this command line, without those stored in the folder
 * @param original the user's swarm file, to be remembered
 */
async function peer(
  context: CommandContext,
  invocation: Invocation<PeerCommandOptions>,
  typed: readonly string[],
  original: string | undefined,
): Promise<ExitCode> {
  const { operands, options } = invocation
  const [file] = operands
  // `up` has checked this, and may start a peer again just after the end.
  if (!options.reportToParent) checkDeadline(options, typed, Date.now())
  const read = readSwarmFile(file, assignmentsOf(options))
  const source = { original, content: readSwarmText(file), corpus: read.run.data.corpus }
  const isFounder = options.name === read.peers[0].name
  const before = options.resume ? folderFor(context, options, read.name, isFounder) : null
  const tell = (note: string) => void (options.reportToParent || context.io.stderr.write(`${note}\n`))
  const swarm = await withStoredRun(read, invocation, before, typed, tell)
  checkCluster(options.cluster, swarm)
  const own = ownEntry(swarm, options.name, file)
  const tickets = [
    ...(options.ticket === undefined ? [] : [options.ticket]),
    ...inheritedTickets(context.io.env),
  ]
  const targets = readTargets([...swarm.bootstrap, ...options.bootstrap, ...tickets])
  const relays = [...swarm.relays, ...options.relay]
  if (options.role === 'relay')
    return relayFor(context, options, own.listen, [...relays, ...targets.addresses.flatMap(relayOn)])
  if (isFounder && !options.resume && targets.run !== null) throw ticketForFounder(own.name)
  const shared = resolveOptions(options, own)
  const folder = before ?? folderFor(context, options, swarm.name, isFounder)
  // In a run with faults, peers only dial the proxies; the ticket still identifies the run and admits the peer.
  const called = options.onlyBootstrap ? readTargets(options.bootstrap) : targets
  // The peers of one `up` learn each other's addresses from it, and anyone else has a ticket with addresses: no need
  // for mDNS.
  const isAmongOwn =
    options.reportToParent && shared.listen.every(isLoopbackOnly) && swarm.run.membership === 'ticket'
  const peerOptions: PeerOptions = {
    ...shared,
    swarm,
    name: own.name,
    founder: isFounder,
    ...(options.command !== undefined && { isStopTyped: typed.some(setsStopRule) }),
    bootstrap: called.addresses,
    run: targets.run,
    invitation: targets.invitation,
    announce: options.onlyBootstrap ? [] : shared.announce,
    ...emulated(swarm, own, options.resume ? await ageMs(folder) : 0),
    folder,
    threads: threadsFor(options.threads, swarm.peers.filter(({ local }) => local).length),
    ...(options.localPeers !== undefined && { localPeers: options.localPeers }),
    sharedLine: options.reportToParent && swarm.links.length > 0 ? linkOfParent() : null,
    mdns: !options.onlyBootstrap && !isAmongOwn,
    relays,
    role: options.role,
    verbose: options.verbose,
  }
  if (options.reportToParent) return runForParent(context, peerOptions)
  if (!options.json && !options.resume) context.io.stderr.write(emulationNote(swarm, own.name))
  const { genesis, root } = runPaths(folder)
  const isKept = () => existsSync(isFounder ? genesis : root)
  const { given } = peerPaths(folder, own.name)
  const told = () => [...(existsSync(copyBeside(given)) ? [] : [file]), '--name', own.name]
  const toResume = () => resumeCommand(invocation, told(), isKept() ? folder : null)
  const entered = () => saveOptions(given, options, source)
  return runAndShow(context, {
    peer: peerOptions,
    json: options.json,
    follow: options.follow,
    web: options,
    toResume,
    entered,
  })
}

/** The local peers of a run share its folder, so only the founder of a new run requires `--out` to be empty. */
function folderFor(
  { io }: CommandContext,
  { out, resume, reportToParent }: PeerCommandOptions,
  name: string,
  founder: boolean,
): string {
  if (out !== undefined && (reportToParent || !founder)) return out
  return announcedFolder(io, { name, out: out ?? null, resume })
}

function ownEntry(swarm: SwarmFile, name: string, file: string): PeerConfig {
  const own = swarm.peers.find((peer) => peer.name === name)
  if (own !== undefined) return own
  const names = swarm.peers.map((peer) => peer.name)
  const near = nearest(name, names)
  throw new UserError(
    'usage',
    `${file} has no peer named ${name}`,
    near === null ? `choose one of ${names.join(', ')}` : `did you mean ${near}?`,
  )
}
