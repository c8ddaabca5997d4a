// A replica's outer steps, which have to be bit-identical to the plain ones on whole arrays, as simulations take them.

import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { type AssignmentId, assignmentId } from '../../../src/base/ids.js'
import { sha256 } from '../../../src/base/node/sha256.js'
import { tableOf } from '../../../src/base/table.js'
import type { TransferableState } from '../../../src/peer/state/outer-calls.js'
import { OuterSteps } from '../../../src/peer/state/outer-steps.js'
import type { ApplyEntry, Assignment } from '../../../src/protocol/core/ledger/entries.js'
import type { LedgerState } from '../../../src/protocol/core/ledger/ledger.js'
import { basesOf } from '../../../src/protocol/outer/delay-compensation.js'
import { outerOptimizer } from '../../../src/protocol/outer/optimizer.js'
import { nextSnapshot, type Snapshot, snapshotOf } from '../../../src/protocol/outer/snapshot.js'
import type { OuterConfig } from '../../../src/protocol/swarmfile/run-schema.js'
import { outerSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import { codecs, codecsOf } from '../../../src/protocol/vectors/codec.js'
import { maxWords } from '../../../src/protocol/vectors/formulas.js'
import { fragmentAt, maxFragments } from '../../../src/protocol/vectors/fragments.js'
import { outerOptions } from '../../protocol/paper/made.js'
import { anyFormulas } from '../../protocol/paper/user-formulas.js'
import { exact } from '../fakes.js'
import {
  anything,
  applied,
  applyTo,
  configs,
  exactly,
  finite,
  firstState,
  huge,
  largest,
  ledgerAt,
  outcomeOf,
  vectorOf,
} from './outer-cases.js'

/** Takes every step both as a replica and on whole arrays. */
function assertSameBits(
  config: OuterConfig,
  start: Snapshot,
  gs: readonly Float32Array[],
  weight: number,
  learningRate?: number,
) {
  const steps = new OuterSteps({ outer: config }, codecsOf(exact))
  steps.install(structuredClone(start.outer) as TransferableState, start.ledger.version, start.stateDigest)
  let plain = start
  for (const g of gs) {
    const version = plain.ledger.version + 1
    const expected = outcomeOf(() => {
      const entry = applied(weight, learningRate)
      plain = nextSnapshot(plain, entry, ledgerAt(version), g, { outer: config }, sha256)
      return plain
    })
    assert.equal(
      outcomeOf(() => applyTo(steps, version, g, weight, learningRate)),
      expected,
    )
  }
}

describe("A replica's step", () => {
  const lengths = fc.integer({ min: 1, max: 19 })
  const weights = fc.oneof(fc.constant(1), fc.double({ min: 0.001, max: 1, noNaN: true }))

  it('is bit-identical to the plain one for every method, including signed zeros and subnormal numbers', async () => {
    const cases = lengths.chain((length) =>
      fc.tuple(
        configs,
        vectorOf(length, finite),
        fc.array(vectorOf(length, finite), { minLength: 1, maxLength: 9 }),
        weights,
        // The learning rate given by the ledger, or the run's own.
        fc.option(fc.double({ min: 0, max: 0.1, noNaN: true }), { nil: undefined }),
      ),
    )
    await fc.assert(
      fc.property(cases, ([config, theta, gs, weight, learningRate]) => {
        const start = firstState(theta, config)
        assertSameBits(config, snapshotOf(start, ledgerAt(0), sha256), gs, weight, learningRate)
      }),
      { numRuns: 300 },
    )
  })

  it('is bit-identical to the plain one for any formulas of a user, or fails like it', async () => {
    const cases = lengths.chain((length) =>
      fc.array(vectorOf(length, finite), { minLength: 4, maxLength: 4 }),
    )
    await fc.assert(
      fc.property(anyFormulas, cases, weights, (formulas, [theta, ...gs], weight) => {
        const config = outerOptions({ method: 'formulas', formulas, bufferSize: 2 })
        assertSameBits(config, snapshotOf(firstState(theta, config), ledgerAt(0), sha256), gs, weight)
      }),
      { numRuns: 200 },
    )
  })

  it('handles the deepest and the longest formulas, and a number halfway between two floats', () => {
    const g = Float32Array.of(1, -2, 3)
    for (const step of [
      `theta = ${'-'.repeat(maxWords - 3)}g`,
      `theta = ${'sign('.repeat(20)}g${')'.repeat(20)}`,
      `${`g=g${'*t'.repeat(30)};`.repeat(31)}theta=g`,
      `theta = g * ${1 + 2 ** -24}`,
    ]) {
      const config = outerSchema.parse({ method: 'formulas', formulas: { step } })
      assertSameBits(config, snapshotOf(firstState(g, config), ledgerAt(0), sha256), [g], 1)
    }
  })

  it('fails like the plain one on overflow or NaN, and changes nothing', async () => {
    const cases = lengths.chain((length) =>
      fc.tuple(
        configs,
        fc.array(vectorOf(length, finite, huge), { minLength: 4, maxLength: 4 }),
        fc.array(vectorOf(length, finite, huge, anything), { minLength: 1, maxLength: 6 }),
        weights,
        fc.nat({ max: 4 }),
      ),
    )
    let broken = 0
    await fc.assert(
      fc.property(cases, ([config, [theta, ...vectors], gs, weight, phase]) => {
        const { slots } = outerOptimizer(config.method)
        const made = Object.fromEntries(slots.map((slot, i) => [slot, vectors[i]]))
        const cycle = slots.includes('buffer') ? phase % config.bufferSize : 0
        const start = snapshotOf({ theta, slots: made, phases: [cycle] }, ledgerAt(7), sha256)
        assertSameBits(config, start, gs, weight)
        const g = Float32Array.from(theta, () => largest)
        if (
          /the outer step to version \d+ failed/.test(
            outcomeOf(() => nextSnapshot(start, applied(1), ledgerAt(8), g, { outer: config }, sha256)),
          )
        )
          broken += 1
      }),
      { numRuns: 300 },
    )
    assert.ok(broken > 0)
  })
})

describe("A replica's step with delay compensation", () => {
  /** Rounds that workers start at the newest version and finish in any order. */
  const cases = fc.integer({ min: 1, max: 19 }).chain((length) =>
    fc.tuple(
      configs.map((config) => ({ ...config, compensation: 0.5 })),
      vectorOf(length, finite),
      fc.array(fc.tuple(fc.nat(3), vectorOf(length, finite)), { minLength: 1, maxLength: 12 }),
      fc.nat(11),
    ),
  )
  it('is bit-identical to the plain one, also after a snapshot', async () => {
    await fc.assert(
      fc.property(cases, ([config, theta, arrivals, restartAt]) => {
        const rules = { outer: config }
        const begun = () => new OuterSteps(rules, codecsOf(exact))
        let steps = begun()
        let plain = snapshotOf(firstState(theta, config), ledgerAt(0), sha256)
        steps.install(structuredClone(plain.outer) as TransferableState, 0, null)
        const basesOfWorkers = [0, 0, 0, 0]
        for (const [i, [worker, g]] of arrivals.entries()) {
          const version = i + 1
          const own = basesOfWorkers[worker]
          const open = basesOfWorkers.filter((_, other) => other !== worker)
          const rounds = open.map((base, at) => [assignmentId(at + 1), { base }])
          const ledger = {
            ...ledgerAt(version),
            open: tableOf(rounds as [AssignmentId, Assignment][]),
          } as LedgerState
          const entry = { ...applied(1), version, staleness: i - own } as ApplyEntry
          plain = nextSnapshot(plain, entry, ledger, g, rules, sha256)
          const bases = basesOf(entry, ledger)
          const made = steps.apply({ version, coded: exactly(g), weight: 1, bases, spare: null })
          assert.equal(made.stateDigest, plain.stateDigest)
          basesOfWorkers[worker] = version
          if (i !== restartAt) continue
          const slots = steps.slotsOf(made.stateDigest)
          assert.ok(slots !== null)
          steps = begun()
          assert.ok(made.theta !== null)
          steps.install({ theta: made.theta, slots, phases: made.phases }, version, made.stateDigest)
        }
      }),
      { numRuns: 200 },
    )
  })
})

describe("A replica's step on a fragment", () => {
  const fragmented = fc
    .tuple(fc.integer({ min: 5, max: 43 }), fc.integer({ min: 2, max: 4 }))
    .map(([length, count]): [number, number] => [length, Math.min(count, maxFragments(length))])
    .chain(([length, count]) =>
      fc.tuple(
        configs,
        fc.constant(count),
        vectorOf(length, finite),
        fc.array(fc.tuple(fc.nat(count - 1), vectorOf(length, finite, huge)), { minLength: 1, maxLength: 9 }),
      ),
    )

  it('is bit-identical to the plain one, whatever the fragments and their order', async () => {
    await fc.assert(
      fc.property(fragmented, ([config, count, theta, contributions]) => {
        const rules = { outer: config, fragments: { count, mixing: 0 } }
        const steps = new OuterSteps(rules, codecsOf(exact))
        let plain = snapshotOf(firstState(theta, config, count), ledgerAt(0), sha256)
        steps.install(structuredClone(plain.outer) as TransferableState, 0, plain.stateDigest)
        for (const [fragment, values] of contributions) {
          const version = plain.ledger.version + 1
          const { start, end } = fragmentAt(theta.length, count, fragment)
          const g = values.slice(start, end)
          const expected = outcomeOf(() => {
            const entry = { ...applied(1), fragment } as ApplyEntry
            plain = nextSnapshot(plain, entry, ledgerAt(version), g, rules, sha256)
            return plain
          })
          const bytes = codecs.fp32.encode(g)
          const coded = { codec: 'fp32', bytes } as const
          const take = () => steps.apply({ version, coded, fragment, weight: 1, spare: null })
          assert.equal(outcomeOf(take), expected)
        }
      }),
      { numRuns: 300 },
    )
  })

  it('rejects a payload with the wrong length, and a state with the wrong number of fragments', () => {
    const rules = { outer: outerOptions({}), fragments: { count: 2, mixing: 0 } }
    const steps = new OuterSteps(rules, codecsOf(exact))
    const whole = firstState(new Float32Array(10), rules.outer, 2) as TransferableState
    steps.install(structuredClone(whole), 0, null)
    const bytes = codecs.fp32.encode(new Float32Array(10))
    const coded = { codec: 'fp32', bytes } as const
    const params = { version: 1, coded, fragment: 1, weight: 1, spare: null }
    assert.throws(() => steps.apply(params), /6 values must have 24 bytes, but this one has 40/)
    assert.throws(
      () => steps.install({ ...whole, phases: [0] }, 0, null),
      /for 1 fragments, but the run has 2/,
    )
  })
})
