// The rows of `skein bench peers`, one for each contestant, line and round, and their medians.
import { basename } from 'node:path'
import * as z from 'zod'
import { median } from '../../../base/statistics.js'
import { resultSchema } from '../result.js'
import { type LineName, lineNames, MACHINES } from './names.js'

const seconds = z.number().nonnegative().nullable()

const peersRowSchema = z.strictObject({
  contestant: z.string(),
  line: z.enum(lineNames),
  round: z.number().int().positive(),
  seconds: seconds.describe(
    'Time from the first training step to the target loss; null if it was not reached.',
  ),
  bytes: z
    .number()
    .int()
    .nonnegative()
    .nullable()
    .describe('Bytes between the clusters until then; null if unknown.'),
  afterWorker: seconds
    .optional()
    .describe(
      'Time from killing a worker to the next step of the others; null for never. Only on the slowest link without churn.',
    ),
  afterCoordinator: seconds
    .optional()
    .describe('The same for the coordinator, which leads the others or is how they found each other.'),
  curve: z.array(z.tuple([z.number(), z.number()])).describe('Seconds and loss of each validation.'),
  load: z.number().nullable().describe('Cores that other programs used; null if unknown.'),
  failure: z.string().nullable().describe('Why it could not be measured.'),
  finalLoss: z.number().optional().describe('The last validation loss, if it ended above the target.'),
})
export type PeersRow = z.infer<typeof peersRowSchema>

export const peersResultSchema = resultSchema('peers', peersRowSchema).extend({
  loss: z.number().positive().describe('Target loss in nats per byte.'),
  job: z.string().describe('The dataset, and the configured length of the runs.'),
  patienceSeconds: z
    .number()
    .positive()
    .describe('Time limit for the next step after a kill; later counts as never.'),
  settings: z.record(z.string(), z.string()).describe('Settings of each contestant, also for single links.'),
})
export type PeersResult = z.infer<typeof peersResultSchema>

export type Figure = 'seconds' | 'bytes' | 'afterWorker' | 'afterCoordinator'

/** The median and range of several rounds. "Never" counts as infinity. */
export interface Spread {
  readonly median: number
  readonly min: number
  readonly max: number
}

/** Whether a contestant trained, but ended above the target loss. */
export const fellShort = ({ finalLoss }: PeersRow): boolean => finalLoss !== undefined

/**
 * The rounds that count. Those that fell short do, or the median would be of the lucky ones. A machine alone has no line,
 * so it counts for every one.
 */
export const roundsOf = (rows: readonly PeersRow[], contestant: string, line: LineName): PeersRow[] =>
  rows.filter(
    (row) =>
      row.contestant === contestant &&
      (row.line === line || contestant === 'alone') &&
      (row.failure === null || fellShort(row)),
  )

/** The lines that have rows, from the fastest. */
export const linesOf = (rows: readonly PeersRow[]): LineName[] =>
  lineNames.filter((name) => rows.some(({ line }) => line === name))

/** The spread of a figure over rounds; null if it was never measured. */
export function spreadOf(rounds: readonly PeersRow[], figure: Figure): Spread | null {
  const values = rounds.flatMap(({ [figure]: value }) => {
    // Unlike a time, a missing number of bytes is unknown, not infinite.
    if (value === null && figure !== 'bytes') return Number.POSITIVE_INFINITY
    return value ?? []
  })
  if (values.length === 0) return null
  return { median: median(values), min: Math.min(...values), max: Math.max(...values) }
}

/** Appends the rounds of a later result to those of an earlier one. */
export function mergeResults(earlier: PeersResult, later: PeersResult): PeersResult {
  const last = ({ contestant, line }: PeersRow) =>
    Math.max(
      0,
      ...earlier.rows
        .filter((row) => row.contestant === contestant && row.line === line)
        .map(({ round }) => round),
    )
  const rows = later.rows.map((row) => ({ ...row, round: row.round + last(row) }))
  const machine = { ...later.machine, torch: later.machine.torch ?? earlier.machine.torch }
  return {
    ...later,
    machine,
    settings: { ...earlier.settings, ...later.settings },
    rows: [...earlier.rows, ...rows],
  }
}

/** What has to be equal, besides the loss, for rounds to be comparable. */
export const jobText = (corpus: string | undefined, stretch: number): string =>
  `${corpus === undefined ? 'the built-in stories' : basename(corpus)} with ${MACHINES} workers${stretch === 1 ? '' : `, --stretch ${stretch}`}`
