// `skein up FILE`: runs every peer that a swarm file lists for this machine, each in its own process.

import { existsSync } from 'node:fs'
import { Command, Option } from 'commander'
import { UserError } from '../../base/user-error.js'
import { cutsIn, faultsOf, supportedOn } from '../../lab/faults/schedule.js'
import { checkTrainerOptions } from '../../peer/external/external-options.js'
import { ticketForFounder } from '../../peer/join/founding.js'
import { readPsk } from '../../peer/options/psk.js'
import { certificateOf, checkLink, devicesOf } from '../../peer/options/resolve.js'
import { restoreStage } from '../../peer/stages/stage-archive.js'
import { onStopRequest } from '../../peer/status/stop-requests.js'
import { discardUnstarted } from '../../peer/store/run-folder.js'
import { peerPaths, runPaths } from '../../peer/store/run-paths.js'
import { silenceMs } from '../../protocol/core/deadlines.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { packageInstallation } from '../../training/external/python.js'
import { unseenSwarm } from '../../views/state/swarm-state.js'
import { argumentsFor, commandWithColumns, resumeCommand } from '../command-line.js'
import type { CommandContext, ExitCode } from '../context.js'
import { addHostsOption } from '../hosts/host-list.js'
import type { PlanOptions } from '../hosts/host-plan.js'
import type { HostedRun } from '../hosts/hosted-run.js'
import { folderFor, type LaunchOptions, type LaunchPlan, planLaunch } from '../launch/launch-plan.js'
import { localPeer } from '../launch/peer-plan.js'
import { type Launch, peerStarter } from '../launch/peer-starter.js'
import { saveOptions } from '../launch/saved-options.js'
import { checkpointOption } from '../options/checkpoint-option.js'
import { fromOption } from '../options/from-option.js'
import { addNetworkOptions, SWARM_FILE_LISTEN_DEFAULT } from '../options/network-options.js'
import { addRowOption } from '../options/row-option.js'
import { addDeadlineOptions, addRunOptions, addTicket, type RunOptions } from '../options/run-options.js'
import { readTarget } from '../options/targets.js'
import { emulationNote } from '../output/emulation-note.js'
import { setRequest } from '../peer-requests.js'
import { adviceOn } from '../supervisor/advice.js'
import { dialMessage, failedMessage, reportProgress, sendToParent } from '../supervisor/child-channel.js'
import { Display } from '../supervisor/display.js'
import { FaultyRun } from '../supervisor/faulty-run.js'
import { ASKED_TO_STOP, INTERRUPTED, onInterrupt, STOPPING } from '../supervisor/interrupts.js'
import { linkNote, openPage } from '../supervisor/live-page.js'
import { withPreviousEvents } from '../supervisor/previous-events.js'
import { Supervisor, type SwarmEnd } from '../supervisor/supervisor.js'

export function addUp(program: Command, context: CommandContext, exit: (code: ExitCode) => void): void {
  const command = program
    .command('up')
    .argument(
      '[file]',
      'swarm file, or the name of a ready-made one (default: trio; with --from, --private or a program: solo)',
    )
    .summary('fine-tunes a model or trains a new one; others can join')
    .description(
      'Starts every peer that a swarm file lists for this machine, each in its own process, and shows their progress until the run ends. Ctrl-C saves and stops.',
    )
    .addOption(fromOption())
    .option(
      '--private',
      'starts a federated run on private data: each site trains on its own --corpus, which is not sent to the others, and training begins once two sites have joined; members can still infer parts of the data from the model; for a private network, see --psk; example: --corpus my-chats.jsonl --private',
    )
    .option(
      '--new-data',
      'with --resume, continues a run on a dataset that has changed, with the rest of its budget; a finished fine-tune does so anyway, with a new one; example: --resume --out runs/finetune --new-data',
    )
    .addOption(
      checkpointOption(
        'with --resume, goes back to this version, or to the best, and reads on in unseen data; the abandoned model is kept; example: --checkpoint 480',
      ),
    )
    .addOption(
      new Option(
        '--offer <run-folder>',
        'offers this run to the machines that joined an earlier one with --stay and a group ticket; it takes the place and the network options of that run, whose results move to stages/ in its folder; example: --offer runs/solo',
      ).conflicts(['out', 'resume', 'ticket']),
    )
    .action(async (file: string | undefined) => exit(await start(context, command, file)))
  addHostsOption(
    command,
    'also starts a peer on each of these machines, over SSH; with --resume and --out, adds them to a run that is running',
  )
  // Set by `skein lab --hosts`.
  command.addOption(command.createOption('--in-lab').hideHelp())
  addNetworkOptions(
    addTicket(addDeadlineOptions(addRunOptions(addRowOption(command)))),
    SWARM_FILE_LISTEN_DEFAULT,
  ).addHelpText(
    'after',
    `
Examples:
  skein up finetune --from hf://HuggingFaceTB/SmolLM2-135M-Instruct --corpus chats.jsonl
  skein up finetune --from hf://HuggingFaceTB/SmolLM2-135M-Instruct --corpus chats.jsonl --private --listen 0.0.0.0
  skein up solo --corpus ~/books --hosts north:a,north:b,south:ada@c
  skein up peers/trio.yaml
  skein up peers/trio.yaml --corpus ~/books --set run.stop.versions=200
  skein up peers/trio.yaml --corpus ~/books --until 07:00
  skein up peers/trio.yaml --listen 0.0.0.0
  skein up peers/trio.yaml --web
  skein up --resume --out runs/trio
  skein up --resume --out runs/finetune --corpus more-chats.jsonl
  skein up --resume --out runs/pretrain --checkpoint 480 --set run.inner.learningRate=0.002
  skein up peers/trio.yaml --from runs/trio/export --corpus ~/books
  skein up solo -- python train.py
  skein up peers/storm.yaml

Everything after -- is your own PyTorch program, which then trains in skein's place. It needs skein's Python package:
  ${packageInstallation()}

Each peer listens on a port of its own. The first peer uses the ports given with --listen and --announce, and the others
count up from there: with --listen 0.0.0.0:4001, three peers listen on ports 4001, 4002 and 4003.

If the file has a \`faults\` section, peers are killed, paused and cut off on purpose during the run. At the end, the
command reports which invariants held, and exits with 1 if any was violated.`,
  )
}

async function start(context: CommandContext, command: Command, named?: string): Promise<ExitCode> {
  const { resume, out, hosts } = command.opts<LaunchOptions>()
  if (resume && out !== undefined && hosts !== undefined) {
    const { addToRunningRun } = await import('../hosts/adding-hosts.js')
    if (await addToRunningRun(context.io, out, hosts.join(','))) return 0
  }
  const plan = await planLaunch(command, named, context.io)
  try {
    return await up(context, command, plan)
  } finally {
    if (plan.isNextStage) await restoreStage(plan.folder!)
  }
}

async function up(context: CommandContext, command: Command, plan: LaunchPlan): Promise<ExitCode> {
  const { io } = context
  const { file, swarm, options, source } = plan
  checkOptions(plan)
  const listed = localPeers(swarm, file)
  const hosts = await prepareHosts(context, swarm, options, plan.folder)
  const hosted = hosts?.peers ?? []
  const local = listed.filter((name) => !hosts?.has(name))
  const here = { ...options, ...hosts?.localOptions(options) }
  // Mistakes in the options are reported before a folder is created.
  for (const name of local) localPeer({ ...plan, options: here }, name, local)
  const folder = plan.folder ?? folderFor(swarm, options, io)
  if (!options.json && !options.resume) io.stderr.write(emulationNote(swarm))
  const known = swarm.peers.map(({ name, cluster }) => ({
    name,
    cluster: local.includes(name) ? (here.cluster ?? cluster) : cluster,
  }))
  const unseen = unseenSwarm(known)
  const state = options.resume ? await withPreviousEvents(unseen, folder) : unseen
  const listen = here.listen.length > 0 ? here.listen : swarm.peers.flatMap((peer) => peer.listen)
  const page = await openPage(io, { ...options, listen, warmStart: swarm.run.warmStart }, folder)
  const withColumns = options.resume ? undefined : commandWithColumns(command)
  const followed = options.follow ? local : []
  const display = await Display.open(io, { ...options, withColumns, followed }, folder, state, page)
  let saved = options
  await hosts?.open(folder, display, (names, list) => {
    saved = { ...options, hosts: [list] }
    saveOptions(runPaths(folder).given, saved, source)
    supervisor.add(names)
    supervisor.tell(local[0], dialMessage(hosts.addressesToDial))
  })
  const faulty = await faultyRun(swarm, folder, display)
  const toResume = (kept: boolean) =>
    resumeCommand({ command, operands: [file], options }, [], kept ? folder : null)
  const launch: Launch = { plan, here, folder, local, hosts, faulty }
  const show = recordViewer(launch, display, page, () => toResume(true))
  const supervisor: Supervisor = new Supervisor({
    peers: [...local, ...hosted.map(({ name }) => name)],
    hasHosts: hosts !== null,
    founder: local.includes(swarm.peers[0].name) ? swarm.peers[0].name : null,
    startPeers: swarm.run.startPeers + hosted.filter(({ isHolder }) => isHolder).length,
    start: peerStarter(context, launch),
    record: (record) => {
      if (record.type === 'run-started') saveOptions(runPaths(folder).given, saved, source)
      if (record.type === 'listening' && record.peer === local[0] && record.ticket !== null)
        hosts?.founderListens(record.ticket, record.addresses)
      show(record, supervisor)
      reportProgress(record)
      faulty?.heard(record)
    },
    note: (text, gone) => display.note(text, gone),
  })
  faulty?.attend(supervisor)
  const ended = await supervised(context, supervisor, display, launch)
  const error = await hosts?.close()
  const end: SwarmEnd = error && ended.kind === 'finished' ? { kind: 'failed', error } : ended
  // The founder writes the genesis. If it runs on another machine, the local peers can resume without it.
  const kept =
    plan.isNextStage || !local.includes(swarm.peers[0].name) || existsSync(runPaths(folder).genesis)
  if (!kept && !options.resume) discardUnstarted(folder)
  const verdict = (await faulty?.end()) ?? null
  try {
    const code = await report(end, display, toResume(kept))
    return verdict === null || verdict.kept ? code : PROMISE_BROKEN
  } finally {
    // With --json, standard output is reserved for records.
    const out = options.json ? io.stderr : io.stdout
    if (verdict !== null) out.write(`\n${verdict.lines.join('\n')}\n`)
  }
}

/** Returns a function that shows a record of a peer, with any advice or link that follows from it. */
function recordViewer(
  { folder, local }: Launch,
  display: Display,
  page: Parameters<typeof linkNote>[0],
  toResume: () => string,
) {
  let isLinked = false
  return (record: EventRecord, supervisor: Supervisor): void => {
    display.record(record)
    const advice = adviceOn(record, { folder, local, isJoiner: false, toResume })
    if (advice !== null && !(record.type === 'needed' && supervisor.isStoppingEveryone()))
      display.note(advice)
    // One link is enough: through any peer, a browser finds all others.
    const link = record.type === 'listening' && (!isLinked || record.renewed) ? linkNote(page, record) : null
    if (link !== null) display.note(link)
    isLinked ||= link !== null
  }
}

/** Checks and prepares the machines of `--hosts`; null without that option. @param folder null for a new run */
async function prepareHosts(
  { io }: CommandContext,
  swarm: SwarmFile,
  options: PlanOptions,
  folder: string | null,
): Promise<HostedRun | null> {
  if (options.hosts === undefined) return null
  const { HostedRun } = await import('../hosts/hosted-run.js')
  try {
    return await HostedRun.prepare(io, swarm, options, folder)
  } catch (error) {
    if (error instanceof UserError) await sendToParent(failedMessage(error))
    throw error
  }
}

/** Exit code if a promise was broken, even if the run finished. */
const PROMISE_BROKEN = 1

/** Prepares the faults that the file asks for; null if it has none. */
async function faultyRun(file: SwarmFile, folder: string, display: Display): Promise<FaultyRun | null> {
  const swarm = supportedOn(process.platform, file)
  if (swarm !== file) display.note('Windows cannot pause a process, so the pauses in the file are skipped.')
  const schedule = faultsOf(swarm)
  if (schedule.length === 0) return null
  return FaultyRun.prepare({ swarm, folder, schedule, show: (record) => display.record(record) })
}

/** Runs the swarm until it ends; stops it on Ctrl-C or `skein stop`, or if its output is closed. */
async function supervised(
  context: CommandContext,
  supervisor: Supervisor,
  display: Display,
  { folder, local, hosts, faulty }: Launch,
): Promise<SwarmEnd> {
  const interrupt = (times: number) => {
    faulty?.calm()
    if (times > 1 || !hosts?.isAnyCutOff || !supervisor.isWholeRun()) return supervisor.interrupt(times)
    // Peers that SSH does not reach get the order from the other peers, as with `skein stop --everywhere`.
    setRequest(peerPaths(folder, local[0]).stopRun, true)
    setTimeout(() => supervisor.interrupt(1), silenceMs).unref()
  }
  // If `skein lab` started this command and is gone, nobody else would stop it.
  const orphaned = () => interrupt(1)
  process.once('disconnect', orphaned)
  let unread = false
  context.io.whenClosed(() => {
    if (unread) return
    unread = true
    display.silence()
    interrupt(1)
  })
  const done = onInterrupt((times) => {
    display.note(times === 1 ? STOPPING : 'quitting at once')
    interrupt(times)
  })
  const unwatch = onStopRequest(folder, local, () => {
    display.note(ASKED_TO_STOP)
    interrupt(1)
  })
  try {
    const ended = supervisor.run()
    // The lab may have gone while the hosts were checked.
    if (process.connected === false) orphaned()
    return await ended
  } finally {
    done()
    unwatch()
    process.off('disconnect', orphaned)
  }
}

async function report(end: SwarmEnd, display: Display, resume: string): Promise<ExitCode> {
  switch (end.kind) {
    case 'finished':
      display.summarize(display.afterRun, { ended: end.reason })
      return 0
    case 'stopped':
      display.summarize([resume])
      return INTERRUPTED
    case 'failed':
      display.close(end.error)
      // `skein lab` reports the error together with the run.
      await sendToParent(failedMessage(end.error))
      throw end.error
  }
}

function localPeers(swarm: SwarmFile, file: string): readonly string[] {
  const local = swarm.peers.filter((peer) => peer.local).map((peer) => peer.name)
  if (local.length > 0) return local
  throw new UserError(
    'config',
    `${file} has no peer for this machine: all of them have local: false`,
    'start individual peers with skein peer FILE --name NAME, or set local: true for those that belong here',
  )
}

/** @throws UserError if other machines should reach peers that are cut off from each other on purpose */
function checkReach(options: RunOptions, { faults }: SwarmFile, file: string): void {
  const [option] = argumentsFor(addNetworkOptions(new Command(), SWARM_FILE_LISTEN_DEFAULT), options)
  if (option === undefined || faults === undefined || cutsIn(faults) === 0) return
  const changes = [
    ...(faults.partitions > 0 ? ['partitions=0'] : []),
    ...(faults.parting === undefined ? [] : ['parting=null']),
  ]
  throw new UserError(
    'usage',
    `${option}: ${file} cuts peers off on purpose, so they can only connect through proxies on this machine`,
    `leave ${option} out, or add ${changes.map((change) => `--set faults.${change}`).join(' ')}`,
  )
}

/** The checks that take no time come before those of the hosts. @throws UserError */
function checkOptions({ options, swarm, file }: LaunchPlan): void {
  checkReach(options, swarm, file)
  checkLink(options)
  readPsk(options.psk)
  certificateOf(options)
  const [founder] = swarm.peers
  if (options.ticket && readTarget(options.ticket) && !options.resume && founder.local)
    throw ticketForFounder(founder.name)
  checkTrainerOptions(
    { ...options, corpus: options.corpus ?? null, ...devicesOf(options), role: 'replica' },
    swarm.run,
  )
}
