// `skein bench lab`: measures the cost of simulating a swarm.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import type { Command } from 'commander'
import type { LabRow } from '../../lab/bench/lab-row.js'
import { count, percent } from '../../views/format/format.js'
import { type Column, tableLines } from '../../views/terminal/table.js'
import type { CommandContext, ExitCode } from '../context.js'
import { trialFlags } from '../lab-run.js'
import { INTERRUPTED } from '../supervisor/interrupts.js'
import { machineLines } from './bench-table.js'

export function addBenchLab(bench: Command, context: CommandContext, exit: (code: ExitCode) => void): void {
  const { io, script } = context
  bench
    .command('lab')
    .summary('measures the cost of simulating a swarm')
    .description(
      'Measures the simulator of skein lab. First, four peers take 3,000 steps on a model with 0.12M parameters, twice in one process, as in skein lab; the simulator should take little time compared with the gradients. Then 200 peers train a toy model. Takes a minute or two.',
    )
    .option('--json', 'prints one JSON document and nothing else; example: --json > bench.json', false)
    .addHelpText('after', '\nExample:\n  skein bench lab')
    .action(async ({ json }: { readonly json: boolean }) => {
      if (!trialFlags.every((flag) => process.execArgv.includes(flag)))
        return exit(await runLikeTrial(script, ['bench', 'lab', ...(json ? ['--json'] : [])]))
      const { benchLab } = await import('../../lab/bench/lab-bench.js')
      const result = await benchLab((what) => {
        if (!json) io.stderr.write(`measuring ${what}\n`)
      })
      const lines = [
        ...machineLines(result.machine),
        '',
        ...tableLines(result.rows, columns, io.stdout.columns ?? 120),
      ]
      io.stdout.write(`${json ? JSON.stringify(result, null, 2) : lines.join('\n')}\n`)
    })
}

/** Runs this bench in a process with the same Node flags as those of `skein lab`. */
async function runLikeTrial(script: string, args: readonly string[]): Promise<ExitCode> {
  const child = spawn(process.execPath, [...trialFlags, script, ...args], { stdio: 'inherit' })
  const [code] = (await once(child, 'close')) as [number | null]
  return code ?? INTERRUPTED
}

const numeric = (title: string, spare: number, text: (row: LabRow) => string): Column<LabRow> => ({
  title,
  align: 'right',
  spare,
  text,
})

const columns: readonly Column<LabRow>[] = [
  { title: 'what', align: 'left', spare: 0, text: ({ what }) => what },
  numeric('peers', 0, ({ peers }) => String(peers)),
  numeric('parameters', 1, ({ parameters }) => count(parameters)),
  numeric('versions', 1, ({ versions }) => String(versions)),
  numeric('steps', 1, ({ steps }) => count(steps)),
  numeric('start s', 0, ({ startSeconds }) => startSeconds.toFixed(1)),
  numeric('gradients s', 0, ({ gradientSeconds }) => gradientSeconds.toFixed(1)),
  numeric('simulator s', 0, ({ simulatorSeconds }) => simulatorSeconds.toFixed(1)),
  numeric('of gradients', 0, ({ gradientSeconds, simulatorSeconds }) =>
    gradientSeconds === 0 ? '' : percent(simulatorSeconds / gradientSeconds),
  ),
  numeric('events/s', 0, ({ eventsPerSecond }) => eventsPerSecond?.toFixed(0) ?? ''),
]
