// A short run of five parameters, and outer states that hold its versions in memory or in a file.

import assert from 'node:assert/strict'
import { mkdtempSync, readdirSync, realpathSync, rmdirSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { assignmentId } from '../../../src/base/ids.js'
import { contentName } from '../../../src/base/node/content-name.js'
import { sha256 } from '../../../src/base/node/sha256.js'
import { copyOf } from '../../../src/base/vectors.js'
import type { LargeState } from '../../../src/peer/state/installing.js'
import { OuterStates } from '../../../src/peer/state/outer-states.js'
import type { Content } from '../../../src/peer/store/safetensors.js'
import type { StorableSnapshot } from '../../../src/peer/store/snapshot.js'
import type { ApplyEntry } from '../../../src/protocol/core/ledger/entries.js'
import { emptyLedger, type LedgerState } from '../../../src/protocol/core/ledger/ledger.js'
import { firstSnapshot, nextSnapshot, type Snapshot } from '../../../src/protocol/outer/snapshot.js'
import { codecs } from '../../../src/protocol/vectors/codec.js'
import { madeVectors, outerOptions } from '../../protocol/paper/made.js'
import { alice, exact } from '../fakes.js'

export const parameters = 5
const vector = madeVectors(3)
export const theta = vector(parameters, 1)
export const config = outerOptions({ learningRate: 0.5, bufferSize: 3, activation: 0.2 })
/** As much of the ledger as the outer state uses. */
export const ledgerAt = (version: number): LedgerState => ({ ...emptyLedger([100], alice), version })

interface Contribution {
  readonly entry: ApplyEntry
  readonly g: Float32Array
  readonly payload: Uint8Array
}

export function contributionOf(g: Float32Array): Contribution {
  const payload = codecs.fp32.encode(g)
  const settled = {
    kind: 'apply',
    codec: 'fp32',
    assignment: assignmentId(3),
    worker: alice,
    steps: 5,
    speed: 1,
    loss: 1,
  } as const
  return {
    entry: { ...settled, payload: contentName(payload), version: 1, staleness: 0, weight: 1 },
    g,
    payload,
  }
}

export const made = Array.from({ length: 9 }, () => contributionOf(vector(parameters, 1 / 4)))

/** The snapshots of a run that applies these contributions, by the plain implementation. */
export const expected: Snapshot[] = [firstSnapshot(theta, ledgerAt(0), { outer: config }, sha256)]
for (const [at, { entry, g }] of made.entries())
  expected.push(nextSnapshot(expected[at], entry, ledgerAt(at + 1), g, { outer: config }, sha256))
export async function thetaOf(states: OuterStates, version: number): Promise<Float32Array | undefined> {
  const held = await states.theta(version)
  return held && copyOf(held)
}

/** A snapshot with all its vectors in memory. */
export async function wholeOf(asked: Promise<StorableSnapshot | undefined>): Promise<Snapshot | undefined> {
  const snapshot = await asked
  if (snapshot === undefined) return undefined
  const read = async (vector: Float32Array | Content) =>
    vector instanceof Float32Array
      ? vector
      : new Float32Array((await vector.read(0, vector.bytes)).slice().buffer)
  const { theta, slots, phases } = snapshot.outer
  const named = Object.entries(slots).map(async ([name, slot]) => [name, await read(slot)] as const)
  const [values, entries] = await Promise.all([read(theta), Promise.all(named)])
  return { ...snapshot, outer: { theta: values, slots: Object.fromEntries(entries), phases } }
}

export const digestsOf = ({ digest, stateDigest }: Snapshot) => ({ digest, stateDigest })

type Rules = ConstructorParameters<typeof OuterStates>[0]

export const places = ['in memory', 'in a file'] as const
export type Place = (typeof places)[number]

/** Opens outer states for the tests of the current suite, and closes them afterwards. */
export function statesKept(where: Place) {
  const open: OuterStates[] = []
  const folder = mkdtempSync(join(tmpdir(), 'skein-vectors-'))
  let files = 0
  /** The file of a large state. In these tests either every state counts as large or none does. */
  const large = (): LargeState | null => {
    files += 1
    return where === 'in memory' ? null : { path: join(folder, `${files}`), parameters }
  }
  // One thread for all tests that found a run, since that replaces the previous state.
  const shared = new OuterStates({ outer: config, compression: exact }, undefined, undefined, large())
  function opened(rules: Partial<Rules> = {}, entry?: URL): OuterStates {
    const states = new OuterStates({ outer: config, compression: exact, ...rules }, entry, undefined, large())
    open.push(states)
    return states
  }
  async function founded(): Promise<OuterStates> {
    await shared.found(theta, ledgerAt(0))
    return shared
  }
  /** Applies the contributions up to a version. */
  async function takenTo(version: number): Promise<OuterStates> {
    const states = await founded()
    for (const [at, { entry, payload }] of made.slice(0, version).entries())
      await states.apply(entry, ledgerAt(at + 1), payload)
    return states
  }

  afterEach(async () => {
    for (const states of open.splice(0)) await states.close()
  })
  after(async () => {
    await shared.close()
    // The file disappears once the process has ended, however that happens.
    assert.deepEqual(readdirSync(folder), [])
    rmdirSync(folder)
  })

  /** How the paths of the newest state's files begin. */
  const newestPrefix = () => join(realpathSync(folder), `${files}.`)
  return { shared, opened, founded, takenTo, newestPrefix }
}
