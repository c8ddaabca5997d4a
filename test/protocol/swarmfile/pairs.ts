// Every pair of features, with what the table says about it.
import { keysOf } from '../../../src/base/records.js'
import { type Rule, rules } from '../../../src/protocol/swarmfile/combinations.js'
import { type FeatureId, features } from '../../../src/protocol/swarmfile/features.js'

export const named = keysOf(features).filter((id) => features[id].name !== undefined)

export const pairs = named.flatMap((one, at) => named.slice(at + 1).map((other) => [one, other] as const))

export const withNeeds = (ids: readonly FeatureId[]): FeatureId[] => [
  ...new Set([
    ...ids,
    ...rules.filter(({ by, kind }) => kind === 'needs' && ids.includes(by)).map(({ of }) => of),
  ]),
]

export const rulesAmong = (ids: readonly FeatureId[], ...kinds: Rule['kind'][]): readonly Rule[] =>
  rules.filter(({ by, kind, of }) => kinds.includes(kind) && ids.includes(by) && ids.includes(of))

/** A feature that is off does not bring what it needs. */
export function completed(ids: readonly FeatureId[]): FeatureId[] {
  const off = rulesAmong(ids, 'disables').map(({ of }) => of)
  return [...new Set([...ids, ...withNeeds(ids.filter((id) => !off.includes(id)))])]
}

export function verdictOn(ids: readonly FeatureId[]): 'refused' | 'off' | 'reduced' | 'works' {
  const all = completed(ids)
  const keys = all.flatMap((id) => features[id].key ?? [])
  if (new Set(keys).size < keys.length || rulesAmong(all, 'refuses').length > 0) return 'refused'
  if (rulesAmong(ids, 'disables').length > 0) return 'off'
  return rulesAmong(ids, 'reduces', 'affects').length > 0 ? 'reduced' : 'works'
}

export const acceptedPairs = pairs.filter((pair) => verdictOn(pair) !== 'refused')
