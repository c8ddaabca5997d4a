// What the table of features says about a given run.
import { keysOf } from '../../base/records.js'
import { type FeatureId, features } from './features.js'
import type { RunConfig } from './run-schema.js'
import { group, type Unvalidated } from './unvalidated.js'

const kinds = ['needs', 'refuses', 'disables', 'reduces', 'affects'] as const

/** One cell of the table, read as in "`by` refuses `of`". */
export interface Rule {
  readonly by: FeatureId
  readonly kind: (typeof kinds)[number]
  readonly of: FeatureId
  readonly reason: string
}

export const rules: readonly Rule[] = keysOf(features).flatMap((by) =>
  kinds.flatMap((kind) =>
    Object.entries(features[by][kind] ?? {}).map(([of, reason]) => ({
      by,
      kind,
      of: of as FeatureId,
      reason,
    })),
  ),
)

const excludes = (kind: Rule['kind']) => kind === 'refuses' || kind === 'disables'
const pathOf = (id: FeatureId) => features[id].key?.split('.')
const valueIn = (run: Unvalidated, id: FeatureId) =>
  pathOf(id)?.reduce<unknown>((at, key) => group(at)[key], run)

/** Whether a run, validated or as written, asks for a feature. */
export function isSet(run: Unvalidated, id: FeatureId): boolean {
  const { when = Boolean } = features[id]
  const value = valueIn(run, id) ?? null
  return value !== null && (typeof when === 'function' ? when(value, run) : when.includes(value))
}

/** The rule by which a run cannot have a feature, whether or not it asks for it. */
export const obstacleTo = (run: Unvalidated, id: FeatureId): Rule | undefined =>
  rules.find(({ by, kind, of }) =>
    by === id
      ? (kind === 'needs' && !isSet(run, of)) || (kind === 'refuses' && isSet(run, of))
      : of === id && excludes(kind) && isSet(run, by),
  )

export const allows = (run: Unvalidated, id: FeatureId): boolean => obstacleTo(run, id) === undefined

const yields = (run: Unvalidated, id: FeatureId, to: Rule['kind']): boolean =>
  rules.some(({ by, kind, of }) => of === id && kind === to && isSet(run, by))

function settingIn(run: Unvalidated, id: FeatureId): string {
  const value = valueIn(run, id)
  return `run.${features[id].key}${value === undefined || typeof value === 'object' ? '' : `: ${value}`}`
}

export const remedyFor = (id: FeatureId): string =>
  features[id].remedy ?? `remove it with --set run.${features[id].key}=null`

/** Why a run is refused: each problem names the setting that has to give way. */
export const refusals = (run: Unvalidated) =>
  rules.flatMap(({ by, kind, of, reason }) => {
    const problem = (id: FeatureId, what: string, remedy: string) => [
      {
        path: ['run', ...(pathOf(id) ?? [])],
        text: `${settingIn(run, id)} ${what}, because ${reason}; ${remedy}`,
      },
    ]
    if (!isSet(run, by) || yields(run, by, 'disables') || yields(run, by, 'refuses')) return []
    if (kind === 'refuses' && isSet(run, of) && !yields(run, of, 'disables'))
      return problem(of, `cannot be combined with ${settingIn(run, by)}`, remedyFor(of))
    if (kind !== 'needs' || isSet(run, of)) return []
    const { key, when } = features[of]
    const add = allows(run, of) ? `add --set run.${key}=${when ?? '{}'}, or ` : ''
    return problem(by, `needs run.${key}`, add + remedyFor(by))
  })

/**
 * What is off or reduced in a run, in one notice for each cause.
 *
 * @param ofPeer the features of the peer that asks
 */
export function notices(run: RunConfig, ofPeer: Partial<Record<FeatureId, boolean>> = {}): readonly string[] {
  const isExpected = (id: FeatureId) =>
    valueIn(run, id) === undefined ? features[id].isImplied?.(run) : isSet(run, id)
  return keysOf(features).flatMap((cause) => {
    if (!isSet(run, cause) && !(ofPeer[cause] && allows(run, cause))) return []
    const own = rules.filter(({ by, of }) => by === cause && isExpected(of))
    const off = own.flatMap(({ kind, of }) => (excludes(kind) && features[of].name) || [])
    const clauses = own
      .filter(({ kind, of }) => kind === 'reduces' && allows(run, of))
      .map((one) => one.reason)
    if (off.length > 0)
      clauses.unshift(`${new Intl.ListFormat('en-GB').format(off)} ${off.length > 1 ? 'are' : 'is'} off`)
    const { label = settingIn(run, cause), name = label } = features[cause]
    return clauses.length === 0 ? [] : [`With ${name}, ${clauses.join('; ')}.`]
  })
}
