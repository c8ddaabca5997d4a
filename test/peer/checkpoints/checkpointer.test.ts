// A peer saves its newest version to disk, even if several peers share a folder.
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Version } from '../../../src/base/ids.js'
import { Checkpointer } from '../../../src/peer/checkpoints/checkpointer.js'
import { tryLock } from '../../../src/peer/store/folder-lock.js'
import { listVersions, versionPath } from '../../../src/peer/store/versioned-files.js'
import type { Report } from '../../../src/protocol/core/reports.js'

describe('The checkpointer', () => {
  let folder = ''
  beforeEach(() => {
    folder = mkdtempSync(join(tmpdir(), 'skein-keeper-'))
  })
  afterEach(() => rmSync(folder, { recursive: true, force: true }))

  const values = Float32Array.of(1, 2)
  function newCheckpointer(now = () => 0) {
    const reports: Report[] = []
    const written: [Version, number | null][] = []
    const disk = { isFull: false }
    const write = async (version: Version, _: unknown, loss: number | null) => {
      if (disk.isFull) throw new Error('the disk is full')
      written.push([version, loss])
      writeFileSync(versionPath(folder, version), '')
      return versionPath(folder, version)
    }
    const lossOf = (version: Version) => (version === 4 ? 1.5 : null)
    const unused = { prune: async () => {}, firstLoss: () => null, isBestResult: false }
    const kept = new Checkpointer({
      ...unused,
      folder,
      write,
      lossOf,
      report: (report) => reports.push(report),
      now,
    })
    return { kept, reports, written, disk }
  }
  const versions = async () => (await listVersions(folder)).map(({ version }) => version)

  it('has written the newest version when it is closed, with its loss, and reports the path', async () => {
    const { kept, reports, written } = newCheckpointer()
    for (const version of [1, 2, 3, 4]) kept.offer(version, async () => values)
    await kept.close()
    assert.deepEqual(written, [[4, 1.5]])
    assert.deepEqual(reports, [{ type: 'checkpoint', version: 4, path: versionPath(folder, 4) }])
    await kept.close()
    assert.equal(written.length, 1)
  })

  it('replaces a broadcast with the exact version, and never the reverse', async () => {
    const [worker, other] = [newCheckpointer(), newCheckpointer()]
    worker.kept.offer(4, async () => values, false)
    await worker.kept.close()
    worker.kept.offer(4, async () => values)
    await worker.kept.close()
    assert.deepEqual(worker.written, [
      [4, null],
      [4, 1.5],
    ])
    other.kept.offer(4, async () => values, false)
    await other.kept.close()
    assert.deepEqual(other.written, [])
  })

  it('retries a failed write when it is closed, even if the broadcast of that version is on disk', async () => {
    const { kept, written, disk } = newCheckpointer()
    for (const isExact of [false, true]) {
      disk.isFull = true
      kept.offer(3, async () => values, isExact)
      await assert.rejects(kept.close(), /the disk is full/)
      disk.isFull = false
      await kept.close()
    }
    assert.equal(written.length, 2)
  })

  it('returns the version that it saved last, even if a download ends while the peer stops', async () => {
    const { kept } = newCheckpointer()
    kept.offer(3, async () => values)
    await kept.close()
    kept.offer(4, async () => Float32Array.of(3, 4))
    assert.deepEqual([await kept.newest(), await versions()], [values, [3]])
  })

  it('saves a version that was gone from memory at the first attempt, once it is back', async () => {
    const { kept } = newCheckpointer()
    for (const theta of [undefined, values]) {
      kept.offer(3, async () => theta)
      await kept.close()
    }
    assert.deepEqual(await versions(), [3])
  })

  it('does not save version 0', async () => {
    const { kept } = newCheckpointer()
    kept.offer(0, async () => values)
    await kept.close()
    assert.deepEqual(await versions(), [])
  })

  it('does not rewrite what another peer in the folder has written, and waits while it writes', async () => {
    const [one, other] = [newCheckpointer(), newCheckpointer()]
    const writer = await tryLock(join(folder, 'writer'))
    assert.ok('release' in writer)
    one.kept.offer(3, async () => values)
    other.kept.offer(3, async () => values)
    const closed = Promise.all([one.kept.close(), other.kept.close()])
    assert.deepEqual(await versions(), [])
    await writer.release()
    await closed
    assert.equal(one.written.length + other.written.length, 1)
  })

  it('writes a checkpoint that the run requires, even if there is a newer version', async () => {
    const { kept, written } = newCheckpointer()
    kept.offer(13, async () => values)
    await kept.keep(12, values, 2)
    await kept.close()
    assert.deepEqual(written, [
      [12, 2],
      [13, null],
    ])
  })
})
