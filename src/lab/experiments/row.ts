// The rows of a sweep: the results of each setting over all seeds, compared with the baseline.
import { hasAll, type Setting, type Sweep, type Values } from '../../protocol/swarmfile/sweep.js'
import { type Amount, amounts, lossAt, secondsTo } from './curve.js'
import type { Measures } from './measures.js'
import type { Result } from './plan.js'
import { type Speedup, speedupOf } from './speedup.js'
import { maximum, type Stat, statOf } from './statistics.js'

export interface Row {
  /** The value of the axis `method` if there is one, or else the outer optimizer. */
  readonly method: string
  readonly settings: Setting
  /** The chosen values of tuned keys, and the candidates. */
  readonly tuned: Values
  readonly grid: Readonly<Record<string, readonly unknown[]>>
  readonly seeds: readonly number[]
  /** The keys of the runs, one per seed, which are also the names of their folders in `trials/`. */
  readonly runs: readonly string[]
  /** The versions of skein that computed the runs; null for old versions, which did not record it. */
  readonly versions: readonly (string | null)[]
  /**
   * Number of runs that failed or diverged. All other figures exclude them, as
   * their results cannot be compared.
   */
  readonly diverged: number
  /** Number of parameters of the model. */
  readonly parameters: number
  /** Parameters without embeddings, as counted by scaling laws. */
  readonly nonEmbedding: number
  readonly peers: number
  readonly localUpdates: Stat | null
  readonly tokens: Stat | null
  /** How often the training text was read. Not every stored row has it. */
  readonly passes?: Stat | null
  readonly serverUpdates: Stat | null
  /** Local steps per assignment. */
  readonly meanSteps: Stat | null
  readonly meanStaleness: Stat | null
  readonly maxStaleness: number | null
  /** From the first assignment to the last version, in virtual time unless the runs were real. */
  readonly seconds: Stat | null
  /** Goodput: applied local steps of all workers per second. */
  readonly stepsPerSecond: Stat | null
  /** Sent and received by peers other than leaders. */
  readonly bytesUp: Stat | null
  readonly bytesDown: Stat | null
  /** Sent by leaders. */
  readonly leaderBytesUp: Stat | null
  readonly interClusterBytes: Stat | null
  /** Final loss in nats per token, or per sample if there are classes. */
  readonly loss: Stat | null
  /** Final accuracy, if there are classes. */
  readonly accuracy: Stat | null
  /** Loss at the largest number of local updates, tokens, seconds or bytes that all compared runs reached. */
  readonly lossAtEqual: Readonly<Record<Amount, { readonly at: number; readonly loss: Stat } | null>>
  /** The row that this one is compared with, all other axes being equal. */
  readonly baseline: Setting | null
  /** Difference in loss from the baseline with the same seed. */
  readonly versusBaseline: Stat | null
  /** The seeds with which neither diverged. Not every stored row has it. */
  readonly paired?: number
  /** Time to reach the final loss of the baseline with the same seed, over the seeds that reached it. */
  readonly secondsToTarget: Stat | null
  readonly reachedTarget: number
  /** Speedup over the baseline in reaching that loss. */
  readonly timesSooner: Stat | null
  /** Speedups over the rows that `sweep.sooner` names, by runs that end sooner. */
  readonly sooner?: Readonly<Record<string, Speedup | null>>
}

/**
 * @param baseline values that identify the rows to compare with; null compares all rows at
 * equal amounts, without a baseline
 */
export function rowsOf(
  results: readonly Result[],
  seeds: readonly number[],
  baseline: Setting | null,
  sooner?: Sweep['sooner'],
): readonly Row[] {
  const rows = results.map((result) => {
    const others = otherAxesOf(result.setting, baseline)
    const group = results.filter(({ setting }) => otherAxesOf(setting, baseline) === others)
    const target = baseline === null ? undefined : group.find(({ setting }) => hasAll(setting, baseline))
    return { ...rowOf(result, seeds, group, target ?? null), baseline }
  })
  return sooner === undefined ? rows : rows.map((row) => ({ ...row, sooner: speedupOf(row, rows, sooner) }))
}

/** The values of the axes that the baseline does not fix, which must be equal for a comparison. */
const otherAxesOf = (setting: Setting, baseline: Setting | null): string =>
  baseline === null
    ? ''
    : JSON.stringify(Object.entries(setting).filter(([axis]) => !Object.hasOwn(baseline, axis)))

function rowOf(
  { setting, tuned, grid, runs, measures }: Result,
  seeds: readonly number[],
  group: readonly Result[],
  target: Result | null,
): Omit<Row, 'baseline'> {
  const sound = measures.filter(({ diverged }) => !diverged)
  const stat = (of: (run: Measures) => number) => statOf(sound.map(of))
  return {
    method: setting.method ?? runs[0]?.swarm.run.outer.method ?? 'run',
    settings: setting,
    tuned,
    grid,
    seeds,
    runs: runs.map(({ key }) => key),
    versions: [...new Set(measures.map(({ version }) => version))],
    diverged: measures.length - sound.length,
    parameters: measures[0].parameters,
    nonEmbedding: measures[0].nonEmbedding,
    peers: measures[0].peers,
    localUpdates: stat(({ updates }) => updates),
    tokens: stat(({ tokens }) => tokens),
    passes: statOf(sound.flatMap(({ passes }) => passes ?? [])),
    serverUpdates: stat(({ serverUpdates }) => serverUpdates),
    meanSteps: stat(({ meanSteps }) => meanSteps),
    meanStaleness: stat(({ meanStaleness }) => meanStaleness),
    maxStaleness: sound.length === 0 ? null : maximum(sound.map(({ maxStaleness }) => maxStaleness)),
    seconds: stat(({ seconds }) => seconds),
    stepsPerSecond: stat(({ updates, seconds }) => (updates === 0 ? 0 : updates / seconds)),
    bytesUp: stat(({ bytesUp }) => bytesUp),
    bytesDown: stat(({ bytesDown }) => bytesDown),
    leaderBytesUp: stat(({ leaderBytesUp }) => leaderBytesUp),
    interClusterBytes: stat(({ interClusterBytes }) => interClusterBytes),
    loss: statOf(sound.map(finalLoss)),
    accuracy: statOf(sound.flatMap(({ accuracy }) => accuracy ?? [])),
    lossAtEqual: Object.fromEntries(
      amounts.map((amount) => [amount, lossAtEqual(sound, group, amount)]),
    ) as Row['lossAtEqual'],
    ...againstTarget(measures, target?.measures ?? []),
  }
}

const finalLoss = ({ curve }: Measures): number => curve[curve.length - 1].loss

/** Compares at the smallest final amount of all compared runs. */
function lossAtEqual(sound: readonly Measures[], group: readonly Result[], amount: Amount) {
  const ends = group.flatMap(({ measures }) =>
    measures.flatMap(({ diverged, curve }) => (diverged ? [] : [curve[curve.length - 1][amount]])),
  )
  const at = Math.min(...ends)
  const loss = statOf(sound.flatMap(({ curve }) => lossAt(curve, amount, at) ?? []))
  // The bytes of contributions from other machines are not recorded.
  return loss === null || at === 0 ? null : { at, loss }
}

type AgainstTarget = Pick<
  Row,
  'versusBaseline' | 'paired' | 'secondsToTarget' | 'reachedTarget' | 'timesSooner'
>

/** Compares seed by seed, because a seed that is easy for one method is usually easy for the others too. */
function againstTarget(measures: readonly Measures[], baseline: readonly Measures[]): AgainstTarget {
  const pairs = baseline.flatMap((theirs, at) => {
    const own = measures[at]
    return own.diverged || theirs.diverged ? [] : [{ own, theirs, target: finalLoss(theirs) }]
  })
  const reached = pairs.flatMap(({ own, theirs, target }) => {
    const seconds = secondsTo(own.curve, target)
    return seconds === null ? [] : [{ seconds, theirs: secondsTo(theirs.curve, target) ?? theirs.seconds }]
  })
  return {
    versusBaseline: statOf(pairs.map(({ own, target }) => finalLoss(own) - target)),
    paired: pairs.length,
    secondsToTarget: statOf(reached.map(({ seconds }) => seconds)),
    reachedTarget: reached.length,
    // A run that started at the target loss has no meaningful speedup.
    timesSooner: statOf(reached.flatMap(({ seconds, theirs }) => (seconds > 0 ? [theirs / seconds] : []))),
  }
}
