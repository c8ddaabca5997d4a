// `skein bench peers`: compares skein with other trainers on the same job.

import { existsSync } from 'node:fs'
import { type Command, Option } from 'commander'
import { exitCodes, UserError } from '../../base/user-error.js'
import { churnTiming } from '../../lab/bench/peers/churn.js'
import { describeSettings, settingsName, settingsOf } from '../../lab/bench/peers/contestants.js'
import { defaultTiming } from '../../lab/bench/peers/measures.js'
import {
  type ContestantName,
  contestantNames,
  type LineName,
  lineNames,
} from '../../lab/bench/peers/names.js'
import { peersChart } from '../../lab/bench/peers/peers-chart.js'
import {
  jobText,
  mergeResults,
  type PeersResult,
  peersResultSchema,
} from '../../lab/bench/peers/peers-row.js'
import { INSTALL_RIVALS } from '../../lab/bench/peers/torch-program.js'
import type { PeersWatcher } from '../../lab/bench/peers/turns.js'
import { usualMode, writeFileAtomically } from '../../peer/store/atomic.js'
import { writeOutputFile } from '../../peer/store/output.js'
import { clean, loss as nats } from '../../views/format/format.js'
import type { CommandContext, ExitCode } from '../context.js'
import { positiveNumber, wholeNumber } from '../options/run-options.js'
import { ProgressLine } from '../output/progress-line.js'
import { INTERRUPTED } from '../supervisor/interrupts.js'
import { peersTable, rowText, turnText } from './peers-table.js'
import {
  checkFile,
  jsonOption,
  listOf,
  type OutputOptions,
  oneOf,
  parseCommand,
  printResult,
  readResult,
  runInterruptibly,
} from './runner.js'

interface BenchPeersOptions extends OutputOptions {
  readonly only: readonly ContestantName[]
  readonly rounds: number
  readonly kills: boolean
  readonly lines?: readonly LineName[]
  readonly corpus?: string
  readonly loss?: number
  readonly stretch: number
  readonly picture?: string
  readonly python: string
  readonly into?: string
}

export function addBenchPeers(bench: Command, context: CommandContext, exit: (code: ExitCode) => void): void {
  bench
    .command('peers')
    .summary("compares skein with torchft's DiLoCo on the same job")
    .description(
      "Trains a small Llama to a given validation loss, on eight workers of different speeds in two clusters: with skein, with torchft's DiLoCo, which streams fragments in 8 bits, and with opendiloco, which waits for the whole model in 16 bits, one after another, and with skein on the fastest worker alone. Both rivals average every gradient within a cluster, as DDP does, and are told the speeds at the start. As root on Linux, each worker has a network namespace, and the clusters share one link. Measures the time, and the bytes on that link. On the slowest link it also measures the time until the next step after killing a worker, and after killing the coordinator, through which the workers found each other. A turn that other programs disturb is repeated. A round takes up to 10 minutes for each link, and 10 more for the kills and the single worker.",
    )
    .option(
      '--only <names>',
      `contestants to measure, from ${contestantNames.join(', ')}; example: --only skein,torchft`,
      listOf(oneOf(contestantNames)),
      [...contestantNames],
    )
    .option(
      '--lines <names>',
      `links between the clusters, from unlimited, fast (100 Mbit/s), slow (10 Mbit/s, round trips of 40 ms), thin (2 Mbit/s, 40 ms), trickle (0.12 Mbit/s, 40 ms) and churn (like thin, while every ${churnTiming.everyMs / 1000} s a worker is killed, and started again after ${churnTiming.awayMs / 1000} s, and every ${churnTiming.tradeMs / 1000} s two workers of each cluster trade their speeds); example: --lines thin (default: all that can be made here)`,
      listOf(oneOf(lineNames)),
    )
    .option('--no-kills', 'does not measure the pause after a kill; example: --no-kills')
    .option(
      '--corpus <path>',
      'dataset to train on; example: --corpus tinyshakespeare.txt (default: the built-in stories)',
    )
    .option(
      '--rounds <n>',
      'number of rounds; each measures every contestant once on every link; 0 only shows what --into has; example: --rounds 1',
      wholeNumber(0),
      3,
    )
    .option(
      '--loss <nats>',
      `validation loss to reach, in nats per byte; example: --loss 1.2 (default: ${DEFAULT_LOSS.stories}, with --corpus ${DEFAULT_LOSS.corpus})`,
      positiveNumber,
    )
    .option(
      '--stretch <factor>',
      "makes every contestant's run this many times as long, for a lower loss; example: --stretch 3",
      positiveNumber,
      1,
    )
    .option(
      '--python <command>',
      'command that runs a Python with PyTorch and torchft; example: --python ~/torch/bin/python',
      parseCommand,
      'python3',
    )
    .option('--out <file>', 'also writes the JSON document to a file; example: --out peers.json')
    .addOption(
      new Option(
        '--into <file>',
        'also adds the rounds to an earlier JSON document, or creates the file, so that a long measurement can be split; example: --into peers.json',
      ).conflicts('out'),
    )
    .option('--picture <file>', 'also draws the loss over time, as SVG; example: --picture peers.svg')
    .addOption(jsonOption('peers.json'))
    .addHelpText(
      'after',
      `
Example:
  skein bench peers --python ~/torch/bin/python --corpus tinyshakespeare.txt --rounds 1

To install a suitable Python environment, which needs Rust and protoc:
  ${INSTALL_RIVALS}`,
    )
    .action(async (options: BenchPeersOptions) => exit(await benchContestants(context, options)))
}

/** At this loss, the model writes real words. The initial loss is 5.5. */
const DEFAULT_LOSS = { stories: 1.1, corpus: 1.9 }

async function benchContestants(
  { io, script }: CommandContext,
  options: BenchPeersOptions,
): Promise<ExitCode> {
  const { out, into, picture, corpus, json } = options
  const { loss = DEFAULT_LOSS[corpus === undefined ? 'stories' : 'corpus'] } = options
  await checkFile(out, '--out')
  await checkFile(picture, '--picture')
  if (into !== undefined && !existsSync(into)) await checkFile(into, '--into')
  const remedy = 'choose a document that `skein bench peers --json` printed, or a new file'
  const earlier = into !== undefined && existsSync(into) ? readResult(into, peersResultSchema, remedy) : null
  const show = async (result: PeersResult) => {
    if (into !== undefined && result !== earlier)
      await writeFileAtomically(into, [Buffer.from(`${JSON.stringify(result, null, 2)}\n`)], usualMode)
    await printResult(result, peersTable, io, { json, out })
    if (picture === undefined) return
    const { printTheme, svgOf } = await import('../../lab/report/draw.js')
    await writeOutputFile(picture, '--picture', await svgOf(peersChart(result), printTheme))
  }
  if (options.rounds === 0) {
    if (earlier === null)
      throw new UserError('usage', '--rounds 0 has nothing to show', 'name an earlier result with --into')
    await show(earlier)
    return 0
  }
  if (earlier !== null) requireSameJob(`${into}`, earlier, loss, options)
  const line = new ProgressLine(json ? null : io.stderr)
  const { result: latest, interrupted } = await runInterruptibly(io, async (signal) => {
    const { measurePeers } = await import('../../lab/bench/peers/peers-bench.js')
    const rules = { loss, timing: defaultTiming, watcher: watcherOn(line), signal }
    return measurePeers({ ...options, script }, rules)
  }).finally(() => line.clear())
  if (latest === null) return INTERRUPTED
  await show(earlier === null ? latest : mergeResults(earlier, latest))
  if (interrupted) return INTERRUPTED
  return latest.rows.some(({ failure }) => failure !== null) ? exitCodes.engine : 0
}

function watcherOn(line: ProgressLine): PeersWatcher {
  let current = ''
  return {
    note: (text) => line.print(clean(text)),
    began: (turn, what) => {
      current = `${turnText(turn)} ${what}`
      if (line.isLive) line.draw(current)
      else line.print(current)
    },
    validated: (loss) => line.draw(`${current}, now at ${nats(loss)}`),
    measured: (row) => line.print(rowText(row)),
  }
}

function requireSameJob(
  path: string,
  earlier: PeersResult,
  loss: number,
  { corpus, stretch }: BenchPeersOptions,
): void {
  const refuse = (how: string, remedy: string) =>
    new UserError('usage', `${path} was measured ${how}`, remedy)
  if (earlier.job !== jobText(corpus, stretch))
    throw refuse(`on ${clean(earlier.job)}`, 'give the same --corpus and --stretch, or choose a new file')
  if (earlier.loss !== loss)
    throw refuse(`with a target loss of ${earlier.loss}`, `add --loss ${earlier.loss}, or choose a new file`)
  for (const name of contestantNames)
    for (const line of lineNames) {
      const settings = describeSettings(settingsOf(name, line), stretch)
      if ((earlier.settings[settingsName(name, line)] ?? settings) !== settings)
        throw refuse(`with other settings for ${name}`, 'choose a new file; --rounds 0 still shows this one')
    }
}
