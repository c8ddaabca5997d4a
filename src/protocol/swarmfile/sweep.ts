// Expands a sweep: each combination of values of its axes is a setting, and each setting is a set
// of changes to the file.
import { mapValues } from '../../base/records.js'
import { defaults } from './checks/run-checks.js'
import type { SwarmFile, SweepConfig } from './schema.js'
import type { Path } from './schema-keys.js'
import { group } from './unvalidated.js'

/** The chosen value of each axis, by name. */
export type Setting = Readonly<Record<string, string>>

/** The new value of a key: given, chosen by tuning, or measured in another row. */
export type ValueSource =
  | { readonly kind: 'value'; readonly value: unknown }
  | { readonly kind: 'tune'; readonly grid: readonly unknown[] }
  | { readonly kind: 'mean-steps'; readonly of: Setting }

/** A key that a setting changes. */
export interface Change {
  /** Dotted path, as in `--set`. */
  readonly key: string
  readonly wanted: ValueSource
  /** Where the file sets it. */
  readonly place: Path
}

/** New values by the dotted paths of their keys; null restores the default. */
export type Values = Readonly<Record<string, unknown>>

/** The configuration of one run. */
export interface Configured {
  readonly swarm: SwarmFile
  /** The configuration as written in a swarm file, without defaults. */
  readonly written: Values
}

/** A sweep, all of whose configurations have been validated. */
export interface Sweep {
  readonly name: string
  readonly seeds: readonly number[]
  readonly tune: SweepConfig['tune']
  readonly baseline: Setting | null
  readonly sooner?: SweepConfig['sooner']
  /** Changes that define the run from which the others start. */
  readonly warmStart: Values | null
  /** In the order of the file; the last axis varies fastest. */
  readonly settings: readonly Setting[]
  changes(setting: Setting): readonly Change[]
  /** The configuration that results from these values, without the sweep. */
  configure(values: Values): Configured
  /** Whether these values result in a valid configuration. */
  allows(values: Values): boolean
}

/** Whether two keys are the same, or one contains the other. */
export const overlap = (key: string, other: string): boolean =>
  `${key}.`.startsWith(`${other}.`) || `${other}.`.startsWith(`${key}.`)

/** `devices very, method dn`. */
export const settingLabel = (setting: Setting): string =>
  Object.entries(setting)
    .map(([axis, value]) => `${axis} ${value}`)
    .join(', ')

/** `very,dn`, as `--row` takes it. */
export const rowName = (setting: Setting): string => Object.values(setting).join(',')

/** Whether a row has all of these values. */
export const hasAll = (setting: Setting, values: Setting): boolean =>
  Object.entries(values).every(([axis, value]) => setting[axis] === value)

/** All combinations except those excluded. */
export function settingsOf({ vary, except }: Pick<SweepConfig, 'vary' | 'except'>): readonly Setting[] {
  const all = Object.entries(vary).reduce<readonly Setting[]>(
    (settings, [axis, values]) =>
      settings.flatMap((setting) => Object.keys(values).map((value) => ({ ...setting, [axis]: value }))),
    [{}],
  )
  const isExcluded = (setting: Setting) =>
    except.some((one) =>
      Object.entries(one).every(([axis, values]) => [values].flat().includes(setting[axis])),
    )
  return all.filter((setting) => !isExcluded(setting))
}

/** Makes steps follow the batch size of a value that gives no speeds for it. A larger batch would otherwise be free. */
export function withTimedBatches(config: SweepConfig, { run, devices }: Values): SweepConfig {
  const batch = group(devices).batch ?? group(group(run).inner).batch ?? defaults.inner.batch
  const timed = (values: Values): Values =>
    'run.inner.batch' in values && !Object.keys(values).some((key) => overlap(key, 'devices.secondsPerStep'))
      ? { 'devices.batch': batch, ...values }
      : values
  return { ...config, vary: mapValues(config.vary, (axis) => mapValues(axis, timed)) }
}

/** The changes that a setting makes, key by key; later axes take precedence. */
export function changesOf({ vary }: Pick<SweepConfig, 'vary'>, setting: Setting): readonly Change[] {
  const changes = new Map<string, Change>()
  for (const [axis, name] of Object.entries(setting))
    for (const [key, value] of Object.entries(vary[axis][name]))
      changes.set(key, { key, wanted: wantedBy(value), place: ['sweep', 'vary', axis, name, key] })
  return [...changes.values()]
}

/**
 * Recognises `tune` and `meanStepsOf`, which are safe to reserve because no key of a
 * swarm file has these names.
 */
function wantedBy(value: unknown): ValueSource {
  if (typeof value === 'object' && value !== null && Object.keys(value).length === 1) {
    const { tune, meanStepsOf } = value as { tune?: unknown; meanStepsOf?: unknown }
    if (Array.isArray(tune)) return { kind: 'tune', grid: tune }
    if (isSetting(meanStepsOf)) return { kind: 'mean-steps', of: meanStepsOf }
  }
  return { kind: 'value', value }
}

const isSetting = (value: unknown): value is Setting =>
  typeof value === 'object' &&
  value !== null &&
  Object.values(value).every((name) => typeof name === 'string')

/** All combinations of one value from each grid. */
export function pointsOf(changes: readonly Change[]): readonly Values[] {
  return changes.reduce<readonly Values[]>(
    (points, { key, wanted }) =>
      wanted.kind === 'tune'
        ? points.flatMap((point) => wanted.grid.map((value) => ({ ...point, [key]: value })))
        : points,
    [{}],
  )
}

/**
 * Sample configurations of a setting for validation, before any run: one for each combination of its grids.
 */
export const examplesOf = (changes: readonly Change[]): readonly Values[] =>
  pointsOf(changes).map((point) =>
    Object.fromEntries(changes.map(({ key, wanted }) => [key, example(wanted, point[key])])),
  )

/** Validation works with any number of steps. */
function example(wanted: ValueSource, chosen: unknown): unknown {
  switch (wanted.kind) {
    case 'value':
      return wanted.value
    case 'tune':
      return chosen
    case 'mean-steps':
      return 1
  }
}

/**
 * The preliminary run that a row starts from. It has the same seed, model and text,
 * because these determine the parameters.
 *
 * @param values of the row
 */
export const warmStartValues = (values: Values, warmStart: Values): Values => ({
  ...Object.fromEntries(Object.entries(values).filter(([key]) => /^run\.(seed|model|data)\b/.test(key))),
  ...warmStart,
})
