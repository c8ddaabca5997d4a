// The versions that a replica holds, made in a separate thread.

import assert from 'node:assert/strict'
import {
  closeSync,
  mkdtempSync,
  openSync,
  readdirSync,
  realpathSync,
  rmdirSync,
  writeFileSync,
} from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { assignmentId, hash } from '../../../src/base/ids.js'
import { contentName } from '../../../src/base/node/content-name.js'
import { sha256 } from '../../../src/base/node/sha256.js'
import { copyOf, keep, sliceOf, type Vector } from '../../../src/base/vectors.js'
import type { LargeState } from '../../../src/peer/state/installing.js'
import { OuterStates } from '../../../src/peer/state/outer-states.js'
import { OuterThreadDied } from '../../../src/peer/state/outer-thread.js'
import type { Content } from '../../../src/peer/store/safetensors.js'
import { decodeSnapshot, type StorableSnapshot, saveSnapshot } from '../../../src/peer/store/snapshot.js'
import type { ApplyEntry } from '../../../src/protocol/core/ledger/entries.js'
import { emptyLedger, type LedgerState } from '../../../src/protocol/core/ledger/ledger.js'
import {
  firstSnapshot,
  nextSnapshot,
  type Snapshot,
  snapshotOf,
  VersionBroken,
} from '../../../src/protocol/outer/snapshot.js'
import type { FetchedFile } from '../../../src/protocol/ports/mesh.js'
import { type CodecChoice, codecs } from '../../../src/protocol/vectors/codec.js'
import { fragmentAt } from '../../../src/protocol/vectors/fragments.js'
import { bytesUnder } from '../../../src/protocol/vectors/vector.js'
import { madeVectors, outerOptions } from '../../protocol/paper/made.js'
import { alice, exact } from '../fakes.js'
import { encodeSnapshot, loadWholeSnapshot } from '../store/encoded.js'
import { openFiles, withFolder } from '../store/folders.js'

const parameters = 5
const vector = madeVectors(3)
const theta = vector(parameters, 1)
const config = outerOptions({ learningRate: 0.5, bufferSize: 3, activation: 0.2 })
/** As much of the ledger as the outer state uses. */
const ledgerAt = (version: number): LedgerState => ({ ...emptyLedger([100], alice), version })

interface Contribution {
  readonly entry: ApplyEntry
  readonly g: Float32Array
  readonly payload: Uint8Array
}

function contributionOf(g: Float32Array): Contribution {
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

const made = Array.from({ length: 9 }, () => contributionOf(vector(parameters, 1 / 4)))

/** The snapshots of a run that applies these contributions, by the plain implementation. */
const expected: Snapshot[] = [firstSnapshot(theta, ledgerAt(0), { outer: config }, sha256)]
for (const [at, { entry, g }] of made.entries())
  expected.push(nextSnapshot(expected[at], entry, ledgerAt(at + 1), g, { outer: config }, sha256))
/** Bytes as the network leaves them in a file, which counts how often it is closed. */
function fetchedIn(folder: string, bytes: Uint8Array): FetchedFile & { closed: number } {
  const path = join(folder, contentName(bytes))
  writeFileSync(path, bytes)
  const file = {
    bytes: bytes.length,
    descriptor: openSync(path, 'r'),
    read: (start: number, end: number) => bytes.subarray(start, end),
    closed: 0,
    close: () => {
      file.closed++
      closeSync(file.descriptor)
    },
  }
  return file
}

async function thetaOf(states: OuterStates, version: number): Promise<Float32Array | undefined> {
  const held = await states.theta(version)
  return held && copyOf(held)
}

/** A snapshot with all its vectors in memory. */
async function wholeOf(asked: Promise<StorableSnapshot | undefined>): Promise<Snapshot | undefined> {
  const snapshot = await asked
  if (snapshot === undefined) return undefined
  const read = async (vector: Float32Array | Content) =>
    vector instanceof Float32Array
      ? vector
      : new Float32Array((await vector.read(0, vector.bytes)).slice().buffer)
  const { theta, slots, phases } = snapshot.outer
  const named = Object.entries(slots).map(async ([name, slot]) => [name, await read(slot)] as const)
  const outer = { theta: await read(theta), slots: Object.fromEntries(await Promise.all(named)), phases }
  return { ...snapshot, outer }
}

const digestsOf = ({ digest, stateDigest }: Snapshot) => ({ digest, stateDigest })

for (const where of ['in memory', 'in a file'] as const) describe(`Outer states ${where}`, () => suite(where))

function suite(where: 'in memory' | 'in a file'): void {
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
  function opened(options = config, entry?: URL, compression: CodecChoice = exact): OuterStates {
    const states = new OuterStates({ outer: options, compression }, entry, undefined, large())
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
  const program = (text: string) =>
    new URL(`data:text/javascript,import { parentPort } from 'node:worker_threads'; parentPort.${text}`)

  afterEach(async () => {
    for (const states of open.splice(0)) await states.close()
  })
  after(async () => {
    await shared.close()
    // The file disappears once the process has ended, however that happens.
    assert.deepEqual(readdirSync(folder), [])
    rmdirSync(folder)
  })

  it('take the same steps as the plain implementation, in the order of the calls', async () => {
    const digests = await Promise.all([
      shared.found(theta, ledgerAt(0)),
      ...made.map(({ entry, payload }, at) => shared.apply(entry, ledgerAt(at + 1), payload)),
    ])
    assert.deepEqual(digests, expected.map(digestsOf))
  })

  it('decode a payload before taking its step', async () => {
    const compression = { codec: 'int4', density: 1 } as const
    const states = opened(config, undefined, compression)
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
    const states = new OuterStates({ ...rules, compression: exact }, undefined, undefined, large())
    open.push(states)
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
    const other = new OuterStates({ ...rules, compression: exact }, undefined, undefined, large())
    open.push(other)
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

    it('have files only for the vectors in use, and none for zeros or the pseudo-gradient', async function () {
      if (process.platform !== 'linux') this.skip()
      const states = opened()
      const prefix = join(realpathSync(folder), `${files}.`)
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
      assert.equal(await count(), 3)
      release()
      assert.equal(await count(), 2)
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

  it('reject a payload that does not match its entry, and a version that does not follow', async () => {
    const states = await founded()
    const [{ entry, payload }, other] = made
    await assert.rejects(states.apply(entry, ledgerAt(1), other.payload), /does not match its hash/)
    await assert.rejects(
      states.apply(entry, ledgerAt(1), payload.subarray(4)),
      where === 'in memory' ? /16 bytes, .* 20/ : /does not match its hash/,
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

  it('continue from a snapshot, which remains unchanged', async () => {
    const states = await takenTo(3)
    const snapshot = { ...expected[7], outer: structuredClone(expected[7].outer) }
    assert.deepEqual(await states.install(snapshot), digestsOf(expected[7]))
    assert.equal(await states.snapshot(3), undefined)
    const { entry, payload } = made[7]
    assert.deepEqual(await states.apply(entry, ledgerAt(8), payload), digestsOf(expected[8]))
    assert.deepEqual(snapshot, expected[7])
  })

  it('drop later thetas when they continue from an earlier snapshot', async () => {
    const states = await takenTo(6)
    await states.install(expected[4])
    // In a file its place may have been reused by then.
    assert.deepEqual(await thetaOf(states, 3), where === 'in memory' ? expected[3].outer.theta : undefined)
    assert.deepEqual(await thetaOf(states, 4), expected[4].outer.theta)
    assert.equal(await states.theta(5), undefined)
  })

  it('continue from a snapshot that was fetched to a file, unless it is cut short', () =>
    withFolder(async (folder) => {
      const states = opened()
      const { stateDigest } = expected[5]
      const bytes = encodeSnapshot(expected[5])
      const [whole, cut] = [fetchedIn(folder, bytes), fetchedIn(folder, bytes.subarray(0, -1))]
      await assert.rejects(states.receive(cut, stateDigest), /its tensors take up/)
      assert.deepEqual(await states.ledgerIn(whole), ledgerAt(5))
      await states.receive(whole, stateDigest)
      for (const file of [whole, cut]) file.close()
      assert.deepEqual(await wholeOf(states.snapshot(5)), expected[5])
    }))

  if (where === 'in a file')
    it('leave two fetched thetas in their files, and close the others once nobody keeps them', () =>
      withFolder(async (folder) => {
        const states = opened()
        const files = [0, 1, 2, 3].map((version) =>
          fetchedIn(folder, bytesUnder(expected[version].outer.theta)),
        )
        await states.takeTheta(0, files[0])
        const first = (await states.theta(0)) ?? assert.fail()
        const release = keep(first)
        for (const version of [1, 2, 3]) await states.takeTheta(version, files[version])
        assert.deepEqual(
          files.map(({ closed }) => closed),
          [0, 1, 0, 0],
        )
        assert.deepEqual(await copyOf(first), expected[0].outer.theta)
        assert.deepEqual(await thetaOf(states, 3), expected[3].outer.theta)
        release()
        await states.close()
        assert.deepEqual(
          files.map(({ closed }) => closed),
          [1, 1, 1, 1],
        )
      }))

  it('continue from the bytes of a snapshot', async () => {
    const states = opened()
    const { stateDigest } = expected[5]
    const bytes = encodeSnapshot(expected[5])
    assert.deepEqual(await states.receive(bytes, stateDigest), {
      ledger: ledgerAt(5),
      ...digestsOf(expected[5]),
    })
    const { entry, payload } = made[5]
    assert.deepEqual(await states.apply(entry, ledgerAt(6), payload), digestsOf(expected[6]))
  })

  it('never return a snapshot that mixes two histories', async () => {
    const states = await takenTo(5)
    const other = snapshotOf(expected[7].outer, ledgerAt(5), sha256)
    const receiving = states.receive(encodeSnapshot(other), other.stateDigest)
    const asked: Promise<Snapshot | undefined>[] = []
    // Before the thread receives the other history, between then and its answer, and afterwards.
    for (let turn = 0; turn < 50; turn++) {
      asked.push(wholeOf(states.snapshot(5)).catch(() => undefined))
      await Promise.resolve()
    }
    await receiving
    asked.push(wholeOf(states.snapshot(5)).catch(() => undefined))
    const given = (await Promise.all(asked)).filter((snapshot) => snapshot !== undefined)
    for (const snapshot of given)
      assert.ok([expected[5], other].some((one) => isDeepStrictEqual(snapshot, one)))
    // At least the last one. In memory, the thread may have other slots by the time it is asked for them; a
    // file may be read in time.
    assert.ok(given.length > (where === 'in memory' ? 1 : 0))
    if (where === 'in memory') assert.ok(asked.length > given.length)
  })

  it('reject a snapshot with the wrong digest, or bytes that are not one, and keep their state', async () => {
    const states = await takenTo(2)
    const bytes = encodeSnapshot(expected[5])
    await assert.rejects(states.receive(bytes, expected[4].stateDigest), /its digest is .*, not /)
    await assert.rejects(states.receive(bytes.subarray(1), expected[5].stateDigest), /header/)
    await assert.rejects(states.install({ ...expected[5], stateDigest: hash('00') }), /, not 00/)
    const { entry, payload } = made[2]
    assert.deepEqual(await states.apply(entry, ledgerAt(3), payload), digestsOf(expected[3]))
  })

  it('return a snapshot that can be saved and loaded again while steps continue', () =>
    withFolder(async (folder) => {
      const states = await takenTo(2)
      const snapshot = (await states.snapshot(2)) ?? assert.fail('version 2 is missing')
      const { entry, payload } = made[2]
      await Promise.all([saveSnapshot(folder, snapshot), states.apply(entry, ledgerAt(3), payload)])
      assert.deepEqual((await loadWholeSnapshot(folder))?.snapshot, expected[2])
      if (where === 'in a file') return
      const { outer, ledger } = decodeSnapshot(
        (await states.encoded(3)) ?? assert.fail('version 3 is missing'),
      )
      assert.deepEqual(snapshotOf(outer, ledger, sha256), expected[3])
    }))

  it('stay intact if downloads arrive that began before the peer was a replica', async () => {
    const states = await takenTo(1)
    const exactly = await states.encoded(1)
    for (const version of [1, 20]) {
      await states.takeTheta(version, new Uint8Array(theta.byteLength), false)
      assert.deepEqual(await states.encoded(1), exactly)
    }
  })

  it('serve fetched thetas without a thread', async () => {
    const states = opened(config, program(`on('message', () => process.exit(7))`))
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
      const states = opened(config, program(text))
      const died = (error: unknown) =>
        error instanceof OuterThreadDied && why.test(error.message) && /--resume/.test(error.remedy)
      await assert.rejects(states.found(theta, ledgerAt(0)), died)
      await assert.rejects(states.found(theta, ledgerAt(0)), died)
    }
  })

  it('reject pending and later calls when they are closed', async () => {
    const states = opened(config, program(`on('message', () => {})`))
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
