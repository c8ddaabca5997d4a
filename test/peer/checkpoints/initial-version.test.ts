// Predicting a download from the run's initial parameters, so that matching chunks need not be transferred.

import assert from 'node:assert/strict'
import { sha256 } from '../../../src/base/node/sha256.js'
import { InitialVersion } from '../../../src/peer/checkpoints/initial-version.js'
import { headerOf } from '../../../src/peer/runtime/contents.js'
import { emptyLedger } from '../../../src/protocol/core/ledger/ledger.js'
import { firstSnapshot } from '../../../src/protocol/outer/snapshot.js'
import { bytesUnder } from '../../../src/protocol/vectors/vector.js'
import { outerOptions } from '../../protocol/paper/made.js'
import { alice } from '../fakes.js'
import { encodeSnapshot } from '../store/encoded.js'

describe('The first version of a run', () => {
  const parameters = 2 ** 21
  const outer = outerOptions({})
  const theta = Float32Array.from({ length: parameters }, (_, i) => i)
  const first = new InitialVersion(parameters, outer, async () => theta)

  it('is predicted locally, both as theta and as a snapshot without its header', async () => {
    assert.deepEqual((await first.deltaBase({ kind: 'theta', version: 0 })).deltaBase, bytesUnder(theta))
    const snapshot = encodeSnapshot(firstSnapshot(theta, emptyLedger([1], alice), { outer }, sha256))
    const { deltaBase } = await first.deltaBase({ kind: 'snapshot', version: 0 })
    assert.ok(typeof deltaBase === 'function')
    const { read } = deltaBase(snapshot.length)
    const cuts = [0, 3, 4_001, 6e6, 9e6, snapshot.length]
    const made = Buffer.concat(await Promise.all(cuts.slice(1).map((end, i) => read(cuts[i], end))))
    const header = snapshot.length - 3 * theta.byteLength
    assert.ok(header > 0 && Buffer.compare(made.subarray(header), snapshot.subarray(header)) === 0)
  })

  it('is predicted whole, once its header has been fetched', async () => {
    const snapshot = encodeSnapshot(firstSnapshot(theta, emptyLedger([1], alice), { outer }, sha256))
    const header = (await headerOf(snapshot)) ?? assert.fail()
    const { deltaBase } = await first.deltaBase({ kind: 'snapshot', version: 0 }, async () => header)
    assert.ok(typeof deltaBase === 'function' && header.length < 4_000)
    const { read } = deltaBase(snapshot.length)
    assert.ok(Buffer.concat([await read(0, 5), await read(5, snapshot.length)]).equals(snapshot))
  })

  it('is not computed for other versions, other content or a tiny model', async () => {
    const asked = new InitialVersion(parameters, outer, () => assert.fail('it is not needed'))
    assert.deepEqual(await asked.deltaBase({ kind: 'theta', version: 1 }), {})
    assert.deepEqual(await asked.deltaBase({ kind: 'corpus' }), {})
    const small = new InitialVersion(10_000, outer, () => assert.fail('it would save nothing'))
    assert.deepEqual(await small.deltaBase({ kind: 'theta', version: 0 }), {})
  })

  it('supplies the zeros of a later snapshot', async () => {
    const later = new InitialVersion(parameters, outer, () => assert.fail('its parameters have changed'))
    const { deltaBase } = await later.deltaBase({ kind: 'snapshot', version: 7 })
    assert.ok(typeof deltaBase === 'function')
    assert.deepEqual(await deltaBase(3e7).read(2e7, 2e7 + 8), new Uint8Array(8))
  })

  it('is also predicted for a small model, whose snapshot takes seconds on a slow link', async () => {
    const mini = new InitialVersion(320_000, outer, async () => theta.subarray(0, 320_000))
    assert.ok((await mini.deltaBase({ kind: 'snapshot', version: 0 })).deltaBase)
  })

  it('is downloaded if this peer cannot compute it, except for the zeros', async () => {
    const theirs = new InitialVersion(parameters, outer, async () => null)
    assert.deepEqual(await theirs.deltaBase({ kind: 'theta', version: 0 }), {})
    const { deltaBase } = await theirs.deltaBase({ kind: 'snapshot', version: 0 })
    assert.ok(typeof deltaBase === 'function')
    assert.deepEqual(await deltaBase(3e7).read(3e7 - 8, 3e7), new Uint8Array(8))
  })
})
