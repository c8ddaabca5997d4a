// `skein join ADDRESS-OR-TICKET`: a peer that joins a run on another machine, without a file.

import { randomBytes } from 'node:crypto'
import { existsSync } from 'node:fs'
import { hostname } from 'node:os'
import type { Command } from 'commander'
import { UserError } from '../../base/user-error.js'
import { loadGenesis } from '../../peer/join/founding.js'
import { joinRequestOf } from '../../peer/join/join-request.js'
import { checkDeadline } from '../../peer/options/deadline.js'
import { checkEffects } from '../../peer/options/idle-options.js'
import { restoreStage } from '../../peer/stages/stage-archive.js'
import { peerPaths, runPaths } from '../../peer/store/run-paths.js'
import { relayOn } from '../../protocol/ports/paths.js'
import { hasLayout, layoutArguments } from '../../protocol/swarmfile/data-layout.js'
import { parsePeerSettings } from '../../protocol/swarmfile/peer-settings.js'
import { commandLine, resumeCommand } from '../command-line.js'
import type { CommandContext, ExitCode } from '../context.js'
import { checkNotJoined } from '../duplicate-join.js'
import { keepHeapSmall } from '../launch/gc-tuning.js'
import { joiningPeer } from '../launch/peer-plan.js'
import { runAndShow } from '../launch/peer-run.js'
import { findResumedCorpus } from '../launch/resumed-corpus.js'
import { announcedFolder } from '../launch/run-folder-note.js'
import { loadSavedOptions, saveOptions, withSavedOptions } from '../launch/saved-options.js'
import { peerNames } from '../local-peers.js'
import { addNetworkOptions, addRole, type RoleOptions } from '../options/network-options.js'
import { checkCommandIsTyped } from '../options/own-command.js'
import { addBootstrap, addRunOptions, optionFor, type RunOptions } from '../options/run-options.js'
import { readTarget, readTargets } from '../options/targets.js'
import { noteOn } from '../output/progress.js'
import { addStayOptions, checkStayOptions, type StayOptions, stayFolder } from '../stay/stay-options.js'
import { relayFor } from './relay.js'

interface JoinOptions extends RunOptions, RoleOptions, StayOptions {
  readonly name?: string
  readonly hosts?: string
  readonly bootstrap: readonly string[]
}

export function addJoin(program: Command, context: CommandContext, exit: (code: ExitCode) => void): void {
  const command = program
    .command('join')
    .argument(
      '[address-or-ticket]',
      'ticket that a peer of the run printed, or the multiaddr of any of its peers; not needed with --resume and --out',
    )
    .summary('joins a run that was started on another machine')
    .description(
      'Joins a run that was started on another machine, on this network or far away. Model, data and optimizer settings come from the run. Ctrl-C saves and stops.',
    )
    .option(
      '--name <name>',
      'name of this peer, unique in the run; example: --name attic (default: based on the hostname; with --resume, the previous name)',
    )
    .addOption(optionFor('model'))
    .addOption(
      optionFor('for', {
        help: 'leaves the run after this time, such as 8h, 90m, 1h30m or 2d; the run goes on; example: --for 8h',
      }),
    )
    .addOption(
      optionFor('until', {
        help: 'leaves the run at this local time, such as 07:00, 7am or 2027-03-01T07:00; the run goes on; example: --until 07:00',
      }),
    )
    // Only to say which command takes it.
    .addOption(program.createOption('--hosts <list>').hideHelp())
    .action(async (target: string | undefined) => exit(await join(context, target, command)))
  addRole(addNetworkOptions(addBootstrap(addRunOptions(addStayOptions(command))), '0.0.0.0')).addHelpText(
    'after',
    `
Here, --set only accepts the keys of the peer itself: slowdown, microBatch and listen. The run decides the seed, and also
the columns, unless it is federated and --corpus is your own data.

Examples:
  skein join /ip4/192.168.0.7/tcp/4001 --name attic
  skein join skein1... --cluster south --set slowdown=2
  skein join skein1... --until 07:00
  skein join skein1... --stay --hours 22:00-07:00 --max-memory 8 --max-disk 20
  skein join skein1... -- torchrun --standalone --nproc-per-node 8 train.py
  skein join --resume --out runs/trio`,
  )
}

async function join(
  context: CommandContext,
  target: string | undefined,
  command: Command,
): Promise<ExitCode> {
  const options = await optionsOf(context, command, target)
  checkStayOptions(options)
  if (options.hosts !== undefined)
    throw new UserError(
      'usage',
      '--hosts: hosts are added on the machine that started the run',
      `there, run: ${commandLine(['up', '--resume', '--out', 'RUN-FOLDER', '--hosts', options.hosts])}`,
    )
  if (target === undefined && !(options.resume && options.out !== undefined))
    throw new UserError(
      'usage',
      "missing required argument 'address-or-ticket'",
      'give the ticket that a peer of the run printed, or continue with --resume --out FOLDER',
    )
  if (hasLayout(options) && options.corpus === undefined && !options.resume)
    throw new UserError(
      'usage',
      `${layoutArguments(options)[0]} says how to read your own data, but there is no --corpus`,
      'in a federated run, add --corpus PATH; otherwise leave it out, as the founder has chosen how the data is read',
    )
  if (options.seed !== undefined)
    throw new UserError(
      'usage',
      '--seed: the seed was fixed when the run was founded',
      'leave it out; every peer that joins gets it from the run',
    )
  checkDeadline(options, [], Date.now())
  const own = parsePeerSettings(options.set)
  const targets = target === undefined ? [] : [target]
  const place = readTargets([...targets, ...options.bootstrap])
  if (options.role === 'relay')
    return relayFor(context, command, options, own.listen, [
      ...options.relay,
      ...place.addresses.flatMap(relayOn),
    ])
  const joining = joiningPeer({ ...options, role: options.role }, place)
  const stored = options.resume && options.out ? await loadGenesis(runPaths(options.out).genesis) : null
  checkEffects(command.optsWithGlobals(), joining.listen, stored?.run)
  const request = {
    name: (target === undefined ? null : readTarget(target).name) ?? 'joined',
    out: options.out ?? null,
    resume: options.resume,
  }
  const given = options.name === undefined ? null : checkedName(options.name)
  if (options.stay) {
    const { folder, origin, name = given ?? defaultName() } = await stayFolder(options, place)
    // Before the network's modules are loaded, which would make the heap grow.
    const collectGarbage = keepHeapSmall()
    const { stay } = await import('../stay/stay.js')
    const chosen = { ...options, role: options.role }
    return stay(context, { options: chosen, folder, name, origin, place, shared: joining, collectGarbage })
  }
  if (!options.resume) await checkNotJoined(joinRequestOf(joining), options)
  const folder = announcedFolder(context.io, request)
  const name = given ?? (options.resume ? previousName(folder) : defaultName())
  const invocation = { command, operands: targets, options: { ...options, name } }
  const toResume = () => resumeCommand(invocation, [], existsSync(folder) ? folder : null)
  // The ticket itself is a secret and not kept; the addresses in it are not.
  const lasting = { ...options, bootstrap: place.addresses }
  const entered = () => saveOptions(peerPaths(folder, name).given, lasting)
  return runAndShow(context, { peer: { ...joining, name, folder }, view: options, toResume, entered })
}

/** The options as given; with --resume, completed by those stored in the run folder. */
async function optionsOf({ io }: CommandContext, command: Command, target?: string): Promise<JoinOptions> {
  const typed = command.optsWithGlobals<JoinOptions>()
  const { resume, out, name } = typed
  // This command is typed again after a restart, and then holds as it stands.
  if (typed.stay && target !== undefined) return typed
  const known = resume && out !== undefined && existsSync(out) ? (name ?? peerNames(out)[0]) : undefined
  if (known === undefined || out === undefined) return typed
  const given = loadSavedOptions(peerPaths(out, known).given)
  const saved = withSavedOptions<JoinOptions>(command, given)
  // With a ticket and without --stay, a machine that used to stay no longer does.
  const options =
    target === undefined ? saved : { ...saved, stay: undefined, hours: typed.hours, maxDisk: typed.maxDisk }
  if (options.stay) return { ...options, corpus: typed.corpus }
  await restoreStage(out)
  const again = ['join', '--name', known, '--resume', '--out', out]
  checkCommandIsTyped(options, given, again)
  if (typed.corpus !== undefined) return options
  const resuming = {
    folder: out,
    given,
    ofFile: null,
    peers: [known],
    canAsk: target !== undefined || options.bootstrap.length > 0,
    command: again,
  }
  return { ...options, corpus: await findResumedCorpus(resuming, noteOn(io)) }
}

/** Unique even if several peers run on this machine. */
function defaultName(): string {
  const machine = hostname()
    .toLowerCase()
    .replace(/[^a-z0-9-]+/g, '-')
    .replace(/^-+/, '')
    .slice(0, 24)
  return `${machine || 'peer'}-${randomBytes(2).toString('hex')}`
}

/** A peer resumes under its previous name. @throws UserError if the folder does not contain exactly one peer */
function previousName(folder: string): string {
  const names = peerNames(folder)
  if (names.length === 1) return names[0]
  throw new UserError(
    'usage',
    `--resume: ${folder} contains ${names.length === 0 ? 'no peer' : `the peers ${names.join(', ')}`}`,
    names.length === 0 ? 'join without --resume' : 'choose one of them with --name',
  )
}

function checkedName(given: string): string {
  if (/^[a-z0-9][a-z0-9-]{0,31}$/i.test(given)) return given
  throw new UserError(
    'usage',
    `--name ${given} is not a valid name`,
    'use at most 32 letters, digits and hyphens, starting with a letter or digit',
  )
}
