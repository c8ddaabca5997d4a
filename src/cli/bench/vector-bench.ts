// The benchmarks that work on a vector of parameters.
import type { Command } from 'commander'
import type { CodecRow } from '../../lab/bench/codec-row.js'
import type { OuterRow } from '../../lab/bench/outer-row.js'
import type { BenchResult } from '../../lab/bench/result.js'
import { count } from '../../views/format/format.js'
import { type Column, tableLines } from '../../views/terminal/table.js'
import type { CommandContext } from '../context.js'
import { wholeNumber } from '../run-options.js'
import { machineLines } from './bench-table.js'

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
    .option('--json', 'prints one JSON document and nothing else; example: --json > bench.json', false)
    .addHelpText('after', `\nExample:\n  skein bench ${command.name()} --parameters 370000`)
    .action(async ({ parameters, json }: { readonly parameters: number; readonly json: boolean }) => {
      const result = await measure(parameters, (what) => {
        if (!json) io.stderr.write(`measuring ${what}\n`)
      })
      const table = () => [
        ...machineLines(result.machine),
        `${count(parameters)} parameters; medians`,
        '',
        ...tableLines(result.rows, columns, io.stdout.columns ?? 120),
      ]
      io.stdout.write(`${json ? JSON.stringify(result, null, 2) : table().join('\n')}\n`)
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
  { title: 'name', align: 'left', spare: 0, text: ({ name }) => name },
  { title: 'value', align: 'right', spare: 0, text: ({ value }) => figure(value) },
  { title: 'unit', align: 'left', spare: 0, text: ({ unit }) => unit },
  { title: 'ideal', align: 'right', spare: 1, text: ({ ideal }) => figure(ideal) },
  { title: 'ratio', align: 'right', spare: 1, text: ({ ratio }) => figure(ratio) },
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
const time = (title: string, spare: number, value: (row: OuterRow) => number): Column<OuterRow> => ({
  title,
  align: 'right',
  spare,
  text: (row) => milliseconds(value(row)),
})

const outerColumns: readonly Column<OuterRow>[] = [
  { title: 'what', align: 'left', spare: 0, text: ({ what }) => what },
  { title: 'how', align: 'left', spare: 0, text: ({ how }) => how },
  time('ms', 0, ({ ms }) => ms),
  time('least', 1, ({ leastMs }) => leastMs),
  time('most', 1, ({ mostMs }) => mostMs),
  { title: 'runs', align: 'right', spare: 2, text: ({ runs }) => String(runs) },
]
