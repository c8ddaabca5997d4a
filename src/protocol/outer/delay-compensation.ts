// Delay compensation (DC-ASGD, arXiv 1609.08326): a first-order estimate of what a stale pseudo-gradient
// would be at the current theta. It needs the theta that each open round started from. The outer state keeps
// these in separate slots, so that snapshots and later leaders have them too.

import type { Version } from '../../base/ids.js'
import type { ApplyEntry } from '../core/ledger/entries.js'
import type { LedgerState } from '../core/ledger/ledger.js'
import { compute } from '../vectors/elementwise.js'

/** The base versions involved in a step. */
export interface Bases {
  /** Version that the contribution started from. */
  readonly own: Version
  /** Base versions of the rounds that are still open after the step. */
  readonly open: readonly Version[]
}

/** @param ledger state after the entry */
export const basesOf = ({ version, staleness }: ApplyEntry, ledger: LedgerState): Bases => ({
  own: version - 1 - staleness,
  open: openBases(ledger),
})

/** Base versions of the open rounds. */
export const openBases = ({ open }: LedgerState): readonly Version[] => [
  ...new Set([...open.values()].map(({ base }) => base)),
]

const prefix = 'theta of version '
export const isBaseSlot = (name: string): boolean => name.startsWith(prefix)

/**
 * Finds theta of an older version that an open round started from. Works with any representation of vectors.
 *
 * @param vectors theta and the slots of the newest version
 */
export function baseIn<Vector>(
  vectors: Readonly<Record<string, Vector>>,
  newest: Version,
  base: Version,
): Vector {
  const found = base === newest ? vectors.theta : vectors[prefix + base]
  if (found === undefined) throw new Error(`the outer state does not have theta of version ${base}`)
  return found
}

/**
 * Adds the base thetas that are still needed after a step to its slots.
 *
 * @param slots after the step, without base thetas
 * @param before theta and slots before the step
 * @param version before the step
 */
export function withBases<Vector>(
  slots: Readonly<Record<string, Vector>>,
  before: Readonly<Record<string, Vector>>,
  version: Version,
  { open }: Bases,
): Record<string, Vector> {
  const own = Object.entries(slots).filter(([name]) => !isBaseSlot(name))
  const bases = open.map((base) => [prefix + base, baseIn(before, version, base)] as const)
  return Object.fromEntries([...own, ...bases])
}

/** @param into receives the result, and may be `g` */
export function compensated(
  g: Float32Array,
  theta: Float32Array,
  base: Float32Array,
  lambda: number,
  into: Float32Array = new Float32Array(g.length),
): Float32Array {
  compute('into = g + lambda * g * g * (theta - base)', { g, theta, base, lambda }, { into })
  return into
}
