// Atomic writes, on real disks and on full ones.
import assert from 'node:assert/strict'
import { spawnSync } from 'node:child_process'
import { readdir, readFile, stat, utimes, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { pidScope } from '../../../src/base/node/process-identity.js'
import { temporaryPath } from '../../../src/base/node/write-aside.js'
import { UserError } from '../../../src/base/user-error.js'
import { createFileOnce, sweepTemporary, writeFileAtomically } from '../../../src/peer/store/atomic.js'
import { StoreError, storeError } from '../../../src/peer/store/store-error.js'
import { failure, withFolder, withHandleMethod, withSmallDisk } from './folders.js'

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text)

/** The pid of a process that has ended. */
function deadProcess(): number {
  return spawnSync(process.execPath, ['--version']).pid
}

describe('An atomic write', () => {
  it('creates or replaces a file with the given pieces, and leaves nothing else behind', () =>
    withFolder(async (folder) => {
      const path = join(folder, 'a')
      await writeFileAtomically(path, [bytes('first')])
      await writeFileAtomically(path, [bytes('second '), bytes('version')])
      assert.equal(await readFile(path, 'utf8'), 'second version')
      assert.deepEqual(await readdir(folder), ['a'])
    }))

  it('takes no room for large pieces of zeros, wherever they are', () =>
    withFolder(async (folder) => {
      const path = join(folder, 'a')
      const zeros = new Uint8Array(2 ** 22)
      const pieces = [zeros, zeros.slice().fill(1, -1), zeros, bytes('a'), zeros]
      await writeFileAtomically(path, pieces)
      assert.ok((await readFile(path)).equals(Buffer.concat(pieces)))
      assert.ok((await stat(path)).blocks * 512 < 2 * zeros.length)
    }))

  it('keeps the old file and leaves nothing half-written if the disk is full', () =>
    withFolder(async (folder) => {
      const path = join(folder, 'a')
      await writeFileAtomically(path, [bytes('old')])
      const noSpace = () => async () => {
        throw failure('ENOSPC')
      }
      await withHandleMethod('write', noSpace, async () => {
        await assert.rejects(writeFileAtomically(path, [bytes('new')]), (error) => {
          assert(error instanceof StoreError && error instanceof UserError)
          assert.equal(error.kind, 'storage')
          assert.equal(error.path, path)
          assert.match(error.message, /cannot write .*a: the disk is full \(ENOSPC\)/)
          assert.match(error.remedy, /free some space/)
          return true
        })
      })
      assert.equal(await readFile(path, 'utf8'), 'old')
      assert.deepEqual(await readdir(folder), ['a'])
    }))

  it('does the same on a real full disk', async function () {
    const mounted = await withSmallDisk(64, async (folder) => {
      const path = join(folder, 'a')
      await writeFileAtomically(path, [bytes('old')])
      await assert.rejects(writeFileAtomically(path, [new Uint8Array(100_000)]), /the disk is full/)
      assert.equal(await readFile(path, 'utf8'), 'old')
      assert.deepEqual(await readdir(folder), ['a'])
      await writeFileAtomically(path, [new Uint8Array(20_000)])
    })
    if (!mounted) this.skip()
  })

  it('keeps the old file if the data cannot be made durable', () =>
    withFolder(async (folder) => {
      const path = join(folder, 'a')
      await writeFileAtomically(path, [bytes('old')])
      const failing = () => async () => {
        throw failure('EIO')
      }
      await withHandleMethod('sync', failing, () =>
        assert.rejects(writeFileAtomically(path, [bytes('new')]), /the device failed \(EIO\)/),
      )
      assert.equal(await readFile(path, 'utf8'), 'old')
      assert.deepEqual(await readdir(folder), ['a'])
    }))

  it('continues if the system writes only some of the bytes', () =>
    withFolder(async (folder) => {
      type Write = (
        buffer: Uint8Array,
        offset: number,
        length: number,
        position: number | null,
      ) => Promise<unknown>
      const slow = (real: unknown) =>
        function (
          this: unknown,
          buffer: Uint8Array,
          offset: number,
          length: number,
          position: number | null,
        ) {
          return (real as Write).call(this, buffer, offset, Math.min(length, 3), position)
        }
      await withHandleMethod('write', slow, () =>
        writeFileAtomically(join(folder, 'a'), [bytes('piece by piece')]),
      )
      assert.equal(await readFile(join(folder, 'a'), 'utf8'), 'piece by piece')
    }))

  it('reports the path and the cause if the folder is missing', () =>
    withFolder(async (folder) => {
      await assert.rejects(
        writeFileAtomically(join(folder, 'none', 'a'), []),
        /none\/a: it does not exist \(ENOENT\)/,
      )
    }))

  it('leaves one complete file if there are many at once', () =>
    withFolder(async (folder) => {
      const texts = Array.from({ length: 20 }, (_, i) => `${i}`.repeat(1000))
      await Promise.all(texts.map((text) => writeFileAtomically(join(folder, 'a'), [bytes(text)])))
      assert(texts.includes(await readFile(join(folder, 'a'), 'utf8')))
      assert.deepEqual(await readdir(folder), ['a'])
    }))
})

describe('A file created once', () => {
  it('keeps the content of the first writer', () =>
    withFolder(async (folder) => {
      const path = join(folder, 'a')
      const texts = ['a', 'b', 'c', 'd']
      const created = await Promise.all(texts.map((text) => createFileOnce(path, bytes(text))))
      assert.equal(created.filter(Boolean).length, 1)
      assert.equal(await readFile(path, 'utf8'), texts[created.indexOf(true)])
      assert.deepEqual(await readdir(folder), ['a'])
    }))
})

describe('A sweep', () => {
  it('removes what killed writers left behind, and nothing else', () =>
    withFolder(async (folder) => {
      const names = [
        'a',
        'a.tmp',
        temporaryPath('a'),
        `a.${pidScope()}-${deadProcess()}-1.tmp`,
        `b.${pidScope()}-${process.pid}-999999.tmp`,
        `c.${pidScope()}-${process.ppid}-1.tmp`,
      ]
      for (const name of names) await writeFile(join(folder, name), '')
      await sweepTemporary(folder)
      assert.deepEqual(
        (await readdir(folder)).sort(),
        ['a', 'a.tmp', `c.${pidScope()}-${process.ppid}-1.tmp`].sort(),
      )
    }))

  it("removes another machine's file only when it has stopped changing", () =>
    withFolder(async (folder) => {
      const [fresh, old] = [1, 2].map((count) => `base.00000000-${deadProcess()}-${count}.tmp`)
      for (const name of [fresh, old]) await writeFile(join(folder, name), '')
      await utimes(join(folder, old), 0, new Date(Date.now() - 3_600_000))
      await sweepTemporary(folder)
      assert.deepEqual(await readdir(folder), [fresh])
    }))

  it('leaves alone what this process is writing', () =>
    withFolder(async (folder) => {
      const writing = Array.from({ length: 10 }, (_, i) =>
        writeFileAtomically(join(folder, `${i}`), [bytes('x')]),
      )
      await sweepTemporary(folder)
      await Promise.all(writing)
      assert.equal((await readdir(folder)).length, 10)
    }))
})

describe('A store error', () => {
  it('is not wrapped again when passed on', () => {
    const first = storeError('write', '/a', failure('EACCES'))
    assert.equal(storeError('read', '/b', first), first)
    assert.match(first.message, /cannot write \/a: permission was denied \(EACCES\)/)
  })

  it('keeps the message of an unknown cause', () => {
    assert.match(storeError('read', '/a', new Error('odd')).message, /cannot read \/a: odd/)
  })
})
