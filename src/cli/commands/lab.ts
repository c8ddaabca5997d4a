// `skein lab FILE`: carries out all runs that a swarm file describes, in virtual time or for real, and prints the
// results.

import { join } from 'node:path'
import { Command } from 'commander'
import { availableCores } from '../../base/node/cores.js'
import { programVersion } from '../../base/node/program-version.js'
import { UserError } from '../../base/user-error.js'
import { corpusCheck } from '../../data/corpus/check.js'
import { LabFolder } from '../../lab/experiments/folder.js'
import type { Row } from '../../lab/experiments/row.js'
import { runSweep } from '../../lab/experiments/run-sweep.js'
import { markdownTable, terminalTable } from '../../lab/experiments/table.js'
import { deviceOf, type EngineOptions } from '../../peer/options/resolve.js'
import { openSwarmFile } from '../../peer/options/swarm-source.js'
import type { GivenOptions } from '../../peer/options/table.js'
import { assignment } from '../../protocol/swarmfile/assignments.js'
import { incomparableRun, unattendedChecks } from '../../protocol/swarmfile/checks/unattended-checks.js'
import { virtualChecks } from '../../protocol/swarmfile/checks/virtual-checks.js'
import { type DataLayout, layoutAssignments } from '../../protocol/swarmfile/data-layout.js'
import type { Checks } from '../../protocol/swarmfile/parse.js'
import { parseSweep } from '../../protocol/swarmfile/parse-sweep.js'
import { argumentsFor, commandLine } from '../command-line.js'
import type { CommandContext, ExitCode } from '../context.js'
import { addHostsOption, type HostsOption } from '../hosts/host-list.js'
import type { Io } from '../io.js'
import { realRuns, VirtualRuns } from '../lab-run.js'
import { assignmentsFrom, type FromOption, fromOption, warmStartIn } from '../options/from-option.js'
import {
  addEngineOptions,
  addLayoutOptions,
  addOptions,
  collect,
  wholeNumber,
} from '../options/run-options.js'
import { LabProgress } from '../output/lab-progress.js'
import { warningOn, withProgress } from '../output/progress.js'
import { INTERRUPTED, untilInterrupted } from '../supervisor/interrupts.js'

/** The options of `up` for hardware and ports, which real peers get. */
const peerOptions = [
  'threads',
  'microBatch',
  'maxMemory',
  'int8',
  'maxUpload',
  'maxDownload',
  'allowSleep',
  'listen',
  'announce',
  'upnp',
  'relay',
  'psk',
] as const

interface LabOptions
  extends Pick<GivenOptions, (typeof peerOptions)[number]>,
    DataLayout,
    EngineOptions,
    FromOption,
    HostsOption {
  readonly quick: boolean
  readonly real: boolean
  readonly jobs?: number
  readonly out?: string
  readonly corpus?: string
  readonly set: readonly string[]
  readonly json: boolean
  readonly verbose: boolean
}

export function addLab(program: Command, context: CommandContext, exit: (code: ExitCode) => void): void {
  const command = addLayoutOptions(program.command('lab'))
    .argument('<file>', 'swarm file, as in peers/heterogeneity.yaml')
    .summary('runs the experiment in a swarm file in virtual time')
    .description(
      'Runs a swarm file in virtual time, with real gradients and the production code. Devices and links behave as the file says, whatever this machine is like. A file with `sweep` describes many runs; they are spread over the cores, and a table compares them. After Ctrl-C, completed runs are kept, and the same command continues from there.',
    )
    .option(
      '--quick',
      'runs the small version that the file describes, with one seed and without tuning',
      false,
    )
    .option('--real', 'uses real processes on this machine, like `skein up`, one swarm at a time', false)
    .option(
      '--jobs <n>',
      'number of runs at the same time, with one compute thread each; example: --jobs 4 (default: one per core)',
      wholeNumber(1),
    )
    .option(
      '--out <dir>',
      'folder for runs, rows.json and table.md; example: --out runs/first (default: runs/NAME)',
    )
    .addOption(fromOption())
    .option(
      '--corpus <path>',
      'dataset to train on, instead of the one in the file; example: --corpus ~/books',
    )
    .option(
      '--set <key=value>',
      'sets any key of the swarm file; may be repeated; example: --set sweep.seeds=[1,2,3,4,5] --set sweep.vary.devices=null',
      collect,
      [],
    )
    .option(
      '--json',
      'prints one JSON document, { rows: [...] }, and nothing else; example: --json > rows.json',
      false,
    )
    .action(async (file: string) => exit(await lab(context, file, command.optsWithGlobals<LabOptions>())))
  addHostsOption(
    command,
    'uses real machines, one run at a time: this one for the first peer, and these for the others, over SSH',
  )
  // A fixed engine rather than the one measured as fastest: the same seed must always give the same numbers.
  addEngineOptions(addOptions(command, peerOptions), 'onnx-cpu').addHelpText(
    'after',
    `
The options from --threads to --psk apply to real peers, with --real or --hosts.

Examples:
  skein lab peers/heterogeneity.yaml --quick
  skein lab peers/heterogeneity.yaml --corpus tinyshakespeare.txt --jobs 8
  skein lab my-sweep.yaml --hosts north:a,south:b,south:ada@c
  skein lab speedup --from hf://HuggingFaceTB/SmolLM2-135M-Instruct --corpus chats.jsonl`,
  )
}

async function lab(context: CommandContext, file: string, options: LabOptions): Promise<ExitCode> {
  const { quick, hosts, corpus, json, engine, verbose } = options
  const real = options.real || hosts !== undefined
  const forPeers = argumentsFor(addOptions(new Command(), peerOptions), options)
  if (!real && forPeers.length > 0)
    throw new UserError(
      'usage',
      `${forPeers[0]} applies to real peers, and these are simulated`,
      'leave it out, or add --real or --hosts; in virtual time, --jobs says how many cores are used',
    )
  const document = openSwarmFile(file)
  const named = warmStartIn(document, options.set)
  const from = options.from ?? (named.hasModel ? undefined : named.from)
  const set = [
    ...layoutAssignments(options),
    ...options.set,
    ...(await assignmentsFrom({ ...options, from }, document, context.io)),
  ]
  const device = real ? (options.device ?? null) : deviceOf(options)
  const text = corpus === undefined ? [] : [assignment('run.data.corpus', corpus)]
  const sweep = parseSweep(document.with([...text, ...set]), quick, checksFor({ ...options, real }))
  // Loaded on demand, so that --help does not wait for it.
  const { checkRuns } = await import('../../lab/experiments/preflight.js')
  await withProgress(context.io, 'checking models and data', (progress) =>
    checkRuns(sweep, file, progress, { warn: warningOn(context.io) }),
  )
  const out =
    options.out ??
    join('runs', [sweep.name, quick && 'quick', real && (hosts ? 'hosts' : 'real')].filter(Boolean).join('-'))
  const folder = await LabFolder.open(out, { file, set, corpus, quick, real, engine, hosts })
  if (hosts !== undefined) {
    const { prepareLabHosts } = await import('../hosts/lab-hosts.js')
    await prepareLabHosts(context.io, sweep, options, out).catch(async (error) => {
      await folder.close()
      throw error
    })
  }
  const progress = new LabProgress(json ? null : context.io.stderr, programVersion())
  const means = { engine, device, verbose, hosts, forPeers }
  const virtualRuns = new VirtualRuns(context, means, progress.moved)
  const { result: rows, interrupted } = await untilInterrupted(context.io, (stop) =>
    runSweep({
      sweep,
      by: hosts ? `hosts ${engine}` : real ? 'processes' : engine,
      folder,
      // A real swarm already keeps the machine busy with its own processes.
      jobs: real ? 1 : (options.jobs ?? availableCores()),
      carry: real ? realRuns(context, means, progress.moved) : virtualRuns.carry,
      watcher: progress,
      stop,
    }).finally(() => {
      virtualRuns.close()
      progress.close()
    }),
  ).finally(() => folder.close())
  if (json) context.io.stdout.write(`${JSON.stringify({ rows })}\n`)
  else if (rows.length > 0) context.io.stdout.write(`${shown(context.io, rows, folder)}\n`)
  if (!interrupted) return 0
  const missing = sweep.settings.length - rows.length
  const again = commandLine(process.argv.slice(2))
  if (!json)
    context.io.stderr.write(
      `${missing === 1 ? 'a row is' : `${missing} rows are`} missing; to continue, run the same command again: ${again}\n`,
    )
  return INTERRUPTED
}

/** A text given with `--corpus` is not part of the file; `checkRuns` checks it instead. */
function checksFor({ real, corpus }: LabOptions): Checks {
  const ofMeans = real ? unattendedChecks : virtualChecks
  const checks = [ofMeans, incomparableRun, ...(corpus === undefined ? [corpusCheck()] : [])]
  return (swarm) => checks.flatMap((check) => check(swarm))
}

/** A terminal gets the main columns. A pipe gets all of them, in Markdown that scripts can parse. */
const shown = ({ stdout }: Io, rows: readonly Row[], { path }: LabFolder): string =>
  [
    ...(stdout.isTTY ? terminalTable(rows, stdout.columns) : [markdownTable(rows, true)]),
    `all columns, explained: ${join(path, 'table.md')}`,
    `plots and curves: ${commandLine(['report', path])}`,
  ].join('\n')
