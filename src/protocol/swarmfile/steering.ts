// The settings that a founder can change in a run that has begun. They take effect in its next stage.

import { type RecipeKey, recipeKeys } from '../recipe/keys.js'
import { keyOf } from './assignments.js'
import { canonicalJson } from './canonical-json.js'
import { isExternal, isLoop } from './external.js'
import { withValues } from './fitted.js'
import type { Genesis } from './genesis.js'
import type { RunConfig } from './run-schema.js'
import { group } from './unvalidated.js'

const steerableKeys = [
  'inner.learningRate',
  'inner.minLearningRate',
  'inner.batch',
  'validation.by',
  'validation.everyVersions',
  'validation.batches',
  'checkpoints.everyVersions',
  'checkpoints.keep',
  'checkpoints.older',
] as const
export type SteerableKey = (typeof steerableKeys)[number]

/**
 * A user's loop has its own learning rate. The batch size is fixed where the rows of conversations or the sites' steps
 * were fitted to it, and without the recipe, whose schedule counts the batches of each shard.
 */
function canChange({ run, data }: Genesis, key: SteerableKey): boolean {
  if (key !== 'inner.batch') return !(isLoop(run) && key.startsWith('inner.'))
  return run.recipe !== undefined && !isExternal(run) && run.data.at !== 'home' && data.packing === undefined
}

export function settingOf(run: RunConfig, key: SteerableKey): number | string | undefined {
  const [part, name] = key.split('.')
  return group(group(run)[part])[name] as number | string | undefined
}

/**
 * The keys to which a command gives other values than the run has. Setting a key also changes it if the recipe has
 * chosen its value until now, and so does leaving it to the recipe again.
 *
 * @param typed the command's assignments, in the form that `--set` takes
 */
export function changedKeys(genesis: Genesis, asked: RunConfig, typed: readonly string[]): SteerableKey[] {
  const written = withValues(genesis.run, genesis.written)
  const stateOf = (run: RunConfig, key: SteerableKey) =>
    canonicalJson([settingOf(run, key) ?? null, run.given?.includes(key as RecipeKey) ?? false])
  return steerableKeys.filter(
    (key) =>
      typed.some((one) => `run.${key}.`.startsWith(`${keyOf(one)}.`)) &&
      stateOf(written, key) !== stateOf(asked, key) &&
      canChange(genesis, key),
  )
}

/** The genesis with the values that `asked` has for these keys. */
export function withSettings(genesis: Genesis, asked: RunConfig, keys: readonly SteerableKey[]): Genesis {
  const isChanged = (key: string) => keys.includes(key as SteerableKey)
  const run = withValues(
    genesis.run,
    Object.fromEntries(keys.map((key) => [key, settingOf(asked, key) ?? null])),
  )
  const given = recipeKeys.filter((key) => (isChanged(key) ? asked : run).given?.includes(key))
  const written = Object.entries(genesis.written ?? {}).filter(([key]) => !isChanged(key))
  return {
    ...genesis,
    run: { ...run, ...(run.given && { given }) },
    ...(genesis.written && { written: Object.fromEntries(written) }),
  }
}
