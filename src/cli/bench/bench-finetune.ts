// `skein bench finetune`: compares a fine-tune with adapters with the same one in TRL.
import { basename } from 'node:path'
import type { Command } from 'commander'
import { median } from '../../base/statistics.js'
import { UserError } from '../../base/user-error.js'
import type { FinetuneResult, FinetuneRow } from '../../lab/bench/finetune/finetune-bench.js'
import { bytes, clean, loss } from '../../views/format/format.js'
import type { Column } from '../../views/terminal/table.js'
import type { CommandContext, ExitCode } from '../context.js'
import { fetchModelArgument } from '../options/model-argument.js'
import { collect, wholeNumber } from '../options/run-options.js'
import { left, right } from '../output/columns.js'
import { INTERRUPTED } from '../supervisor/interrupts.js'
import {
  checkFile,
  jsonOption,
  type OutputOptions,
  printResult,
  resultTable,
  runInterruptibly,
} from './runner.js'

interface BenchFinetuneOptions extends OutputOptions {
  readonly from: string
  readonly corpus: string
  readonly test: readonly string[]
  readonly python: string
  readonly seeds: number
  readonly tune: boolean
}

export function addBenchFinetune(
  bench: Command,
  context: CommandContext,
  exit: (code: ExitCode) => void,
): void {
  bench
    .command('finetune')
    .summary('compares a fine-tune with the same one in TRL')
    .description(
      'Runs `skein up finetune` on the CPU, and then TRL with PEFT, with the same rank. TRL gets the epochs and learning rate that skein chooses for AdamW, or with --tune its own. Measures the time and memory of each from start to end, and how many of 100 model-labelled general questions the result still answers. TRL learns only the last answer of a conversation.',
    )
    .requiredOption(
      '--corpus <file>',
      'conversations, as JSON Lines with `messages`; example: --corpus chats.jsonl',
    )
    .option(
      '--from <model>',
      'folder of a model saved by transformers, or hf://OWNER/NAME; example: --from my-model',
      'hf://HuggingFaceTB/SmolLM2-135M-Instruct',
    )
    .option(
      '--test <path>',
      'dataset to measure the loss of both results on, and for the first one the exact answers; may be repeated; example: --test test.jsonl',
      collect,
      [],
    )
    .option(
      '--tune',
      'tries more and more epochs for TRL, at several learning rates, until it is as accurate as skein on the first --test; example: --tune',
      false,
    )
    .option('--seeds <n>', 'number of runs of each trainer; example: --seeds 3', wholeNumber(1), 1)
    .option(
      '--python <command>',
      'command that runs a Python with TRL and PEFT; example: --python trl/bin/python',
      'python3',
    )
    .option('--out <file>', 'also writes the JSON document to a file; example: --out finetune.json')
    .addOption(jsonOption('finetune.json'))
    .addHelpText(
      'after',
      '\nExample:\n  skein bench finetune --corpus chats.jsonl --test test.jsonl --tune --python trl/bin/python',
    )
    .action(async (options: BenchFinetuneOptions) => exit(await benchFinetune(context, options)))
}

async function benchFinetune(
  { io, script }: CommandContext,
  options: BenchFinetuneOptions,
): Promise<ExitCode> {
  const { test: tests, json, out } = options
  if (options.tune && tests.length === 0)
    throw new UserError('usage', '--tune needs questions to compare the results on', 'name them with --test')
  await checkFile(out, '--out')
  const model = await fetchModelArgument(options.from, io)
  const note = (text: string) => json || io.stderr.write(`${text}\n`)
  const figures = (row: FinetuneRow) => measures(tests).map(({ title, text }) => `${title}: ${text(row)}`)
  const watcher = {
    began: (what: string) => note(`fine-tuning with ${what} ...`),
    measured: (row: FinetuneRow) => note(`  ${figures(row).join(', ')}`),
  }
  const { result } = await runInterruptibly(io, async (signal) => {
    const { measureFinetune } = await import('../../lab/bench/finetune/finetune-bench.js')
    return measureFinetune({ ...options, model, tests, script }, watcher, signal)
  })
  if (result === null) return INTERRUPTED
  await printResult(result, () => linesOf(result, tests), io, options)
  return 0
}

const measures = (tests: readonly string[]): Column<FinetuneRow>[] => [
  right('epochs', ({ passes }) => String(passes)),
  right('rate', ({ rate }) => String(rate)),
  right('seconds', ({ seconds }) => seconds.toFixed(0)),
  right('processor seconds', ({ processorSeconds }) => processorSeconds?.toFixed(0) ?? ''),
  right('memory', ({ peakBytes }) => (peakBytes === null ? '' : bytes(peakBytes))),
  right('exact answers', ({ accuracy }) => (accuracy === null ? '' : `${(100 * accuracy).toFixed(1)} %`)),
  right('general', ({ general }) => String(general)),
  ...tests.map((test, i) =>
    right<FinetuneRow>(`loss on ${clean(basename(test))}`, ({ losses }) => loss(losses[i])),
  ),
]

function linesOf({ machine, rows, generalBefore }: FinetuneResult, tests: readonly string[]): string[] {
  const columns: Column<FinetuneRow>[] = [
    left('trainer', ({ trainer }) => trainer),
    right('seed', ({ seed }) => String(seed)),
    ...measures(tests),
  ]
  const speedupIn = (time: (row: FinetuneRow) => number) => {
    const medianOf = (name: string) => median(rows.filter(({ trainer }) => trainer === name).map(time))
    return (medianOf('trl') / medianOf('skein')).toFixed(2)
  }
  // Other programs distort the elapsed time much more than the processor time.
  const inProcessorTime =
    rows[0].processorSeconds === null
      ? ''
      : `, or ${speedupIn(({ processorSeconds }) => processorSeconds ?? 0)} times in processor time`
  return [
    ...resultTable({ machine, rows }, columns, Number.POSITIVE_INFINITY),
    '',
    `general: right answers to 100 model-labelled questions; the base model has ${generalBefore}.`,
    `skein is ${speedupIn(({ seconds }) => seconds)} times as fast as TRL${inProcessorTime}.`,
  ]
}
