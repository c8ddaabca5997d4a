// `skein bench failover`: measures how long a swarm of real processes has no leader, and what that costs.

import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Command } from 'commander'
import { UserError } from '../../base/user-error.js'
import { LeaderKills } from '../../lab/bench/failover-kills.js'
import {
  type FailoverRow,
  type FailoverSummary,
  failoverRows,
  failoverSummary,
} from '../../lab/bench/failover-row.js'
import { type BenchResult, thisMachine } from '../../lab/bench/result.js'
import { readRecords } from '../../peer/history/event-file.js'
import { runPaths } from '../../peer/store/run-paths.js'
import { clean, percent } from '../../views/format/format.js'
import type { Column } from '../../views/terminal/table.js'
import type { CommandContext, ExitCode } from '../context.js'
import { wholeNumber } from '../options/run-options.js'
import { left, right } from '../output/columns.js'
import { INTERRUPTED, onInterrupt } from '../supervisor/interrupts.js'
import { benchPeers, benchSupervisor, runUntil } from './bench-swarm.js'
import { checkFile, jsonOption, type OutputOptions, printResult, resultTable } from './runner.js'

interface BenchFailoverOptions extends OutputOptions {
  readonly kills: number
}

interface FailoverResult extends BenchResult<FailoverRow> {
  readonly summary: FailoverSummary
}

/** A swarm that takes longer to start, or to recover from a kill, counts as failed. */
const recoveryTimeoutMs = 120_000

export function addBenchFailover(
  bench: Command,
  context: CommandContext,
  exit: (code: ExitCode) => void,
): void {
  bench
    .command('failover')
    .summary('kills leaders and measures how long the swarm takes to recover')
    .description(
      'Starts five real processes that train a small model in rounds of one to two seconds, and repeatedly kills the leader with SIGKILL. Each killed peer is restarted and trains again before the next kill. Measures the time from each kill to the next leader and to the next version, what was lost, and how much training the other peers missed.',
    )
    .option('--kills <n>', 'number of times to kill the leader; example: --kills 5', wholeNumber(1), 20)
    .option('--out <file>', 'also writes the JSON document to a file; example: --out failover.json')
    .addOption(jsonOption('failover.json'))
    .addHelpText('after', '\nExample:\n  skein bench failover --kills 5')
    .action(async (options: BenchFailoverOptions) => exit(await failover(context, options)))
}

async function failover(context: CommandContext, options: BenchFailoverOptions): Promise<ExitCode> {
  await checkFile(options.out, '--out')
  const { result, interrupted } = await measure(context, options)
  await printResult(result, failoverTable, context.io, options)
  if (interrupted) return INTERRUPTED
  return result.summary.brokenPromises.length === 0 && result.summary.unequal === 0 ? 0 : PROMISE_BROKEN
}

const PROMISE_BROKEN = 1

/** Ctrl-C ends the measurement early. The result then has the kills from which the swarm has recovered. */
async function measure({ io, script }: CommandContext, { kills: count, json }: BenchFailoverOptions) {
  const say = (text: string) => {
    if (!json) io.stderr.write(`${clean(text)}\n`)
  }
  await using temporary = await mkdtempDisposable(join(tmpdir(), 'skein-bench-'))
  const folder = join(temporary.path, 'run')
  const timers = new Set<NodeJS.Timeout>()
  const kills: LeaderKills = new LeaderKills({
    kills: count,
    voters: benchPeers.length,
    kill: (peer) => supervisor.kill(peer),
    restart: (peer) => supervisor.restart(peer),
    progressed: (done) => {
      say(done === count ? 'stopping' : `kill ${done + 1} of ${count}`)
      recoveryTimer.refresh()
    },
    later: (ms, run) => void timers.add(setTimeout(run, ms)),
    now: Date.now,
  })
  const supervisor = benchSupervisor(script, folder, { record: (record) => kills.heard(record), note: say })
  let interrupted = false
  const givenUp = Promise.withResolvers<void>()
  const stop = () => {
    interrupted = true
    givenUp.resolve()
  }
  const recoveryTimer = setTimeout(() => givenUp.reject(tooSlow(kills.done.length)), recoveryTimeoutMs)
  const stopListening = onInterrupt((times) => (times === 1 ? stop() : supervisor.interrupt(times)))
  io.whenClosed(stop)
  say(`starting ${benchPeers.length} peers`)
  try {
    await runUntil(supervisor, Promise.race([kills.finished, givenUp.promise]))
    const records = await readRecords(runPaths(folder).events)
    const rows = failoverRows(records, kills.done)
    const summary = failoverSummary(records, kills.done, rows)
    const machine = thisMachine({ onnxruntime: null, torch: null })
    const result: FailoverResult = { bench: 'failover', machine, rows, summary }
    return { result, interrupted }
  } finally {
    stopListening()
    for (const timer of [...timers, recoveryTimer]) clearTimeout(timer)
  }
}

const tooSlow = (kills: number): UserError =>
  new UserError(
    'training',
    `the swarm ${kills === 0 ? 'was not ready for the first kill' : `did not recover from kill ${kills}`} within ${recoveryTimeoutMs / 1000} s`,
    'try again on a less busy machine; report it if that does not help',
  )

const seconds = (ms: number): string => `${(ms / 1000).toFixed(2)} s`

const columns: readonly Column<FailoverRow>[] = [
  left('killed', ({ killed }) => killed),
  right('next leader', ({ electedMs }) => seconds(electedMs)),
  right('next version', ({ nextVersionMs }) => seconds(nextVersionMs)),
  right('extra delay', ({ beyondMs }) => seconds(beyondMs)),
  right('lost', ({ contributionsLost }) => String(contributionsLost)),
  right('mismatches', ({ unequalDigests }) => String(unequalDigests)),
  right('training lost', ({ trainingLost }) => percent(trainingLost)),
]

function failoverTable({ machine, rows, summary }: FailoverResult, width: number): string[] {
  const { kills, electedMedianMs, electedWorstMs, medianMs, worstMs, medianBeyondMs, worstBeyondMs } = summary
  const { usualGapMs, usualRoundMs, lost, unequal, trainingLost, brokenPromises } = summary
  return [
    ...resultTable({ machine, rows }, columns, width),
    '',
    `${summary.peers} peers, ${summary.voters} of them voters; the leader was killed ${kills} times; median and worst case:`,
    `next leader    ${seconds(electedMedianMs)}, ${seconds(electedWorstMs)}`,
    `next version   ${seconds(medianMs)}, ${seconds(worstMs)}; extra delay ${seconds(medianBeyondMs)}, ${seconds(worstBeyondMs)} (versions are usually ${seconds(usualGapMs)} apart)`,
    `rounds         ${seconds(usualRoundMs)}; the other peers trained ${percent(trainingLost)} less than usual until the next version`,
    `lost           ${lost} contributions; ${unequal} versions with digests that do not match`,
    ...summary.losses.map((what) => `               ${clean(what)}`),
    ...brokenPromises.map((what) => `BROKEN         ${clean(what)}`),
  ]
}
