// The steps of the outer state: what they keep, and what they reject.

import assert from 'node:assert/strict'
import { hash } from '../../../src/base/ids.js'
import { sha256 } from '../../../src/base/node/sha256.js'
import type { TransferableState, TransferableVector } from '../../../src/peer/state/outer-calls.js'
import { OuterSteps } from '../../../src/peer/state/outer-steps.js'
import { digestState, nextSnapshot, snapshotOf } from '../../../src/protocol/outer/snapshot.js'
import { type CodecName, codecsOf } from '../../../src/protocol/vectors/codec.js'
import { fragmentAt, lengthOf } from '../../../src/protocol/vectors/fragments.js'
import { tileValues } from '../../../src/protocol/vectors/workspace.js'
import { madeVectors, outerOptions } from '../../protocol/paper/made.js'
import { exact } from '../fakes.js'
import { applied, applyTo, exactly, firstState, ledgerAt } from './outer-cases.js'

describe('The steps of the outer state', () => {
  const made = madeVectors(11)
  const vector = (length: number, scale: number): TransferableVector => new Float32Array(made(length, scale))
  const config = outerOptions({ bufferSize: 3, activation: 0.2 })
  const theta = vector(5, 1)
  const begun = () => {
    const steps = new OuterSteps({ outer: config }, codecsOf(exact))
    steps.install({ theta, slots: {}, phases: [0] }, 0, null)
    return steps
  }

  it('keep thetas and the slots of four versions unchanged', () => {
    const steps = begun()
    const thetas = [theta]
    const digests = [digestState(firstState(theta, config), 0, sha256).stateDigest]
    for (let version = 1; version <= 9; version++) {
      const next = applyTo(steps, version, vector(5, 1), 1)
      thetas.push(next.theta ?? assert.fail('it is in a file'))
      digests.push(next.stateDigest)
      for (const [held, stateDigest] of digests.entries()) {
        const slots = steps.slotsOf(stateDigest)
        assert.equal(slots !== null, held > version - 4, `${held} at ${version}`)
        if (slots === null) continue
        const outer = { theta: thetas[held], slots, phases: [held % 3] }
        assert.equal(digestState(outer, held, sha256).stateDigest, stateDigest)
      }
    }
  })

  it('merge what a worker trained by itself, bit-identical to the plain implementation, and leave the momentum alone', () => {
    const steps = begun()
    const first = applyTo(steps, 1, vector(5, 1), 1)
    const way = vector(5, 0.3)
    const made = steps.apply({ version: 2, coded: exactly(way), weight: 0.3, isApart: true, spare: null })
    const before = first.theta ?? assert.fail('it is in a file')
    const share = Math.fround(0.3)
    assert.deepEqual(
      made.theta,
      before.map((value, i) => value - Math.fround(share * way[i])),
    )
    assert.deepEqual(steps.slotsOf(made.stateDigest), steps.slotsOf(first.stateDigest))
    assert.deepEqual(made.phases, first.phases)
  })

  it('reuse a returned buffer for a theta', () => {
    const steps = begun()
    const spare = vector(5, 1)
    const g = vector(5, 1)
    const { theta: next } = steps.apply({
      version: 1,
      coded: exactly(g),
      weight: 1,
      spare,
    })
    assert.equal(next?.buffer, spare.buffer)
    steps.prepare()
    assert.notEqual(applyTo(steps, 2, g, 1).theta?.buffer, spare.buffer)
  })

  it('reject a state with the wrong digest or from another optimizer, and continue from the previous one', () => {
    const steps = begun()
    const slots = { momentum: vector(5, 1), buffer: vector(5, 1) }
    assert.throws(
      () => steps.install({ theta, slots, phases: [1] }, 4, hash('00')),
      /its digest is .*, not 00/,
    )
    const foreign = { velocity: vector(5, 1) }
    assert.throws(
      () => steps.install({ theta, slots: foreign, phases: [1] }, 4, null),
      /has no slot velocity/,
    )
    const short = { momentum: vector(4, 1) }
    assert.throws(
      () => steps.install({ theta, slots: short, phases: [1] }, 4, null),
      /4 values, but theta has 5/,
    )
    assert.deepEqual(applyTo(steps, 1, vector(5, 1), 1).phases, [1])
  })

  it('take the same step from an encoded payload as the plain implementation from its decoded values, across tiles', () => {
    const length = tileValues + 9_001
    const theta = vector(length, 1)
    for (const codec of codecsOf({ codec: 'auto', density: 0.1 }).values()) {
      const config = outerOptions({ learningRate: 0.5, bufferSize: 3 })
      const steps = new OuterSteps({ outer: config }, new Map([[codec.name, codec]]))
      const start = snapshotOf(firstState(theta, config), ledgerAt(0), sha256)
      steps.install(structuredClone(start.outer) as TransferableState, 0, start.stateDigest)
      const bytes = codec.encode(vector(length, 1))
      const coded = { codec: codec.name, bytes }
      const { stateDigest } = steps.apply({
        version: 1,
        coded,
        weight: 1,
        spare: null,
      })
      const g = codec.decode(bytes, length)
      const plain = nextSnapshot(start, applied(1), ledgerAt(1), g, { outer: config }, sha256)
      assert.equal(stateDigest, plain.stateDigest, codec.name)
    }
  })

  it('take steps on fragments that begin and end within tiles like the plain implementation', () => {
    const [length, rules] = [3 * tileValues + 7, { outer: config, fragments: { count: 2, mixing: 0 } }]
    const steps = new OuterSteps(rules, codecsOf(exact))
    let plain = snapshotOf(firstState(vector(length, 1), config, 2), ledgerAt(0), sha256)
    steps.install(structuredClone(plain.outer) as TransferableState, 0, plain.stateDigest)
    for (const [i, fragment] of [1, 0, 1, 1].entries()) {
      const g = vector(lengthOf(fragmentAt(length, 2, fragment)), 1)
      plain = nextSnapshot(plain, { ...applied(1), fragment }, ledgerAt(i + 1), g, rules, sha256)
      const made = steps.apply({ version: i + 1, coded: exactly(g), fragment, weight: 1, spare: null })
      assert.equal(made.stateDigest, plain.stateDigest)
    }
  })

  it('reject encoded bytes with the wrong length or codec, and change nothing', () => {
    const steps = begun()
    const bytes = new Uint8Array(21)
    const take = (codec: CodecName) =>
      steps.apply({ version: 1, coded: { codec, bytes }, weight: 1, spare: null })
    assert.throws(() => take('fp32'), /5 values must have 20 bytes, but this one has 21/)
    assert.throws(() => take('int8'), /this run does not allow the codec int8/)
    assert.deepEqual(applyTo(steps, 1, vector(5, 1), 1).phases, [1])
  })

  it('reject a step that does not follow', () => {
    const steps = begun()
    const g = vector(5, 1)
    assert.throws(() => applyTo(steps, 2, g, 1), /does not have version 1/)
    assert.deepEqual(applyTo(steps, 1, g, 1).phases, [1])
  })
})
