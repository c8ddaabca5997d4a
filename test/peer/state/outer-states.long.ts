// The versions that a replica holds, made in a separate thread.

import assert from 'node:assert/strict'
import { contentName } from '../../../src/base/node/content-name.js'
import { sha256 } from '../../../src/base/node/sha256.js'
import { copyOf, keep, sliceOf, type Vector } from '../../../src/base/vectors.js'
import { type OuterStates, spareFiles } from '../../../src/peer/state/outer-states.js'
import { OuterThreadDied } from '../../../src/peer/state/outer-thread.js'
import { firstSnapshot, nextSnapshot, VersionBroken } from '../../../src/protocol/outer/snapshot.js'
import { codecs } from '../../../src/protocol/vectors/codec.js'
import { fragmentAt } from '../../../src/protocol/vectors/fragments.js'
import { bytesUnder } from '../../../src/protocol/vectors/vector.js'
import { encodeSnapshot } from '../store/encoded.js'
import { openFiles } from '../store/folders.js'
import {
  config,
  contributionOf,
  digestsOf,
  expected,
  ledgerAt,
  made,
  type Place,
  parameters,
  places,
  statesKept,
  theta,
  thetaOf,
  wholeOf,
} from './kept-states.js'

for (const where of places) describe(`Outer states ${where}`, () => suite(where))

function suite(where: Place): void {
  const { shared, opened, founded, takenTo, newestPrefix } = statesKept(where)
  const program = (text: string) =>
    new URL(`data:text/javascript,import { parentPort } from 'node:worker_threads'; parentPort.${text}`)

  it('take the same steps as the plain implementation, in the order of the calls', async () => {
    const digests = await Promise.all([
      shared.found(theta, ledgerAt(0)),
      ...made.map(({ entry, payload }, at) => shared.apply(entry, ledgerAt(at + 1), payload)),
    ])
    assert.deepEqual(digests, expected.map(digestsOf))
  })

  it('decode a payload before taking its step', async () => {
    const compression = { codec: 'int4', density: 1 } as const
    const states = opened({ compression })
    await states.found(theta, ledgerAt(0))
    const { entry, g } = made[0]
    const payload = codecs.int4.encode(g)
    const coded = { ...entry, codec: 'int4', payload: contentName(payload) } as const
    const decoded = codecs.int4.decode(payload, parameters)
    const plain = nextSnapshot(expected[0], coded, ledgerAt(1), decoded, { outer: config }, sha256)
    assert.deepEqual(await states.apply(coded, ledgerAt(1), payload), digestsOf(plain))
  })

  it('take the same steps on fragments as the plain implementation, including uncompressed payloads', async () => {
    const rules = { outer: config, fragments: { count: 2, mixing: 0 } }
    const states = opened(rules)
    let plain = firstSnapshot(theta, ledgerAt(0), rules, sha256)
    assert.deepEqual(await states.found(theta, ledgerAt(0)), digestsOf(plain))
    for (const [at, fragment] of [1, 0, 1, 1, 0].entries()) {
      const { start, end } = fragmentAt(parameters, 2, fragment)
      const g = made[at].g.slice(start, end)
      const payload = codecs.fp32.encode(g)
      const entry = { ...made[at].entry, fragment, payload: contentName(payload) }
      plain = nextSnapshot(plain, entry, ledgerAt(at + 1), g, rules, sha256)
      assert.deepEqual(await states.apply(entry, ledgerAt(at + 1), payload), digestsOf(plain))
    }
    const kept = await wholeOf(states.snapshot(5))
    assert.deepEqual(kept, plain)
    const other = opened(rules)
    const { stateDigest } = await other.receive(encodeSnapshot(plain), plain.stateDigest)
    assert.equal(stateDigest, plain.stateDigest)
  })

  it('keep the thetas of six versions and the complete states of four', async () => {
    const states = await takenTo(9)
    for (const [version, { outer }] of expected.entries()) {
      assert.deepEqual(await thetaOf(states, version), version > 3 ? outer.theta : undefined)
      const whole = await wholeOf(states.snapshot(version))
      assert.deepEqual(whole, version > 5 ? expected[version] : undefined)
      if (where === 'in a file') continue
      const bytes = await states.encoded(version)
      if (version <= 5) assert.equal(bytes, undefined)
      else assert.deepEqual(bytes && Buffer.from(bytes), encodeSnapshot(expected[version]))
    }
  })

  /** Resolves once it has taken effect. */
  async function keepOnly(states: OuterStates, thetas: readonly number[], whole: readonly number[] = []) {
    states.keepOnly({
      theta: (version) => thetas.includes(version),
      state: (version) => whole.includes(version),
    })
    await new Promise(setImmediate)
  }

  it('drop the versions that are not needed, except the newest, and go on as before', async () => {
    const states = await takenTo(6)
    await keepOnly(states, [2], [4])
    await states.apply(made[6].entry, ledgerAt(7), made[6].payload)
    for (const [version, whole] of expected.entries()) {
      const theta = [2, 4, 6, 7].includes(version) ? whole.outer.theta : undefined
      assert.deepEqual(await thetaOf(states, version), theta)
      assert.deepEqual(
        await wholeOf(states.snapshot(version)),
        [4, 6, 7].includes(version) ? whole : undefined,
      )
    }
  })

  if (where === 'in a file') {
    it('leave a state readable while it is kept, however old it gets', async () => {
      const states = await takenTo(1)
      const release = states.keepState(1)
      const snapshot = states.snapshot(1)
      for (let at = 1; at < made.length; at++) {
        await states.apply(made[at].entry, ledgerAt(at + 1), made[at].payload)
        await keepOnly(states, [])
      }
      assert.deepEqual(await wholeOf(snapshot), expected[1])
      release()
      await assert.rejects(wholeOf(snapshot), /does not have version 1/)
    })

    it('have files only for the vectors in use and a few spare ones, and none for zeros or the pseudo-gradient', async function () {
      if (process.platform !== 'linux') this.skip()
      const states = opened()
      const prefix = newestPrefix()
      const count = async () => {
        // Any call waits for the files that are being discarded.
        await assert.rejects(states.apply(made[0].entry, ledgerAt(0), made[0].payload))
        return openFiles().filter((path) => path.startsWith(prefix)).length
      }
      await states.install(expected[0])
      assert.equal(await count(), 1)
      const release = keep((await states.theta(0)) ?? assert.fail())
      for (const [at, { entry, payload }] of made.entries())
        await states.apply(entry, ledgerAt(at + 1), payload)
      await keepOnly(states, [])
      // The kept theta, the newest, and its momentum.
      assert.equal(await count(), 3 + spareFiles)
      release()
      assert.equal(await count(), 2 + spareFiles)
      await states.close()
      assert.equal(await count(), 0)
    })
  }

  it('never change a theta that they have returned and that is kept', async () => {
    const states = await founded()
    const given = new Map<number, Vector>()
    for (const [at, { entry, payload }] of made.entries()) {
      if (at !== 1) given.set(at, (await states.theta(at)) ?? assert.fail(`version ${at} is missing`))
      for (const values of given.values()) keep(values)
      await states.apply(entry, ledgerAt(at + 1), payload)
    }
    await states.install(expected[2])
    await states.apply(made[2].entry, ledgerAt(3), made[2].payload)
    for (const [version, values] of given)
      assert.deepEqual(await copyOf(values), expected[version].outer.theta)
  })

  it('serve a theta for as long as the transfer takes', async () => {
    const states = await founded()
    const given = (await states.thetaBytes(0)) ?? assert.fail()
    for (const [at, { entry, payload }] of made.entries())
      await states.apply(entry, ledgerAt(at + 1), payload)
    assert.deepEqual(
      'read' in given ? await given.read(3, 17) : given.subarray(3, 17),
      bytesUnder(theta).subarray(3, 17),
    )
  })

  if (where === 'in a file')
    it('refuse to read or keep an old theta once nobody keeps it', async () => {
      const states = await founded()
      const first = (await states.theta(0)) ?? assert.fail()
      const [one, other] = [keep(first), keep(first)]
      one()
      for (const [at, { entry, payload }] of made.entries())
        await states.apply(entry, ledgerAt(at + 1), payload)
      assert.deepEqual(await sliceOf(first, 1, 3), theta.subarray(1, 3))
      other()
      await assert.rejects(sliceOf(first, 1, 3), /does not have version 0/)
      assert.throws(() => keep(first), /does not have version 0/)
    })

  it('continue after a broken version from the one before, and report what broke', async () => {
    const states = await takenTo(1)
    const { entry, payload } = contributionOf(new Float32Array(parameters).fill(3e38))
    await assert.rejects(
      states.apply({ ...entry, weight: 3 }, ledgerAt(2), payload),
      (error) =>
        error instanceof VersionBroken &&
        /version 2 .* theta would be -Infinity at parameter 0/.test(error.message) &&
        /lower run.outer.learningRate/.test(error.remedy),
    )
    assert.equal(await states.theta(2), undefined)
    assert.deepEqual(await states.apply(made[1].entry, ledgerAt(2), made[1].payload), digestsOf(expected[2]))
  })

  it('reject a payload that has the wrong length, and a version that does not follow', async () => {
    const states = await founded()
    const [{ entry, payload }] = made
    await assert.rejects(
      states.apply(entry, ledgerAt(1), payload.subarray(4)),
      /20 bytes, but this one has 16/,
    )
    await assert.rejects(states.apply(entry, ledgerAt(2), payload), /does not have version 1/)
    await assert.rejects(opened().apply(entry, ledgerAt(1), payload), /does not have version 0/)
    assert.deepEqual(await states.apply(entry, ledgerAt(1), payload), digestsOf(expected[1]))
  })

  it('accept a payload that starts at any byte of its buffer', async () => {
    const states = await founded()
    const [{ entry, payload }] = made
    const shifted = new Uint8Array(payload.length + 1)
    shifted.set(payload, 1)
    assert.deepEqual(await states.apply(entry, ledgerAt(1), shifted.subarray(1)), digestsOf(expected[1]))
  })

  it('serve fetched thetas without a thread', async () => {
    const states = opened({}, program(`on('message', () => process.exit(7))`))
    states.holdTheta(4, theta)
    assert.equal(await states.theta(4), theta)
    states.holdTheta(10, theta)
    assert.equal(await states.theta(4), undefined)
  })

  it('reject every call once the thread has died, with the reason and a remedy', async () => {
    for (const [text, why] of [
      [`on('message', () => process.exit(7))`, /exited with code 7/],
      [`on('message', () => { throw new Error('error 7') })`, /error 7/],
    ] as const) {
      const states = opened({}, program(text))
      const died = (error: unknown) =>
        error instanceof OuterThreadDied && why.test(error.message) && /--resume/.test(error.remedy)
      await assert.rejects(states.found(theta, ledgerAt(0)), died)
      await assert.rejects(states.found(theta, ledgerAt(0)), died)
    }
  })

  it('reject pending and later calls when they are closed', async () => {
    const states = opened({}, program(`on('message', () => {})`))
    const founding = states.found(theta, ledgerAt(0))
    const rejected = assert.rejects(founding, /closed/)
    await new Promise(setImmediate)
    await states.close()
    await rejected
    await assert.rejects(states.found(theta, ledgerAt(0)), /closed/)
    const unused = opened()
    await unused.close()
    await assert.rejects(unused.found(theta, ledgerAt(0)), /closed/)
  })
}
