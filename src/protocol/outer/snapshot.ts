// A snapshot is the whole outer state at a version, vectors and ledger. This file also takes the outer step
// from one snapshot to the next.

import type { Hash, Sha256, Version } from '../../base/ids.js'
import { UserError } from '../../base/user-error.js'
import type { ApplyEntry } from '../core/ledger/entries.js'
import type { LedgerState } from '../core/ledger/ledger.js'
import type { OuterConfig, RunConfig } from '../swarmfile/run-schema.js'
import { Checksum } from '../vectors/checksum.js'
import { digestVector } from '../vectors/digest.js'
import { firstNonFinite } from '../vectors/vector.js'
import { baseIn, basesOf, compensated, withBases } from './delay-compensation.js'
import { applyToFragment, fragmentCount, type WholeState, wholeOf } from './fragments.js'
import { isLarge } from './memory.js'
import { initialState, optimizerFor, optimizerIn } from './optimizer.js'
import type { StepOptions } from './strategy.js'

/** Settings that determine outer steps. */
export type OuterRules = Pick<RunConfig, 'outer' | 'fragments'>

/** Digests with which peers compare what they hold at a version. */
export interface StateDigests {
  /** Digest of theta alone. */
  readonly digest: Hash
  /** Digest of theta, all slots, phases and the version. */
  readonly stateDigest: Hash
}

export interface Snapshot extends StateDigests {
  readonly outer: WholeState
  /** Ledger state after the entry that produced this version, or after a later entry that did not change theta. */
  readonly ledger: LedgerState
}

/** The outer step overflowed. This happens on every machine, every time, as all compute the same bits. */
export class VersionBroken extends UserError {
  constructor(
    readonly version: Version,
    readonly what: string,
  ) {
    super(
      'training',
      `the outer step to version ${version} failed: ${what}`,
      'start a new run with a lower run.outer.learningRate, or correct run.outer.formulas if you use them; it can continue from the latest checkpoint (run.warmStart)',
    )
  }
}

export function snapshotOf(outer: WholeState, ledger: LedgerState, sha256: Sha256): Snapshot {
  return { outer, ledger, ...digestState(outer, ledger.version, sha256) }
}

/**
 * Computes both digests of a state. Hashing a large slot would take longer than its outer step, and only replicas
 * exchange slots, which trust each other. So it gets a checksum.
 */
export function digestState(
  { theta, slots, phases }: WholeState,
  version: Version,
  sha256: Sha256,
): StateDigests {
  const digestSlot = (slot: Float32Array) =>
    isLarge(slot.length) ? new Checksum().add(slot).value : digestVector(slot, sha256)
  const ofSlots = Object.entries(slots).map(([name, slot]) => [name, digestSlot(slot)] as const)
  return digestsOf(version, phases, digestVector(theta, sha256), Object.fromEntries(ofSlots), sha256)
}

/**
 * Computes both digests from those of the vectors. The second is the hash of a text with one line each for
 * the version, the phases, theta and every slot, ordered by name. This avoids copying the whole state and
 * hashing theta twice.
 */
export function digestsOf(
  version: Version,
  phases: readonly number[],
  theta: Hash,
  slots: Readonly<Record<string, Hash>>,
  sha256: Sha256,
): StateDigests {
  const lines = [`version ${version}`, `phase ${phases.join(' ')}`, `theta ${theta}`]
  for (const name of Object.keys(slots).sort()) lines.push(`slot ${name} ${slots[name]}`)
  return { digest: theta, stateDigest: sha256(new TextEncoder().encode(lines.join('\n'))) }
}

/** The start of a run: `theta` and an otherwise empty state. */
export function firstSnapshot(
  theta: Float32Array,
  ledger: LedgerState,
  { outer, fragments }: OuterRules,
  sha256: Sha256,
): Snapshot {
  const first = initialState(theta, optimizerIn(outer))
  return snapshotOf(wholeOf(first, fragmentCount({ fragments })), ledger, sha256)
}

/**
 * Takes the outer step of a committed entry.
 *
 * @param ledger state after the entry
 * @param g the pseudo-gradient of the entry's fragment
 * @throws VersionBroken if the result is not finite
 */
export function nextSnapshot(
  before: Snapshot,
  entry: ApplyEntry,
  ledger: LedgerState,
  g: Float32Array,
  rules: OuterRules,
  sha256: Sha256,
): Snapshot {
  const outer = apply(before.outer, entry, ledger, g, rules.outer)
  checkFinite(outer, ledger.version)
  return snapshotOf(outer, ledger, sha256)
}

/** @param learningRate set by the ledger for this step; defaults to that of the run */
export function optionsAt(
  outer: OuterConfig,
  learningRate = outer.learningRate,
  contribution?: StepOptions['contribution'],
): StepOptions {
  return { ...outer, learningRate, contribution }
}

function apply(
  state: WholeState,
  entry: ApplyEntry,
  ledger: LedgerState,
  g: Float32Array,
  outer: OuterConfig,
): WholeState {
  const { fragment = 0, weight, version } = entry
  const options = optionsAt(outer, entry.learningRate, entry)
  const optimizer = optimizerFor(options, entry.apart !== undefined, entry.tuned)
  const { compensation: lambda } = options
  if (lambda === 0) return applyToFragment(state, fragment, g, weight, optimizer, options)
  const before = { ...state.slots, theta: state.theta }
  const bases = basesOf(entry, ledger)
  const today = compensated(g, state.theta, baseIn(before, version - 1, bases.own), lambda)
  const next = applyToFragment(state, fragment, today, weight, optimizer, options)
  return { ...next, slots: withBases(next.slots, before, version - 1, bases) }
}

/** @throws VersionBroken naming the first value that is not finite, in theta or else in the slots */
export function checkFinite({ theta, slots }: Pick<WholeState, 'theta' | 'slots'>, version: Version): void {
  for (const [name, vector] of Object.entries({ theta, ...slots })) {
    const bad = firstNonFinite(vector)
    if (bad >= 0) throw new VersionBroken(version, `${name} would be ${vector[bad]} at parameter ${bad}`)
  }
}
