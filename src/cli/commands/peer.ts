// `skein peer FILE --name NAME`: runs one peer of a swarm file.

import { existsSync } from 'node:fs'
import type { Command } from 'commander'
import { UserError } from '../../base/user-error.js'
import type { PeerOptions } from '../../peer/options/peer-options.js'
import { peerPaths, runPaths } from '../../peer/store/run-paths.js'
import { relayOn } from '../../protocol/ports/paths.js'
import { nearest } from '../../protocol/swarmfile/nearest.js'
import type { PeerConfig, SwarmFile } from '../../protocol/swarmfile/schema.js'
import { resumeCommand } from '../command-line.js'
import type { CommandContext, ExitCode } from '../context.js'
import { folderFor, type LaunchOptions, planLaunch } from '../launch/launch-plan.js'
import { listedPeer } from '../launch/peer-plan.js'
import { runAndShow } from '../launch/peer-run.js'
import { copyBeside, saveOptions } from '../launch/saved-options.js'
import { fromOption } from '../options/from-option.js'
import {
  addNetworkOptions,
  addRole,
  type RoleOptions,
  SWARM_FILE_LISTEN_DEFAULT,
} from '../options/network-options.js'
import { addRowOption } from '../options/row-option.js'
import { addBootstrap, addDeadlineOptions, addRunOptions, addTicket } from '../options/run-options.js'
import { readTargets } from '../options/targets.js'
import { emulationNote } from '../output/emulation-note.js'
import { relayFor } from './relay.js'

interface PeerCommandOptions extends LaunchOptions, RoleOptions {
  readonly name: string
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
    .action(async (named: string | undefined) => exit(await peer(context, command, named)))
  addRole(
    addNetworkOptions(
      addTicket(addBootstrap(addDeadlineOptions(addRunOptions(addRowOption(command))))),
      SWARM_FILE_LISTEN_DEFAULT,
    ),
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

async function peer(context: CommandContext, command: Command, named?: string): Promise<ExitCode> {
  const { resume, out } = command.opts<PeerCommandOptions>()
  if (named === undefined && !(resume && out !== undefined))
    throw new UserError(
      'usage',
      "missing required argument 'file'",
      'give a swarm file, as in peers/trio.yaml, or continue with --resume --out FOLDER',
    )
  const plan = await planLaunch(command, named, context.io)
  const { file, swarm, source } = plan
  const options = plan.options as PeerCommandOptions
  const { name, role, bootstrap = [], ticket = [] } = options
  const own = ownEntry(swarm, name, file)
  if (role === 'relay') {
    const { addresses } = readTargets([swarm.bootstrap, bootstrap, ticket].flat())
    return relayFor(context, command, options, own.listen, [
      ...swarm.relays,
      ...options.relay,
      ...addresses.flatMap(relayOn),
    ])
  }
  const peer: PeerOptions = {
    ...listedPeer(plan, own),
    folder: plan.folder ?? folderFor(swarm, options, context.io),
    role,
  }
  if (!options.json && !resume) context.io.stderr.write(emulationNote(swarm, name))
  const { folder, founder } = peer
  const { given } = peerPaths(folder, name)
  const toResume = () =>
    resumeCommand(
      { command, operands: [file], options },
      [...(existsSync(copyBeside(given)) ? [] : [file]), '--name', name],
      existsSync(founder ? runPaths(folder).genesis : folder) ? folder : null,
    )
  return runAndShow(context, {
    peer,
    view: options,
    toResume,
    entered: () => saveOptions(given, options, source),
  })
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
