// `skein bench int8`: compares the steps of a fine-tune in int8 with those in float32.
import type { Command } from 'commander'
import { mean } from '../../base/statistics.js'
import type { Int8Result, Int8Row } from '../../lab/bench/finetune/int8-bench.js'
import { openSwarmFile, swarmIn } from '../../peer/options/swarm-source.js'
import { loss } from '../../views/format/format.js'
import type { Column } from '../../views/terminal/table.js'
import type { CommandContext } from '../context.js'
import { assignmentsFrom } from '../options/from-option.js'
import { collect, wholeNumber } from '../options/run-options.js'
import { right } from '../output/columns.js'
import { jsonOption, printResult, resultTable } from './runner.js'

interface BenchInt8Options {
  readonly from: string
  readonly corpus: string
  readonly set: string[]
  readonly steps: number
  readonly profile: boolean
  readonly json: boolean
}

export function addBenchInt8(bench: Command, context: CommandContext): void {
  bench
    .command('int8')
    .summary('compares fine-tuning steps in int8 and in float32')
    .description(
      'Takes steps of `skein up finetune` on one CPU thread, each from the initial adapters, with int8 and float32 products in turns. Measures their processor time, and the cosine between their gradients.',
    )
    .requiredOption('--corpus <path>', 'dataset to take the batches from; example: --corpus chats.jsonl')
    .option(
      '--from <model>',
      'folder of a run or of a model, or hf://OWNER/NAME; example: --from my-model',
      'hf://HuggingFaceTB/SmolLM2-135M-Instruct',
    )
    .option(
      '--set <key=value>',
      'changes a setting of the run; may be repeated; example: --set run.inner.replay=0',
      collect,
      [],
    )
    .option('--steps <n>', 'steps to compare; example: --steps 10', wholeNumber(1), 4)
    .option('--profile', 'also shows where the time of a step in int8 goes; example: --profile', false)
    .addOption(jsonOption('int8.json'))
    .addHelpText('after', '\nExample:\n  skein bench int8 --corpus chats.jsonl')
    .action((options: BenchInt8Options) => benchInt8(context, options))
}

async function benchInt8({ io }: CommandContext, options: BenchInt8Options): Promise<void> {
  const { corpus, steps, set, profile, json } = options
  const document = openSwarmFile('finetune')
  const file = swarmIn(document, [...set, ...(await assignmentsFrom(options, document, io))])
  const { measureInt8 } = await import('../../lab/bench/finetune/int8-bench.js')
  const result = await measureInt8(
    { file, corpus, steps, profile },
    (what) => json || io.stderr.write(`${what}\n`),
  )
  await printResult(result, linesOf, io, options)
}

function linesOf({ machine, rows, profile }: Int8Result): string[] {
  const columns: Column<Int8Row>[] = [
    right('step', ({ step }) => String(step)),
    right('float32', ({ float32 }) => `${float32.seconds.toFixed(2)} s`),
    right('int8', ({ int8 }) => `${int8.seconds.toFixed(2)} s`),
    right('float32 loss', ({ float32 }) => loss(float32.loss)),
    right('int8 loss', ({ int8 }) => loss(int8.loss)),
    right('cosine', ({ cosine }) => cosine.toFixed(4)),
  ]
  const speedup =
    mean(rows.map(({ float32 }) => float32.seconds)) / mean(rows.map(({ int8 }) => int8.seconds))
  const cosine = mean(rows.map((row) => row.cosine))
  return [
    ...resultTable({ machine, rows }, columns, Number.POSITIVE_INFINITY),
    '',
    `A step in int8 is ${speedup.toFixed(2)} times as fast. The mean cosine of the gradients is ${cosine.toFixed(3)}.`,
    ...(profile ? ['', 'Time of the gradient of one row in int8:'] : []),
    ...(profile ?? []).map(({ part, share }) => `${(100 * share).toFixed(0).padStart(4)} %  ${part}`),
  ]
}
