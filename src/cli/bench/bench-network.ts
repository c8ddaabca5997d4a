// `skein bench network`: measures transfers, contributions and heartbeats between real peers.
import { existsSync } from 'node:fs'
import type { Command } from 'commander'
import { UserError } from '../../base/user-error.js'
import { type NetworkPart, networkParts } from '../../lab/bench/network/network-parts.js'
import {
  mergeNetworkResults,
  type NetworkRow,
  networkResultSchema,
} from '../../lab/bench/network/network-row.js'
import { type BenchResult, thisMachine } from '../../lab/bench/result.js'
import { usualMode, writeFileAtomically } from '../../peer/store/atomic.js'
import type { Column } from '../../views/terminal/table.js'
import type { CommandContext } from '../context.js'
import { wholeNumber } from '../options/run-options.js'
import { left, right } from '../output/columns.js'
import { jsonOption, oneOf, printResult, readResult, resultTable } from './runner.js'

interface BenchNetworkOptions {
  readonly only: readonly NetworkPart[]
  readonly times: number
  readonly minutes: number
  readonly rounds: number
  readonly joins: number
  readonly into?: string
  readonly json: boolean
}

export function addBenchNetwork(bench: Command, { io, script }: CommandContext): void {
  bench
    .command('network')
    .summary('measures transfers between peers')
    .description(
      'Starts real peers and measures: 256 MiB from one peer to another; one version from three donors to eight peers at 100 Mbit/s each; pseudo-gradients to three replicas; heartbeats during bulk transfers over links of 10 and 2 Mbit/s; the time from joining a run to the first step; 64 and 16 peers that join at once; and the cost of a private network key. Links are throttled by tc in network namespaces if this user may create them (root on Linux), otherwise by the peers themselves; the rows say which.',
    )
    .option(
      '--only <parts>',
      `parts to measure, from ${networkParts.join(', ')}; example: --only point,spread`,
      (text): readonly NetworkPart[] => text.split(',').map(oneOf(networkParts)),
      networkParts,
    )
    .option(
      '--times <n>',
      'number of contributions, each sent by gossip and by pull; example: --times 10',
      wholeNumber(1),
      100,
    )
    .option(
      '--minutes <n>',
      'minutes to measure heartbeats during bulk transfers; example: --minutes 1',
      wholeNumber(1),
      5,
    )
    .option(
      '--rounds <n>',
      'number of transfers from one peer to another, of which the fastest counts; example: --rounds 1',
      wholeNumber(1),
      3,
    )
    .option('--joins <n>', 'number of joins, one after another; example: --joins 3', wholeNumber(1), 5)
    .option(
      '--into <file>',
      'also updates the measured rows in an earlier JSON document from this machine, or creates the file; example: --into network.json',
    )
    .addOption(jsonOption('network.json'))
    .addHelpText('after', '\nExample:\n  skein bench network --only point')
    .action(async ({ only: parts, into, json, ...amounts }: BenchNetworkOptions) => {
      const earlier = into === undefined ? null : earlierResult(into)
      const say = (what: string) => {
        if (!json) io.stderr.write(`measuring ${what}\n`)
      }
      const { benchNetwork } = await import('../../lab/bench/network/network-bench.js')
      const result = await benchNetwork({ parts, ...amounts, script, say })
      if (into !== undefined) {
        const document = earlier === null ? result : mergeNetworkResults(earlier, result)
        await writeFileAtomically(into, [Buffer.from(`${JSON.stringify(document, null, 2)}\n`)], usualMode)
      }
      await printResult(result, (_, width) => resultTable(result, columns, width), io, { json })
    })
}

/**
 * The result to update; null if the file does not exist yet.
 * @throws UserError if the file is not such a result, or comes from another machine
 */
function earlierResult(path: string): BenchResult<NetworkRow> | null {
  if (!existsSync(path)) return null
  const remedy = 'choose a document that `skein bench network --json` printed on this machine, or a new file'
  const result = readResult(path, networkResultSchema, remedy)
  const [earlier, current] = [result.machine, thisMachine({ onnxruntime: null, torch: null })]
  if (earlier.cpu === current.cpu && earlier.cores === current.cores) return result
  const machine = `${earlier.cores} cores, ${earlier.cpu}`
  throw new UserError('usage', `${path} was measured on another machine (${machine})`, remedy)
}

const figure = (value: number | null): string =>
  value === null ? '' : value.toFixed(Math.abs(value) < 100 ? 2 : 0)

const columns: readonly Column<NetworkRow>[] = [
  left('what', ({ name }) => name),
  right('value', ({ value }) => figure(value)),
  left('unit', ({ unit }) => unit),
  right('ideal', ({ ideal }) => figure(ideal)),
  right('ratio', ({ ratio }) => figure(ratio)),
]
