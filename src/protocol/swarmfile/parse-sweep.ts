// Reads the sweep of a swarm file, and validates every configuration in it before anything runs.

import { sweepProblems } from './checks/sweep-checks.js'
import { virtualChecks } from './checks/virtual-checks.js'
import type { SwarmDocument } from './document.js'
import { type Problem, problemsOf } from './issues.js'
import { changeKey } from './overrides.js'
import { type Checks, checked } from './parse.js'
import { type SwarmFile, type SweepConfig, sweepSchema } from './schema.js'
import { dotted, type Path } from './schema-keys.js'
import {
  type Change,
  changesOf,
  examplesOf,
  overlap,
  type Setting,
  type Sweep,
  settingLabel,
  settingsOf,
  type Values,
  warmStartValues,
  withTimedBatches,
} from './sweep.js'

/**
 * Checks a swarm file as `parseSwarmFile` does, including its `sweep`. A file without one is a
 * sweep of a single run.
 *
 * @param quick whether to apply the file's `sweep.quick`, except to keys that the assignments change
 * @param extraChecks further checks of every configuration; by default those for virtual time
 * @throws UserError of kind `config` that lists every problem of every configuration with its line
 */
export function parseSweep(
  document: SwarmDocument,
  quick: boolean,
  extraChecks: Checks = virtualChecks,
): Sweep {
  const whole = readSweep(document.value, document.written, extraChecks)
  document.refuseIfAny(whole.problems)
  const isSet = (key: string) => quick && document.setPaths.some((path) => overlap(key, dotted(path)))
  const quickChanges = Object.entries(whole.config.quick).filter(([key]) => !isSet(key))
  // Checked even without --quick, so that a mistake in it is found now and not when somebody first uses it.
  const quickRead = readQuick(document, Object.fromEntries(quickChanges), extraChecks)
  document.refuseIfAny(quickRead.problems)
  const { file, config } = quick ? quickRead : whole
  const settings = settingsOf(config)
  if (settings.length === 0)
    document.refuseIfAny([
      { path: ['sweep', 'except'], text: 'sweep.except excludes every row; keep at least one' },
    ])
  return {
    name: String(file.name),
    seeds: quick ? config.seeds.slice(0, 1) : config.seeds,
    tune: config.tune,
    baseline: config.baseline ?? null,
    sooner: config.sooner,
    warmStart: config.warmStart ?? null,
    settings,
    changes: (setting) => changesOf(config, setting).map(quick ? untuned : same),
    configure: (values) => {
      const written = changed(file, values).value as Values
      return { written, swarm: checked(written).swarm as SwarmFile }
    },
    allows: (values) => problemsWith(file, values, [], extraChecks).length === 0,
  }
}

interface Read {
  /** The file without its sweep. */
  readonly file: Values
  readonly config: SweepConfig
  readonly problems: readonly Problem[]
}

/** @param written the file before `--set` and `sweep.quick` were applied */
function readSweep(value: Values, written: Values, extraChecks: Checks): Read {
  const { sweep, ...file } = value
  const parsed = sweepSchema.safeParse(sweep ?? { seeds: [seedOf(file)] }, { reportInput: true })
  if (!parsed.success) {
    const issues = parsed.error.issues.map((issue) => ({ ...issue, path: ['sweep', ...issue.path] }))
    return { file, config: sweepSchema.parse({}), problems: issues.flatMap(problemsOf) }
  }
  const config = withTimedBatches(parsed.data, file)
  const own = [...sweepProblems(config, axesOf(written))]
  return { file, config, problems: own.length > 0 ? own : problemsOfAll(file, config, extraChecks) }
}

/** The file with the changes that `--quick` makes. */
function readQuick({ value: whole, written }: SwarmDocument, quick: Values, extraChecks: Checks): Read {
  const places = placesOf(quick, ['sweep', 'quick'])
  const { value, refused } = changed(whole, quick)
  const read = readSweep(value as Values, written, extraChecks)
  const problems = [...refused.map(({ key, text }) => ({ path: key.split('.'), text })), ...read.problems]
  return { ...read, problems: problems.map((one) => ({ ...one, path: originOf(one.path, places) })) }
}

/** The axes as written; the sweep may be missing or malformed. */
const axesOf = ({ sweep }: Values): Values => Object((sweep as { vary?: unknown } | null | undefined)?.vary)

const same = (change: Change): Change => change

/** Replaces tuning by the first value of the grid, which is the author's best guess. */
const untuned = (change: Change): Change =>
  change.wanted.kind === 'tune'
    ? { ...change, wanted: { kind: 'value', value: change.wanted.grid[0] } }
    : change

/** The seed of a single run; an invalid one is reported with the other problems. */
function seedOf({ run }: Values): unknown {
  const seed = (run as { seed?: unknown } | undefined)?.seed
  return Number.isSafeInteger(seed) ? seed : 1
}

/** A copy of the file with some keys changed, and the reasons why others could not be. */
function changed(file: unknown, values: Values) {
  const value = structuredClone(file)
  const refused = Object.entries(values).flatMap(([key, wanted]) => {
    const text = changeKey(value, key, wanted)
    return text === null ? [] : [{ key, text }]
  })
  return { value, refused }
}

/** The problems of all configurations, each reported once, with the line that causes it. */
function problemsOfAll(file: Values, config: SweepConfig, extraChecks: Checks): readonly Problem[] {
  const settings = settingsOf(config)
  const found = new Map<string, { problem: Problem; settings: Setting[] }>()
  for (const setting of settings)
    for (const problem of problemsAt(file, config, setting, extraChecks)) {
      const identity = JSON.stringify(problem)
      const before = found.get(identity)
      if (before === undefined) found.set(identity, { problem, settings: [setting] })
      else if (before.settings.at(-1) !== setting) before.settings.push(setting)
    }
  return [...found.values()].map(({ problem, settings: [first, ...others] }) =>
    1 + others.length === settings.length
      ? problem
      : { ...problem, text: `${problem.text} (${settingLabel(first)})` },
  )
}

/**
 * Problems of a setting: at every point of its grids, in its tuning runs, and in the run that it starts from.
 */
function problemsAt(
  file: Values,
  config: SweepConfig,
  setting: Setting,
  extraChecks: Checks,
): readonly Problem[] {
  const changes = changesOf(config, setting)
  const { warmStart, tune } = config
  const changesWhenTuned =
    Object.keys(tune.changes).length > 0 && changes.some(({ wanted }) => wanted.kind === 'tune')
  const places = changes.map(({ key, place }): [string, Path] => [key, place])
  const whenTuned = [...places, ...placesOf(tune.changes, ['sweep', 'tune', 'changes'])]
  const first = [...places, ...placesOf(warmStart ?? {}, ['sweep', 'warmStart'])]
  return examplesOf(changes).flatMap((values) => [
    ...problemsWith(file, values, places, extraChecks),
    ...(changesWhenTuned ? problemsWith(file, { ...values, ...tune.changes }, whenTuned, extraChecks) : []),
    ...(warmStart === undefined || 'run.warmStart' in values
      ? []
      : problemsWith(file, warmStartValues(values, warmStart), first, extraChecks)),
  ])
}

/** Where the file sets each of these keys. */
const placesOf = (values: Values, at: Path): [string, Path][] =>
  Object.keys(values).map((key) => [key, [...at, key]])

/** @param places where the file sets the keys of `values` */
function problemsWith(
  file: Values,
  values: Values,
  places: readonly [string, Path][],
  extraChecks: Checks,
): readonly Problem[] {
  const { value, refused } = changed(file, values)
  const { swarm, problems } = checked(value)
  return [
    ...refused.map(({ key, text }) => ({ path: originOf(key.split('.'), places), text })),
    ...[...problems, ...(swarm === null ? [] : extraChecks(swarm))].map((problem) => ({
      ...problem,
      path: originOf(problem.path, places),
    })),
  ]
}

/**
 * Where the file sets the key that a problem is about, or its parent or child; else the problem's own path.
 */
function originOf(path: Path, places: readonly [string, Path][]): Path {
  const origin = places.findLast(([key]) => overlap(key, dotted(path)))
  return origin?.[1] ?? path
}
