// What a peer stores of the outer state: checkpoints and snapshots.

import assert from 'node:assert/strict'
import { open, readdir } from 'node:fs/promises'
import { join } from 'node:path'
import { hash, peerId } from '../../../src/base/ids.js'
import { sliceOf } from '../../../src/base/vectors.js'
import {
  type CheckpointMetadata,
  latestCheckpoint,
  loadCheckpoint,
  pruneCheckpoints,
  saveCheckpoint,
} from '../../../src/peer/checkpoints/checkpoints.js'
import { encodeSafetensors } from '../../../src/peer/store/safetensors.js'
import { writeSafetensors } from '../../../src/peer/store/safetensors-file.js'
import {
  decodeSnapshot,
  fetchedSnapshot,
  loadSnapshot,
  openSnapshot,
  saveSnapshot,
} from '../../../src/peer/store/snapshot.js'
import { versionPath } from '../../../src/peer/store/versioned-files.js'
import { emptyLedger } from '../../../src/protocol/core/ledger/ledger.js'
import { ledgerToJson } from '../../../src/protocol/core/ledger/stored.js'
import type { Snapshot } from '../../../src/protocol/outer/snapshot.js'
import { layOut } from '../../../src/protocol/vectors/layout.js'
import { bytesUnder } from '../../../src/protocol/vectors/vector.js'
import { encodeSnapshot, loadWholeSnapshot } from './encoded.js'
import { flipBit, withFolder } from './folders.js'

const ramp = (length: number, start = 0): Float32Array =>
  Float32Array.from({ length }, (_, i) => start + i / 3)

const layout = layOut([
  { name: 'embedding', shape: [4, 3], decayed: true },
  { name: 'gain', shape: [3], decayed: false },
])
const metadata = (version: number): CheckpointMetadata => {
  return { run: 'abc', version, model: { preset: 'nano', layers: 2 }, tokenizer: 'byte', loss: version / 8 }
}

describe('A checkpoint', () => {
  it('returns its parameters and metadata', () =>
    withFolder(async (folder) => {
      const theta = ramp(layout.size)
      const path = await saveCheckpoint(folder, theta, layout, metadata(12))
      assert.equal(path, join(folder, 'version-000012.safetensors'))
      const loaded = await loadCheckpoint(path, (found) => {
        assert.deepEqual(found, metadata(12))
        return layout
      })
      assert.deepEqual(loaded, { theta, metadata: metadata(12) })
    }))

  it('keeps a missing loss missing', () =>
    withFolder(async (folder) => {
      const path = await saveCheckpoint(folder, ramp(15), layout, { ...metadata(1), loss: null })
      assert.equal((await loadCheckpoint(path, () => layout)).metadata?.loss, null)
    }))

  it('replaces older ones, so that only the newest few stay', () =>
    withFolder(async (folder) => {
      const checkpoints = join(folder, 'checkpoints')
      assert.equal(await latestCheckpoint(checkpoints), null)
      for (const version of [8, 9, 10, 1_000_000]) {
        await saveCheckpoint(checkpoints, ramp(15), layout, metadata(version))
      }
      await pruneCheckpoints(checkpoints, { keep: 2, older: 0, everyVersions: 1 })
      assert.deepEqual((await readdir(checkpoints)).sort(), [
        'version-000010.safetensors',
        'version-1000000.safetensors',
      ])
      assert.equal(await latestCheckpoint(checkpoints), join(checkpoints, 'version-1000000.safetensors'))
    }))

  it('of a different model is refused, and the message says what differs', () =>
    withFolder(async (folder) => {
      const path = await saveCheckpoint(folder, ramp(15), layout, metadata(1))
      const as = (...specs: [string, number[]][]) =>
        loadCheckpoint(path, () => layOut(specs.map(([name, shape]) => ({ name, shape, decayed: true }))))
      await assert.rejects(as(['embedding', [4, 3]], ['gain', [3]], ['bias', [3]]), /it has no tensor bias/)
      await assert.rejects(
        as(['embedding', [3, 4]], ['gain', [3]]),
        /embedding has shape \[4, 3\], not \[3, 4\]/,
      )
      await assert.rejects(as(['embedding', [4, 3]]), /this model has no tensor gain/)
    }))

  it('from another program has parameters but no metadata', () =>
    withFolder(async (folder) => {
      const path = join(folder, 'model.safetensors')
      const tensors = [
        { name: 'gain', shape: [3], data: ramp(3) },
        { name: 'embedding', shape: [4, 3], data: ramp(12, 50) },
      ]
      await writeSafetensors(path, tensors, { format: 'pt' })
      const { theta, metadata: found } = await loadCheckpoint(path, () => layout)
      assert.equal(found, null)
      assert.deepEqual(theta, Float32Array.of(...ramp(12, 50), ...ramp(3)))
    }))
})

function snapshotAt(version: number): Snapshot {
  return {
    ledger: { ...emptyLedger([10, 20], peerId('ada')), version, index: version * 3 },
    outer: {
      theta: ramp(100, version),
      slots: { momentum: ramp(100), buffer: ramp(100, -version) },
      phases: [2, 0, 1],
    },
    digest: hash('d'.repeat(64)),
    stateDigest: hash('e'.repeat(64)),
  }
}

describe('A snapshot of more than 4 GiB', () => {
  it('is served and read in slices', () =>
    withFolder(async (folder) => {
      const length = 400e6
      const names = ['theta', 'slot.momentum', 'slot.buffer']
      const spans = names.map((name, i) => [
        name,
        { dtype: 'F32', shape: [length], data_offsets: [4 * length * i, 4 * length * (i + 1)] },
      ])
      const ledger = ledgerToJson(emptyLedger([1], peerId('ada')))
      const __metadata__ = { ledger, phase: '0', digest: 'aa', stateDigest: 'bb' }
      const header = Buffer.from(JSON.stringify({ __metadata__, ...Object.fromEntries(spans) }))
      const last = bytesUnder(ramp(3, 1))
      const bytes = 8 + header.length + 3 * 4 * length
      // Everything but the last values is a hole.
      const file = await open(versionPath(folder, 1), 'w+')
      await file.write(Buffer.concat([Buffer.from(BigUint64Array.of(BigInt(header.length)).buffer), header]))
      await file.write(last, 0, last.length, bytes - last.length)
      const served = (await openSnapshot(folder, 1)) ?? assert.fail()
      assert.deepEqual(await served.read(served.bytes - last.length, served.bytes), last)
      const { outer } = await fetchedSnapshot({ ...served, descriptor: file.fd })
      assert.deepEqual(await sliceOf(outer.slots.buffer, length - 3, length), ramp(3, 1))
      served.close()
      await file.close()
    }))
})

describe('A snapshot', () => {
  it('returns its ledger, vectors, phase and digests, and the newest two are kept', () =>
    withFolder(async (folder) => {
      const snapshots = join(folder, 'snapshots')
      assert.equal(await loadSnapshot(snapshots), null)
      for (const version of [0, 5, 7]) await saveSnapshot(snapshots, snapshotAt(version))
      assert.deepEqual(await loadWholeSnapshot(snapshots), { snapshot: snapshotAt(7), damaged: [] })
      assert.equal((await readdir(snapshots)).length, 2)
    }))

  it('that is damaged anywhere is skipped in favour of the previous one, and reported', () =>
    withFolder(async (folder) => {
      for (const byteFromEnd of [1, 500, 1300, 1700]) {
        for (const version of [5, 7]) await saveSnapshot(folder, snapshotAt(version))
        const newest = join(folder, 'version-000007.safetensors')
        await flipBit(newest, byteFromEnd)
        const loaded = await loadWholeSnapshot(folder)
        assert.deepEqual(loaded?.snapshot, snapshotAt(5))
        assert.equal(loaded.damaged.length, 1)
        assert(loaded.damaged[0].includes(newest))
      }
    }))

  it('is the same on the wire, where other tensors are refused', () => {
    assert.deepEqual(decodeSnapshot(encodeSnapshot(snapshotAt(7))), snapshotAt(7))
    const [header, data] = encodeSafetensors([{ name: 'theta', shape: [2], data: ramp(2) }], {})
    assert.throws(() => decodeSnapshot(Buffer.concat([header, data])), /it is not a snapshot: .* no ledger/)
  })

  it('is refused if all are damaged', () =>
    withFolder(async (folder) => {
      await saveSnapshot(folder, snapshotAt(1))
      await flipBit(join(folder, 'version-000001.safetensors'), 9)
      await assert.rejects(loadSnapshot(folder), /no usable snapshot in .*: .*checksum/)
    }))
})
