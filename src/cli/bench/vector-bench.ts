// The benchmarks that work on a vector of parameters.
import type { Command } from 'commander'
import type { CodecRow } from '../../lab/bench/codec-row.js'
import type { OuterRow } from '../../lab/bench/outer-row.js'
import type { BenchResult } from '../../lab/bench/result.js'
import { count } from '../../views/format/format.js'
import type { Column } from '../../views/terminal/table.js'
import type { CommandContext } from '../context.js'
import { wholeNumber } from '../options/run-options.js'
import { jsonOption, left, printResult, resultTable, right } from './runner.js'

/** Size of the preset paper-60m with a byte vocabulary. */
const defaultParameters = 31_000_000

/** Completes a command that has its name and description. */
function completeVectorBench<Row>(
  command: Command,
  { io }: CommandContext,
  columns: readonly Column<Row>[],
  measure: (parameters: number, began: (what: string) => void) => Promise<BenchResult<Row>>,
): void {
  command
    .option(
      '--parameters <n>',
      'number of model parameters; example: --parameters 370000',
      wholeNumber(1),
      defaultParameters,
    )
    .addOption(jsonOption('bench.json'))
    .addHelpText('after', `\nExample:\n  skein bench ${command.name()} --parameters 370000`)
    .action(async ({ parameters, json }: { readonly parameters: number; readonly json: boolean }) => {
      const result = await measure(parameters, (what) => {
        if (!json) io.stderr.write(`measuring ${what}\n`)
      })
      const heading = `${count(parameters)} parameters; medians`
      await printResult(result, (_, width) => resultTable(result, columns, width, heading), io, { json })
    })
}

/** `skein bench codec`: measures the codecs for pseudo-gradients. */
export function addBenchCodec(bench: Command, context: CommandContext): void {
  const command = bench
    .command('codec')
    .summary('measures the codecs for pseudo-gradients')
    .description(
      'Measures every codec that run.compression supports, in one thread: how fast it encodes and decodes a pseudo-gradient, the encoded size, and the error of the decoded values.',
    )
  completeVectorBench(command, context, codecColumns, async (parameters, began) => {
    const { benchCodec } = await import('../../lab/bench/codec-bench.js')
    return benchCodec(parameters, began)
  })
}

const figure = (value: number | null): string => (value === null ? '' : value.toPrecision(3))

const codecColumns: readonly Column<CodecRow>[] = [
  left('name', ({ name }) => name),
  right('value', ({ value }) => figure(value)),
  left('unit', ({ unit }) => unit),
  right('ideal', ({ ideal }) => figure(ideal), 1),
  right('ratio', ({ ratio }) => figure(ratio), 1),
]

/** `skein bench outer`: measures the outer step of a replica, in parts and as a whole. */
export function addBenchOuter(bench: Command, context: CommandContext): void {
  const command = bench
    .command('outer')
    .summary('measures the outer step of a replica')
    .description(
      'Measures how a replica processes a contribution (float32, delayed Nesterov): decoding, the outer step between milestones and at a milestone, digests, everything together, and how long the network thread is delayed meanwhile.',
    )
  completeVectorBench(command, context, outerColumns, async (parameters, began) => {
    const { benchOuter } = await import('../../lab/bench/outer-bench.js')
    return benchOuter(parameters, began)
  })
}

const milliseconds = (ms: number): string => ms.toFixed(ms < 10 ? 2 : 1)

const outerColumns: readonly Column<OuterRow>[] = [
  left('what', ({ what }) => what),
  left('how', ({ how }) => how),
  right('ms', ({ ms }) => milliseconds(ms)),
  right('least', ({ leastMs }) => milliseconds(leastMs), 1),
  right('most', ({ mostMs }) => milliseconds(mostMs), 1),
  right('runs', ({ runs }) => String(runs), 2),
]
