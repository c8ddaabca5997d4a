// `skein bench finetune`: compares a fine-tune with adapters with the same one in TRL.
import { basename } from 'node:path'
import type { Command } from 'commander'
import type { FinetuneRow } from '../../lab/bench/finetune/finetune-bench.js'
import type { BenchResult } from '../../lab/bench/result.js'
import { bytes, clean, loss } from '../../views/format/format.js'
import type { Column } from '../../views/terminal/table.js'
import type { CommandContext, ExitCode } from '../context.js'
import { fetchModelArgument } from '../options/model-argument.js'
import { collect } from '../options/run-options.js'
import { INTERRUPTED } from '../supervisor/interrupts.js'
import { jsonOption, left, printResult, resultTable, right, runInterruptibly } from './runner.js'

interface BenchFinetuneOptions {
  readonly from: string
  readonly corpus: string
  readonly test: readonly string[]
  readonly python: string
  readonly json: boolean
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
      'Runs `skein up finetune` on the CPU, and then TRL with PEFT, with the same rank, and the epochs and learning rate that skein chooses for AdamW. Measures time and memory of each from start to end. TRL learns only the last answer of a conversation.',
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
      'dataset to measure the loss of both results on; may be repeated; example: --test test.jsonl',
      collect,
      [],
    )
    .option(
      '--python <command>',
      'command that runs a Python with TRL and PEFT; example: --python trl/bin/python',
      'python3',
    )
    .addOption(jsonOption('finetune.json'))
    .addHelpText('after', '\nExample:\n  skein bench finetune --corpus chats.jsonl --python trl/bin/python')
    .action(async (options: BenchFinetuneOptions) => exit(await benchFinetune(context, options)))
}

async function benchFinetune(
  { io, script }: CommandContext,
  options: BenchFinetuneOptions,
): Promise<ExitCode> {
  const { corpus, test: tests, python, json } = options
  const model = await fetchModelArgument(options.from, io)
  const began = (what: string) => json || io.stderr.write(`fine-tuning with ${what} ...\n`)
  const { result } = await runInterruptibly(io, async (signal) => {
    const { measureFinetune } = await import('../../lab/bench/finetune/finetune-bench.js')
    return measureFinetune({ model, corpus, tests, python, script }, began, signal)
  })
  if (result === null) return INTERRUPTED
  await printResult(result, () => linesOf(result, tests), io, options)
  return 0
}

function linesOf({ machine, rows }: BenchResult<FinetuneRow>, tests: readonly string[]): string[] {
  const columns: Column<FinetuneRow>[] = [
    left('trainer', ({ trainer }) => trainer),
    right('epochs', ({ passes }) => String(passes)),
    right('rate', ({ rate }) => String(rate)),
    right('seconds', ({ seconds }) => seconds.toFixed(0)),
    right('memory', ({ peakBytes }) => (peakBytes === null ? '' : bytes(peakBytes))),
    ...tests.map((test, i) =>
      right<FinetuneRow>(`loss on ${clean(basename(test))}`, ({ losses }) => loss(losses[i])),
    ),
  ]
  const ratio = (rows[1].seconds / rows[0].seconds).toFixed(2)
  return [
    ...resultTable({ machine, rows }, columns, Number.POSITIVE_INFINITY),
    '',
    `skein is ${ratio} times as fast as TRL.`,
  ]
}
