// Decides which runs of a sweep to start next. Some depend on the results of others, so they are not all
// known from the start.
import { mean } from '../../base/statistics.js'
import { canonicalJson } from '../../protocol/swarmfile/canonical-json.js'
import {
  type Change,
  pointsOf,
  type Setting,
  type Sweep,
  settingLabel,
  type Values,
  warmStartValues,
} from '../../protocol/swarmfile/sweep.js'
import { bestOf, pointsBeyond, type Tried, valuesOf } from './best-value.js'
import { EquivalentRuns } from './equivalent-runs.js'
import { InputDigests } from './input-digests.js'
import type { Measures } from './measures.js'
import { type Run, runOf } from './run.js'

/** A complete row. */
export interface Result {
  readonly setting: Setting
  /** The tuned keys, with the chosen values and the candidates. */
  readonly tuned: Values
  readonly grid: Readonly<Record<string, readonly unknown[]>>
  /** One run per seed, in the order of the seeds. */
  readonly runs: readonly Run[]
  readonly measures: readonly Measures[]
}

export interface Next {
  readonly results: readonly Result[]
  /** Runs that can start now, without duplicates. */
  readonly wanted: readonly Run[]
  /** Runs that must wait for the run whose parameters they start from. */
  readonly waiting: readonly Run[]
  /** Maximum number of further runs that depend on these results. */
  readonly later: number
}

export class Plan {
  readonly #runs = new Map<string, Run>()
  readonly #contents = new InputDigests()
  readonly #relatives = new EquivalentRuns()

  /** @param by identifies what computes the runs; results from anything else are not reused */
  constructor(
    private readonly sweep: Sweep,
    private readonly by: string,
  ) {}

  /** @param done the measures of complete runs by key */
  next(done: ReadonlyMap<string, Measures>): Next {
    const pass = new PlanningPass(this.sweep, done, this.#run)
    const results = this.sweep.settings.map((setting) => pass.result(setting))
    return {
      results: results.filter((result) => result !== null),
      wanted: [...pass.wanted.values()],
      waiting: [...pass.waiting.values()],
      later: pass.later,
    }
  }

  /** Whether any other run known so far might learn exactly the same. */
  hasEquivalents(run: Run): boolean {
    return this.#relatives.has(run)
  }

  /** Creates the run of a configuration, or returns the existing one. */
  readonly #run = (values: Values, words: string): Run =>
    this.#runs.getOrInsertComputed(canonicalJson(values), () => this.#newRun(values, words))

  #newRun(values: Values, words: string): Run {
    const { warmStart } = this.sweep
    const startsAnew = warmStart === null || 'run.warmStart' in values
    const startsFrom = startsAnew
      ? null
      : this.#run(
          { ...warmStartValues(values, warmStart), 'run.warmStart': null },
          `warm start, seed ${values['run.seed']}`,
        )
    const run = runOf(this.sweep.configure(values), {
      words,
      startsFrom,
      by: this.by,
      contents: this.#contents,
    })
    this.#relatives.add(run)
    return run
  }
}

/** Works out the next runs from the results available at one moment. */
class PlanningPass {
  readonly wanted = new Map<string, Run>()
  readonly waiting = new Map<string, Run>()
  /** Number of runs in rows that depend on others. */
  later = 0
  readonly #results = new Map<string, Result | null>()

  constructor(
    private readonly sweep: Sweep,
    private readonly done: ReadonlyMap<string, Measures>,
    private readonly run: (values: Values, words: string) => Run,
  ) {}

  /** The result of a row. If anything is missing, returns null and schedules the missing runs. */
  result(setting: Setting): Result | null {
    return this.#results.getOrInsertComputed(settingLabel(setting), () => this.#work(setting))
  }

  #work(setting: Setting): Result | null {
    const { seeds } = this.sweep
    const changes = this.sweep.changes(setting)
    const fixed = this.#fixed(setting, changes)
    const choice = this.#tuned(setting)
    if (fixed === null || choice === null) {
      this.later += seeds.length
      return null
    }
    const { tuned, grid } = choice
    const words = [settingLabel(setting)].filter(Boolean)
    const runs = seeds.map((seed) =>
      this.run({ ...fixed, ...tuned, 'run.seed': seed }, [...words, `seed ${seed}`].join(', ')),
    )
    const measures = this.#measured(runs)
    return measures === null ? null : { setting, tuned, grid, runs, measures }
  }

  /** Values given in the file, and those taken from other rows. */
  #fixed(setting: Setting, changes: readonly Change[]): Values | null {
    const values: Record<string, unknown> = {}
    for (const { key, wanted } of changes) {
      if (wanted.kind === 'value') values[key] = wanted.value
      if (wanted.kind !== 'mean-steps') continue
      const other = this.result({ ...setting, ...wanted.of })
      if (other === null) return null
      values[key] = meanStepsOf(other)
    }
    return values
  }

  /**
   * The values with the lowest loss, and all that were tried. Tuning uses its own seeds, and the settings
   * that the file specifies for it.
   */
  #tuned(setting: Setting): Pick<Result, 'tuned' | 'grid'> | null {
    const { tune } = this.sweep
    const at = { ...setting, ...tune.at }
    const changes = this.sweep.changes(at)
    const given = pointsOf(changes)
    const gridOf = (points: readonly Values[]) =>
      Object.fromEntries(Object.keys(given[0]).map((key) => [key, valuesOf(key, points)]))
    if (given.length === 1) return { tuned: given[0], grid: gridOf(given) }
    const fixed = this.#fixed(at, changes)
    if (fixed === null) return null
    const allows = (point: Values) => this.sweep.allows({ ...fixed, ...point })
    const tried: Tried[] = []
    for (let points = given; points.length > 0; points = pointsBeyond(given, tried, allows)) {
      const losses = this.#lossesForTuning(at, fixed, points)
      if (losses === null) return null
      tried.push(...points.map((point, i) => ({ point, loss: losses[i] })))
    }
    return { tuned: bestOf(tried).point, grid: gridOf(tried.map(({ point }) => point)) }
  }

  /** The mean loss of each point over the tuning seeds; infinite if any run diverged. */
  #lossesForTuning(at: Setting, fixed: Values, points: readonly Values[]): readonly number[] | null {
    const { seeds, changes } = this.sweep.tune
    const runs = points.flatMap((point) => {
      const words = `${settingLabel(at)}, ${valueWords(point)}`
      return seeds.map((seed) =>
        this.run(
          { ...fixed, ...point, ...changes, 'run.seed': seed },
          seeds.length === 1 ? words : `${words}, seed ${seed}`,
        ),
      )
    })
    const losses = this.#measured(runs)?.map(lossForTuning)
    if (losses === undefined) return null
    return points.map((_, i) => mean(losses.slice(i * seeds.length, (i + 1) * seeds.length)))
  }

  #measured(runs: readonly Run[]): readonly Measures[] | null {
    const measures = runs.map((run) => this.done.get(run.key) ?? this.#schedule(run))
    return measures.every((one) => one !== null) ? measures : null
  }

  /** Schedules a run, or first the run that it starts from. */
  #schedule(run: Run): null {
    const { startsFrom } = run
    const first = startsFrom === null || this.done.has(startsFrom.key) ? run : startsFrom
    this.wanted.set(first.key, first)
    if (first !== run) this.waiting.set(run.key, run)
    return null
  }
}

/**
 * The final loss, or infinity for a run that diverged, even if it was good earlier. It is also infinite for
 * runs that ended worse than they started: the lowest loss among those means nothing, and smaller values
 * should be tried instead.
 */
function lossForTuning({ diverged, curve }: Measures): number {
  const { loss } = curve[curve.length - 1]
  return diverged || loss > curve[0].loss ? Infinity : loss
}

/** The mean number of steps as shown in the row. Diverged runs count only if all runs of the row diverged. */
function meanStepsOf({ measures }: Result): number {
  const sound = measures.filter(({ diverged }) => !diverged)
  const steps = (sound.length > 0 ? sound : measures).map(({ meanSteps }) => meanSteps)
  return Math.max(1, Math.round(mean(steps)))
}

/** `run.localSteps 30, run.dylu true` */
const valueWords = (values: Values): string =>
  Object.entries(values)
    .map(([key, value]) => `${key} ${canonicalJson(value)}`)
    .join(', ')
