// Outer states that continue from snapshots and fetched thetas, and the snapshots that they return.

import assert from 'node:assert/strict'
import { closeSync, openSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import { hash } from '../../../src/base/ids.js'
import { contentName } from '../../../src/base/node/content-name.js'
import { sha256 } from '../../../src/base/node/sha256.js'
import { copyOf, keep } from '../../../src/base/vectors.js'
import { decodeSnapshot, saveSnapshot } from '../../../src/peer/store/snapshot.js'
import { type Snapshot, snapshotOf } from '../../../src/protocol/outer/snapshot.js'
import type { FetchedFile } from '../../../src/protocol/ports/mesh.js'
import { bytesUnder } from '../../../src/protocol/vectors/vector.js'
import { encodeSnapshot, loadWholeSnapshot } from '../store/encoded.js'
import { withFolder } from '../store/folders.js'
import {
  digestsOf,
  expected,
  ledgerAt,
  made,
  type Place,
  places,
  statesKept,
  theta,
  thetaOf,
  wholeOf,
} from './kept-states.js'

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

for (const where of places) describe(`Snapshots of outer states ${where}`, () => suite(where))

function suite(where: Place): void {
  const { opened, takenTo } = statesKept(where)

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
}
