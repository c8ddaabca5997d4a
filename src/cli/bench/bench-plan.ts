// `skein bench plan`: compares the predictions of `skein plan` with real processes.
import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Command } from 'commander'
import { programVersion } from '../../base/node/program-version.js'
import { byteTokenizer } from '../../data/tokenizers/byte.js'
import { type PlanFigures, type PlanRow, planFigures, planSwarms } from '../../lab/bench/planned-swarms.js'
import { type BenchResult, packageVersion, thisMachine } from '../../lab/bench/result.js'
import { LabFolder } from '../../lab/experiments/folder.js'
import { InputDigests } from '../../lab/experiments/input-digests.js'
import { type Run, runOf } from '../../lab/experiments/run.js'
import { parseSwarmFile } from '../../protocol/swarmfile/parse.js'
import { bytes, percent } from '../../views/format/format.js'
import type { Column } from '../../views/terminal/table.js'
import type { CommandContext, ExitCode } from '../context.js'
import { realRuns } from '../lab-run.js'
import { left, right } from '../output/columns.js'
import { LabProgress } from '../output/lab-progress.js'
import { INTERRUPTED } from '../supervisor/interrupts.js'
import { jsonOption, printResult, resultTable, runInterruptibly } from './runner.js'

export function addBenchPlan(bench: Command, context: CommandContext, exit: (code: ExitCode) => void): void {
  bench
    .command('plan')
    .summary('measures how well skein plan predicts a run')
    .description(
      'Runs small swarms of slow devices as real processes on this machine, and compares time, bytes, steps and staleness with the predictions of skein plan. Takes about 5 minutes.',
    )
    .addOption(jsonOption('plan.json'))
    .addHelpText('after', '\nExample:\n  skein bench plan')
    .action(async ({ json }: { readonly json: boolean }) => exit(await benchPlan(context, json)))
}

async function benchPlan(context: CommandContext, json: boolean): Promise<ExitCode> {
  const { io } = context
  const progress = new LabProgress(json ? null : io.stderr, programVersion())
  const { result } = await runInterruptibly(io, async (signal): Promise<BenchResult<PlanRow>> => {
    await using temporary = await mkdtempDisposable(join(tmpdir(), 'skein-bench-plan-'))
    const rows = await measureSwarms(context, await LabFolder.open(temporary.path, {}), progress, signal)
    const machine = thisMachine({ onnxruntime: packageVersion('onnxruntime-node'), torch: null })
    return { bench: 'plan', machine, rows }
  }).finally(() => progress.close())
  if (result === null) return INTERRUPTED
  await printResult(result, (_, width) => resultTable(result, columns, width), io, { json })
  return 0
}

/** Runs one swarm at a time, because each has several processes. */
async function measureSwarms(
  context: CommandContext,
  folder: LabFolder,
  progress: LabProgress,
  stop: AbortSignal,
): Promise<readonly PlanRow[]> {
  const { forecast } = await import('../../lab/experiments/forecast.js')
  const engineOptions = { engine: 'onnx-cpu', device: null, verbose: false }
  const carry = realRuns(context, engineOptions, progress.moved)
  const runs = Object.entries(planSwarms).map(([name, swarm]) => namedRun(name, swarm))
  const rows: PlanRow[] = []
  for (const [at, run] of runs.entries()) {
    progress.planned(at, { results: [], wanted: runs.slice(at), waiting: [], later: 0 })
    progress.began(run)
    const file = await folder.prepare(run)
    await carry(run, { file, folder: folder.runFolder(run), hasEquivalents: false }, stop)
    const measures = await folder.measures(run)
    if (measures === null) throw new Error(`the run ${run.words} did not record its end`)
    progress.ended(run, measures)
    const predicted = await forecast(run.swarm, byteTokenizer)
    // The measured time ends with the last version.
    const plan = planFigures({ ...predicted, seconds: predicted.seconds - predicted.endingSeconds })
    rows.push({ swarm: run.words, peers: run.swarm.peers.length, plan, real: planFigures(measures) })
  }
  return rows
}

function namedRun(name: string, swarm: object): Run {
  const written = { name: 'bench', ...swarm }
  // JSON is YAML.
  const parsed = parseSwarmFile(JSON.stringify(written), 'the bench', [])
  return runOf(
    { swarm: parsed, written },
    { words: name, startsFrom: null, by: 'processes', contents: new InputDigests() },
  )
}

/** A column with the prediction, the actual value, and the error of the prediction. */
function comparison(
  title: string,
  spare: number,
  figure: keyof PlanFigures,
  text: (value: number) => string,
): Column<PlanRow> {
  const compared = ({ plan, real }: PlanRow) => {
    const [predicted, actual] = [plan[figure], real[figure]]
    const error =
      actual === 0 ? '' : ` ${predicted < actual ? '-' : '+'}${percent(Math.abs(predicted / actual - 1))}`
    return `${text(predicted)} / ${text(actual)}${error}`
  }
  return right(title, compared, spare)
}

const columns: readonly Column<PlanRow>[] = [
  left('plan / real', ({ swarm }) => swarm),
  comparison('seconds', 0, 'seconds', (value) => value.toFixed(1)),
  comparison('up', 1, 'bytesUp', bytes),
  comparison('down', 1, 'bytesDown', bytes),
  comparison('between clusters', 0, 'interClusterBytes', bytes),
  comparison('steps', 3, 'meanSteps', (value) => value.toFixed(1)),
  comparison('staleness', 2, 'meanStaleness', (value) => value.toFixed(2)),
]
