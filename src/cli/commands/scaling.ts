// `skein scaling FOLDER`: fits power laws to a lab over model sizes, and shows when another cluster pays off.
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Command } from 'commander'
import { UserError } from '../../base/user-error.js'
import type { LossFloor } from '../../lab/experiments/loss-floor.js'
import type { Row } from '../../lab/experiments/row.js'
import {
  type ClusterBenefit,
  type Law,
  pointsOf,
  type Scaling,
  scalingOf,
} from '../../lab/experiments/scaling.js'
import { bytes, clean, count, loss, percent } from '../../views/format/format.js'
import { type Column, tableLines } from '../../views/terminal/table.js'
import type { CommandContext } from '../context.js'
import { left, right } from '../output/columns.js'

export function addScaling(program: Command, context: CommandContext): void {
  program
    .command('scaling')
    .argument('<folder>', 'folder of `skein lab`, as in runs/scaling')
    .summary('fits power laws to a lab over model sizes')
    .description(
      'Fits the loss in the rows of a lab as a power law of model size, tokens and compute, with a floor if that predicts better. Forecasts the largest run from the others, and compares several clusters with one; each peer stands for a cluster. Each value of an axis named `method` gets its own laws. Runs that diverged are left out.',
    )
    .option('--json', 'prints one JSON document and nothing else; example: --json > scaling.json', false)
    .addHelpText(
      'after',
      '\nExample:\n  skein lab peers/scaling.yaml --quick\n  skein scaling runs/scaling-quick',
    )
    .action(async (folder: string, { json }: { json: boolean }) => {
      const scaling = scalingOf(pointsOf(await rowsIn(folder)))
      if (scaling.laws.length === 0)
        throw new UserError(
          'storage',
          `the rows in ${folder} all have the same size and length: a law cannot be fitted to a single point`,
          'give the folder of a sweep over run.model.width or run.stop.tokens, as in peers/scaling.yaml',
        )
      const { stdout } = context.io
      stdout.write(`${json ? JSON.stringify(scaling) : lines(scaling, stdout.columns)}\n`)
    })
}

async function rowsIn(folder: string): Promise<readonly Row[]> {
  try {
    return (JSON.parse(await readFile(join(folder, 'rows.json'), 'utf8')) as { rows: readonly Row[] }).rows
  } catch {
    throw new UserError(
      'storage',
      `${folder} has no results of a lab (rows.json)`,
      'run `skein lab peers/scaling.yaml` first, then give its folder',
    )
  }
}

function lines({ floor, laws, worths }: Scaling, columns = 120): string {
  const method = laws[0].method === undefined ? [] : [methodColumn]
  return [
    ...tableLines(laws, [...method, ...lawColumns], columns),
    '',
    'N: parameters without embeddings; D: tokens; C = 6 N D.',
    ...floorLines(floor),
    '',
    ...(worths.length === 0
      ? ['no rows with one cluster at several lengths: nothing to compare more clusters with']
      : [
          ...tableLines(worths, [...method, ...worthColumns], columns),
          '',
          'Efficiency: the share of the tokens that a single cluster needs for the same loss. More clusters pay off as long as an',
          'exchange takes fewer local steps than shown. For that, a link has to carry the given number of bytes per local step',
          '(fp32, without latency), in a ring or to a leader and back.',
        ]),
  ].join('\n')
}

/** The lowest possible loss, if there is one, with the evidence for it. */
function floorLines({ value, error, errorWithout }: LossFloor): readonly string[] {
  if (error === null || errorWithout === null)
    return ['No law has three points, so it is unknown whether the loss has a floor.']
  const off = (share: number) => `${(100 * share).toFixed(2)} %`
  return value === 0
    ? [
        `No floor: adding one does not improve the prediction of left-out points (${off(errorWithout)} off without it).`,
      ]
    : [
        `Floor: ${loss(value)} nats for all laws, which predicts left-out points best (${off(error)} off, ${off(errorWithout)} without a floor).`,
      ]
}

const symbols: Readonly<Record<Law['by'], string>> = { size: 'N', tokens: 'D', compute: 'C' }

const methodColumn = left<Pick<Law, 'method'>>('method', ({ method = '' }) => clean(method))

const lawColumns: readonly Column<Law>[] = [
  right('clusters', ({ clusters }) => String(clusters)),
  left('with', ({ at }) => {
    if (at === null) return 'best size for each budget'
    return 'tokens' in at ? `D = ${count(at.tokens)}` : `N = ${count(at.size)}`
  }),
  left('loss', ({ by, law: { floor, factor, exponent } }) => {
    const power = `${factor.toPrecision(4)} ${symbols[by]}^${exponent.toFixed(4)}`
    return floor === 0 ? power : `${loss(floor)} + ${power}`
  }),
  right('largest, predicted', ({ heldOut }) => (heldOut === null ? '' : loss(heldOut.predicted)), 1),
  right('measured', ({ heldOut }) => (heldOut === null ? '' : loss(heldOut.measured)), 1),
]

const worthColumns: readonly Column<ClusterBenefit>[] = [
  right('clusters', ({ clusters }) => String(clusters)),
  right('N', ({ size }) => count(size)),
  right('D', ({ tokens }) => count(tokens)),
  right('loss', (worth) => loss(worth.loss), 2),
  right('efficiency', ({ efficiency }) => percent(efficiency)),
  right('worth', ({ worth }) => `${worth.toFixed(2)} clusters`),
  right('exchange under', ({ exchangeSteps }) =>
    exchangeSteps > 0 ? `${exchangeSteps.toFixed(1)} steps` : 'never pays off',
  ),
  right('ring', ({ bytesPerStep }) => (bytesPerStep === null ? '' : bytes(bytesPerStep.ring)), 1),
  right('leader', ({ bytesPerStep }) => (bytesPerStep === null ? '' : bytes(bytesPerStep.leader)), 1),
]
