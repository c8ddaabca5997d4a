// Checks a sweep for duplicate seeds, unknown axes and values, and keys that cannot vary between runs.
import type { Problem } from '../issues.js'
import { nearest } from '../nearest.js'
import type { SweepConfig } from '../schema.js'
import type { Path } from '../schema-keys.js'
import {
  type Change,
  changesOf,
  hasAll,
  overlap,
  type Setting,
  settingLabel,
  settingsOf,
  type Values,
} from '../sweep.js'

/**
 * Problems of the sweep itself, independent of the rest of the file.
 *
 * @param written the axes and values in the file, before `--set` may have removed some
 */
export function* sweepProblems(config: SweepConfig, written: Values): Iterable<Problem> {
  const { seeds, tune, baseline, vary, except } = config
  yield* repeatedSeeds(['sweep', 'seeds'], seeds)
  yield* repeatedSeeds(['sweep', 'tune', 'seeds'], tune.seeds)
  for (const [axis, values] of Object.entries(vary)) {
    const text = `sweep.vary.${axis} has no values; add one, or remove the axis`
    if (Object.keys(values).length === 0) yield { path: ['sweep', 'vary', axis], text }
  }
  // Excluding a value that `--set` has already removed is not a mistake.
  for (const [at, one] of except.entries())
    for (const [axis, values] of Object.entries(one))
      for (const value of [values].flat())
        if (!Object.hasOwn(Object(written[axis]), value))
          yield* settingProblems(config, ['sweep', 'except', at], { [axis]: value })
  yield* settingProblems(config, ['sweep', 'tune', 'at'], tune.at)
  yield* baselineProblems(config, baseline ?? {})
  yield* soonerProblems(config)
  for (const [key, value] of Object.entries(tune.changes)) {
    const place = ['sweep', 'tune', 'changes', key]
    yield* changeProblems(config, { key, wanted: { kind: 'value', value }, place })
  }
  for (const setting of settingsOf(config))
    for (const change of changesOf(config, setting)) yield* changeProblems(config, change)
}

function* repeatedSeeds(path: Path, seeds: readonly number[]): Iterable<Problem> {
  for (const [at, seed] of seeds.entries()) {
    const text = `${path.join('.')} lists ${seed} twice, and the same run would be counted twice; choose a different seed`
    if (seeds.indexOf(seed) < at) yield { path: [...path, at], text }
  }
}

/** Unknown axes and values. */
function settingProblems({ vary }: SweepConfig, path: Path, given: Setting): readonly Problem[] {
  const unknown = (name: string, known: readonly string[], what: string): string => {
    const near = nearest(name, known)
    return `${path.join('.')}: ${name} is not ${what}; ${near === null ? `valid here: ${known.join(', ') || 'none'}` : `did you mean ${near}?`}`
  }
  return Object.entries(given).flatMap(([axis, value]) => {
    const values = Object.hasOwn(vary, axis) ? Object.keys(vary[axis]) : null
    if (values === null)
      return [{ path: [...path, axis], text: unknown(axis, Object.keys(vary), 'an axis of sweep.vary') }]
    return values.includes(value)
      ? []
      : [{ path: [...path, axis], text: unknown(value, values, `a value of sweep.vary.${axis}`) }]
  })
}

/** At least one row must match the baseline; other rows that match it may be excluded. */
function baselineProblems(config: SweepConfig, baseline: Setting): readonly Problem[] {
  const unknown = settingProblems(config, ['sweep', 'baseline'], baseline)
  const rows = settingsOf(config)
  if (unknown.length > 0 || rows.length === 0 || rows.some((row) => hasAll(row, baseline))) return unknown
  const text = `sweep.except excludes every row of sweep.baseline (${settingLabel(baseline)}), which the other rows are compared with; keep at least one, or set sweep.baseline to null`
  return [{ path: ['sweep', 'except'], text }]
}

function soonerProblems(config: SweepConfig): readonly Problem[] {
  if (config.sooner === undefined) return []
  const { axis, than } = config.sooner
  const anyValue = Object.keys(config.vary[axis] ?? {})[0] ?? ''
  return [
    ...settingProblems(config, ['sweep', 'sooner', 'axis'], { [axis]: anyValue }),
    ...Object.entries(than).flatMap(([name, row]) =>
      settingProblems(config, ['sweep', 'sooner', 'than', name], row),
    ),
  ]
}

/** Problems with one change that a value of an axis makes to the file. */
function changeProblems(config: SweepConfig, { key, wanted, place }: Change): readonly Problem[] {
  const problem = (text: string) => [{ path: place, text: `${key}: ${text}` }]
  if (key === 'run.seed')
    return problem(
      'every row uses the seeds in sweep.seeds, and is tuned on those in sweep.tune.seeds; remove it here',
    )
  if (/^(name|sweep)\b/.test(key)) return problem('must be the same for all runs of a sweep; remove it here')
  if (key === 'run')
    return problem('would replace all keys under it; change them one by one, such as run.localSteps: 50')
  if (wanted.kind === 'tune') {
    if (wanted.grid.length === 0) return problem('tune has no values to choose from')
    const shared = config.tune.seeds.findIndex((seed) => config.seeds.includes(seed))
    if (shared >= 0)
      return [
        {
          path: ['sweep', 'tune', 'seeds', shared],
          text: `sweep.tune.seeds contains ${config.tune.seeds[shared]}, which is also in sweep.seeds; tuning needs separate seeds: choose a different one`,
        },
      ]
    const fixed = Object.keys(config.tune.changes).find((other) => overlap(other, key))
    if (fixed !== undefined)
      return [
        {
          path: ['sweep', 'tune', 'changes', fixed],
          text: `sweep.tune.changes sets ${fixed}, but ${key} is being tuned; remove it`,
        },
      ]
    if (Object.hasOwn(config.tune.at, String(place[2])))
      return problem(`sweep.tune.at fixes ${place[2]} during tuning; tune on another axis`)
  }
  if (wanted.kind !== 'mean-steps') return []
  const { of } = wanted
  if (key !== 'run.localSteps')
    return problem(
      'meanStepsOf yields a number of local steps, so it only works for run.localSteps; give a value instead',
    )
  if (Object.keys(of).length === 0)
    return problem(
      'meanStepsOf does not name a row; give a value of an axis, such as { meanStepsOf: { method: dylu } }',
    )
  const unknown = settingProblems(config, [...place, 'meanStepsOf'], of)
  if (unknown.length > 0) return unknown
  const isCircular = settingsOf(config)
    .filter((setting) => hasAll(setting, of))
    .some((setting) => changesOf(config, setting).some((other) => other.wanted.kind === 'mean-steps'))
  return isCircular
    ? problem(
        'meanStepsOf refers to a row that itself uses meanStepsOf; choose a row with its own number of steps',
      )
    : []
}
