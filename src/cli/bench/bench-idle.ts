// `skein bench idle`: measures the traffic of an idle swarm, and whether it keeps its leader.
import type { Command } from 'commander'
import { type IdleRow, type IdleSummary, idleRows, idleSummary } from '../../lab/bench/idle-row.js'
import { type BenchResult, thisMachine } from '../../lab/bench/result.js'
import { duration } from '../../views/format/format.js'
import type { Column } from '../../views/terminal/table.js'
import type { CommandContext, ExitCode } from '../context.js'
import { wholeNumber } from '../options/run-options.js'
import { INTERRUPTED, onInterrupt } from '../supervisor/interrupts.js'
import { BenchSwarm, benchPeers, fiveVoters } from './bench-swarm.js'
import { jsonOption, left, printResult, resultTable, right } from './runner.js'

interface BenchIdleOptions {
  readonly minutes: number
  readonly json: boolean
}

interface IdleResult extends BenchResult<IdleRow> {
  readonly summary: IdleSummary
}

/** Every peer sleeps through a round that takes hours. It trains almost nothing and sends no contribution. */
export const idleSwarm = fiveVoters({ localSteps: 10_000 }, 1_000)

export function addBenchIdle(bench: Command, context: CommandContext, exit: (code: ExitCode) => void): void {
  bench
    .command('idle')
    .summary('measures the traffic of an idle swarm')
    .description(
      'Starts five real processes that all vote and have nothing to do. Measures how many bytes each of them sends per second, and how often the leader changes.',
    )
    .option(
      '--minutes <n>',
      'minutes to measure once all five vote; example: --minutes 1',
      wholeNumber(1),
      10,
    )
    .addOption(jsonOption('idle.json'))
    .addHelpText('after', '\nExample:\n  skein bench idle --minutes 1')
    .action(async (options: BenchIdleOptions) => exit(await idle(context, options)))
}

async function idle({ io, script }: CommandContext, { minutes, json }: BenchIdleOptions): Promise<ExitCode> {
  const say = (text: string) => {
    if (!json) io.stderr.write(`${text}\n`)
  }
  let completeMs: number | null = null
  let timer: NodeJS.Timeout | undefined
  let interrupted = false
  let finish: () => void = () => {}
  const enough = new Promise<void>((resolve) => {
    finish = resolve
  })
  const stop = () => {
    interrupted = true
    finish()
  }
  const bench = new BenchSwarm({
    script,
    file: idleSwarm,
    record: (record) => {
      if (completeMs !== null || record.type !== 'voters') return
      if (record.next !== null || record.voters.length < benchPeers.length) return
      completeMs = Date.now()
      say(`all ${benchPeers.length} peers vote; measuring for ${duration(60_000 * minutes)}`)
      timer = setTimeout(finish, 60_000 * minutes)
    },
    note: say,
  })
  const stopListening = onInterrupt((times) => (times === 1 ? stop() : bench.supervisor.interrupt(times)))
  io.whenClosed(stop)
  say(`starting ${benchPeers.length} peers`)
  try {
    const records = await bench.run(enough)
    const rows = idleRows(records, completeMs ?? Number.POSITIVE_INFINITY)
    const machine = thisMachine({ onnxruntime: null, torch: null })
    const result: IdleResult = { bench: 'idle', machine, rows, summary: idleSummary(records, rows) }
    await printResult(result, idleTable, io, { json })
    return interrupted ? INTERRUPTED : 0
  } finally {
    stopListening()
    clearTimeout(timer)
    await bench.remove()
  }
}

const columns: readonly Column<IdleRow>[] = [
  left('peer', ({ peer }) => peer),
  right('control B/s', (row) => row.controlBytesPerSecond.toFixed(0)),
  right('gossip B/s', (row) => row.gossipBytesPerSecond.toFixed(0)),
  right('idle B/s', (row) => row.sentBytesPerSecond.toFixed(0)),
  right('idle time', (row) => duration(row.idleSeconds * 1000)),
]

function idleTable({ machine, rows, summary }: IdleResult, width: number): string[] {
  const { leaderChanges, controlBytesPerSecond, sentBytesPerSecond } = summary
  return [
    ...resultTable({ machine, rows }, columns, width),
    '',
    `mean per peer: ${controlBytesPerSecond.toFixed(0)} B/s of control messages, ${sentBytesPerSecond.toFixed(0)} B/s in total while idle`,
    `leader changes: ${leaderChanges}`,
  ]
}
