// `skein bench lab`: measures the cost of simulating a swarm.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import type { Command } from 'commander'
import type { LabRow } from '../../lab/bench/lab-row.js'
import { count, percent } from '../../views/format/format.js'
import type { Column } from '../../views/terminal/table.js'
import type { CommandContext, ExitCode } from '../context.js'
import { trialFlags } from '../lab-run.js'
import { INTERRUPTED } from '../supervisor/interrupts.js'
import { jsonOption, left, printResult, resultTable, right } from './runner.js'

export function addBenchLab(bench: Command, context: CommandContext, exit: (code: ExitCode) => void): void {
  const { io, script } = context
  bench
    .command('lab')
    .summary('measures the cost of simulating a swarm')
    .description(
      'Measures the simulator of skein lab. First, four peers take 3,000 steps on a model with 0.12M parameters, twice in one process, as in skein lab; the simulator should take little time compared with the gradients. Then 200 peers train a toy model. Takes a minute or two.',
    )
    .addOption(jsonOption('bench.json'))
    .addHelpText('after', '\nExample:\n  skein bench lab')
    .action(async ({ json }: { readonly json: boolean }) => {
      if (!trialFlags.every((flag) => process.execArgv.includes(flag)))
        return exit(await runLikeTrial(script, ['bench', 'lab', ...(json ? ['--json'] : [])]))
      const { benchLab } = await import('../../lab/bench/lab-bench.js')
      const result = await benchLab((what) => {
        if (!json) io.stderr.write(`measuring ${what}\n`)
      })
      await printResult(result, (_, width) => resultTable(result, columns, width), io, { json })
    })
}

/** Runs this bench in a process with the same Node flags as those of `skein lab`. */
async function runLikeTrial(script: string, args: readonly string[]): Promise<ExitCode> {
  const child = spawn(process.execPath, [...trialFlags, script, ...args], { stdio: 'inherit' })
  const [code] = (await once(child, 'close')) as [number | null]
  return code ?? INTERRUPTED
}

const columns: readonly Column<LabRow>[] = [
  left('what', ({ what }) => what),
  right('peers', ({ peers }) => String(peers)),
  right('parameters', ({ parameters }) => count(parameters), 1),
  right('versions', ({ versions }) => String(versions), 1),
  right('steps', ({ steps }) => count(steps), 1),
  right('start s', ({ startSeconds }) => startSeconds.toFixed(1)),
  right('gradients s', ({ gradientSeconds }) => gradientSeconds.toFixed(1)),
  right('simulator s', ({ simulatorSeconds }) => simulatorSeconds.toFixed(1)),
  right('of gradients', ({ gradientSeconds, simulatorSeconds }) =>
    gradientSeconds === 0 ? '' : percent(simulatorSeconds / gradientSeconds),
  ),
  right('events/s', ({ eventsPerSecond }) => eventsPerSecond?.toFixed(0) ?? ''),
]
