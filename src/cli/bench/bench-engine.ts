// `skein bench engine`: measures training steps for each engine, size and number of threads,
// optionally compared with PyTorch.
import { type Command, Option } from 'commander'
import { computeThreads } from '../../base/node/compute-threads.js'
import { availableCores } from '../../base/node/cores.js'
import { exitCodes, UserError } from '../../base/user-error.js'
import type { Watcher } from '../../lab/bench/engine/engine-bench.js'
import { parseSize, type Size, sizeNames } from '../../lab/bench/engine/sizes.js'
import { writeOutputFile } from '../../peer/store/output.js'
import { checkDevice, type EngineName, engineNames, parseEngineName } from '../../training/engine/names.js'
import { pythonOf } from '../../training/engine/torch/installation.js'
import { clean, several } from '../../views/format/format.js'
import type { CommandContext, ExitCode } from '../context.js'
import { wholeNumber } from '../options/run-options.js'
import { ProgressLine } from '../output/progress-line.js'
import { INTERRUPTED } from '../supervisor/interrupts.js'
import { engineTable } from './engine-table.js'
import {
  checkFile,
  jsonOption,
  listOf,
  type OutputOptions,
  parseCommand,
  printResult,
  runInterruptibly,
} from './runner.js'

interface BenchEngineOptions extends OutputOptions {
  readonly size: readonly Size[]
  readonly threads?: readonly number[]
  readonly engine: readonly EngineName[]
  readonly steps?: number
  readonly against?: 'torch'
  readonly python?: string
  readonly dump?: string
  readonly device?: number
}

/** One thread, two, and as many as a peer would use. */
const defaultThreads = (): number[] =>
  [...new Set([1, 2, computeThreads()])].filter((threads) => threads <= availableCores())

export function addBenchEngine(
  bench: Command,
  context: CommandContext,
  exit: (code: ExitCode) => void,
): void {
  bench
    .command('engine')
    .summary('measures how fast engines run training steps')
    .description(
      "Measures training steps (forward, backward, clipping, AdamW) for each engine, model size and number of threads, in separate processes: time, tokens per second, GFLOP/s, also as a share of what matrix multiplications alone reach, and peak memory. Like a peer, onnx-cpu multiplies in int8 where that pays. With --against torch, PyTorch takes the same steps in alternation, compiled, and in bfloat16 if the hardware has it, and the last column is the engine's speed relative to PyTorch's.",
    )
    .addOption(
      new Option(
        '--size <names>',
        `model sizes, from ${sizeNames.join(', ')}; b and c have vocabularies of 4096 and 32000, the others 256 (bytes); a step has 8 sequences, or 4 for c; all are GPTs except the Llamas, which are sized like a, b and c; example: --size a,paper-20m`,
      )
        .argParser(listOf(parseSize))
        .default(['a', 'b', 'c'].map(parseSize), 'a,b,c'),
    )
    .addOption(
      new Option(
        '--threads <counts>',
        'numbers of compute threads; example: --threads 1,2 (default: 1, 2 and as many as a peer uses)',
      ).argParser(listOf(wholeNumber(1))),
    )
    .addOption(
      new Option(
        '--engine <names>',
        `engines, from ${engineNames.join(', ')}; auto is the fastest one at the first size; example: --engine onnx-cpu,wasm`,
      )
        .argParser(listOf(parseEngineName))
        .default(['onnx-cpu'], 'onnx-cpu'),
    )
    .option(
      '--steps <n>',
      'timed steps per row, not counting warm-up; example: --steps 50 (default: as many as take 10 s, between 10 and 200)',
      wholeNumber(1),
    )
    .addOption(
      new Option(
        '--against <what>',
        'also measures PyTorch, alternating with the engine; example: --against torch',
      ).choices(['torch']),
    )
    .option(
      '--python <command>',
      'command that runs a Python with PyTorch, for --against; example: --python ~/torch/bin/python (default: that of the engine torch)',
      parseCommand,
    )
    .option(
      '--dump <file>',
      'also saves the training step of the first size as a single ONNX graph, to open in a viewer: forward, backward, clipping and AdamW, in the operators of onnx-cpu; example: --dump step.onnx',
    )
    .option('--device <n>', 'index of the GPU, if there are several; example: --device 1', wholeNumber(0))
    .option('--out <file>', 'also writes the JSON document to a file; example: --out bench.json')
    .addOption(jsonOption('bench.json'))
    .addHelpText('after', '\nExample:\n  skein bench engine --size a,b --threads 1,2 --against torch')
    .action(async (options: BenchEngineOptions) => exit(await benchEngine(context, options)))
}

async function benchEngine({ io }: CommandContext, options: BenchEngineOptions): Promise<ExitCode> {
  const { dump, out, json, against, python, engine, device } = options
  for (const name of engine) checkDevice(name, device ?? null)
  if (python !== undefined && against === undefined) {
    throw new UserError('usage', '--python has no effect without a comparison', 'add --against torch')
  }
  await checkFile(dump, '--dump')
  await checkFile(out, '--out')
  if (dump !== undefined) {
    const { stepFile } = await import('../../lab/bench/engine/dump.js')
    await writeOutputFile(dump, '--dump', await stepFile(options.size[0]))
    if (!json) io.stderr.write(`wrote the training step of size ${options.size[0].name} to ${dump}\n`)
  }
  const bench = {
    engines: engine,
    sizes: options.size,
    threads: options.threads ?? defaultThreads(),
    device: device ?? null,
    steps: options.steps ?? null,
    python: against === undefined ? null : (python ?? pythonOf(process.env)),
  }
  const line = new ProgressLine(json ? null : io.stderr)
  line.draw('looking for engines')
  const { result, interrupted } = await runInterruptibly(io, async (signal) => {
    const { benchEngines } = await import('../../lab/bench/engine/engine-bench.js')
    return benchEngines(bench, watcherOn(line), signal)
  }).finally(() => line.clear())
  if (result === null || (interrupted && result.rows.length === 0)) return INTERRUPTED
  await printResult(result, engineTable, io, options)
  if (interrupted) return INTERRUPTED
  return result.rows.some(({ failure }) => failure !== null) ? exitCodes.engine : 0
}

/** Shows the progress of a bench: a status line on a terminal, otherwise one line for each row. */
function watcherOn(line: ProgressLine): Watcher {
  let current = ''
  return {
    found: (engine, reason) => line.print(`${engine}: ${clean(reason)}`),
    began: ({ engine, size, threads }, row, rows) => {
      current = `${row} of ${rows}: ${engine}, size ${size.name}, ${several(threads, 'thread')}`
      if (line.isLive) line.draw(`${current}  warming up`)
      else line.print(current)
    },
    progressed: (share, leftMs) => line.bar(current, share, leftMs),
  }
}
