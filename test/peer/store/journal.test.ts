// The journal: acknowledged records survive, a record truncated by a crash is dropped, and damage is located.
import assert from 'node:assert/strict'
import { readdir, readFile, stat, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { Journal } from '../../../src/peer/store/journal.js'
import { journalOf, readFrames } from '../../../src/peer/store/journal-format.js'
import { failure, withFolder, withHandleMethod, withRoomFor, withSmallDisk } from './folders.js'

const record = (text: string): Uint8Array => new TextEncoder().encode(text)
const texts = (records: readonly Uint8Array[]): string[] =>
  records.map((bytes) => new TextDecoder().decode(bytes))

/** The records in the file after reopening it. */
async function reopened(path: string): Promise<string[]> {
  const { journal, records } = await Journal.open(path)
  await journal.close()
  return texts(records)
}

describe('A journal', () => {
  it('returns what was appended, in order', () =>
    withFolder(async (folder) => {
      const path = join(folder, 'peer', 'journal')
      const { journal, records, torn } = await Journal.open(path)
      assert.deepEqual(records, [])
      assert.equal(torn, null)
      await journal.append([record('a'), record(''), record('c')])
      await journal.append([record('d')])
      await journal.close()
      assert.deepEqual(await reopened(path), ['a', '', 'c', 'd'])
    }))

  it('uses a single fsync for appends that arrive together', () =>
    withFolder(async (folder) => {
      const { journal } = await Journal.open(join(folder, 'journal'))
      let syncs = 0
      const counting = (real: unknown) =>
        function (this: unknown) {
          syncs += 1
          return (real as () => Promise<void>).call(this)
        }
      await withHandleMethod('datasync', counting, async () => {
        await Promise.all(Array.from({ length: 100 }, (_, i) => journal.append([record(`${i}`)])))
      })
      await journal.close()
      assert(syncs <= 2, `${syncs}`)
      assert.deepEqual(
        await reopened(join(folder, 'journal')),
        Array.from({ length: 100 }, (_, i) => `${i}`),
      )
    }))

  it('is compacted atomically, between the appends before and after', () =>
    withFolder(async (folder) => {
      const path = join(folder, 'journal')
      const { journal } = await Journal.open(path)
      await Promise.all([
        journal.append([record('a')]),
        journal.rewrite([record('snapshot')]),
        journal.append([record('b')]),
        journal.append([record('c')]),
      ])
      await journal.close()
      assert.deepEqual(await reopened(path), ['snapshot', 'b', 'c'])
      assert.deepEqual(await readdir(folder), ['journal'])
    }))

  it('rejects appends after it has been closed', () =>
    withFolder(async (folder) => {
      const { journal } = await Journal.open(join(folder, 'journal'))
      const pending = journal.append([record('a')])
      await journal.close()
      await pending
      await assert.rejects(journal.append([record('b')]), /is closed/)
      assert.deepEqual(await reopened(join(folder, 'journal')), ['a'])
    }))

  it('reports and truncates a torn record, then continues', () =>
    withFolder(async (folder) => {
      const path = join(folder, 'journal')
      const whole = Buffer.concat(journalOf([record('a'), record('bcdef')]))
      await writeFile(path, whole.subarray(0, -2))
      const { journal, records, torn } = await Journal.open(path)
      assert.deepEqual(texts(records), ['a'])
      assert.deepEqual(torn, { offset: 29, bytes: 15 })
      assert.equal((await stat(path)).size, 29)
      await journal.append([record('b')])
      await journal.close()
      assert.deepEqual(await reopened(path), ['a', 'b'])
    }))

  it('treats zeros at its end as a torn record', () =>
    withFolder(async (folder) => {
      const path = join(folder, 'journal')
      await writeFile(path, Buffer.concat([...journalOf([record('a')]), new Uint8Array(4096)]))
      assert.deepEqual(await reopened(path), ['a'])
    }))

  it('is refused if it is damaged in the middle, and the file and byte are given', () =>
    withFolder(async (folder) => {
      const path = join(folder, 'journal')
      const bytes = Buffer.concat(journalOf([record('first'), record('second'), record('third')]))
      bytes[bytes.indexOf('second')] ^= 1
      await writeFile(path, bytes)
      await assert.rejects(Journal.open(path), (error: Error) => {
        assert(error.message.includes(path))
        assert.match(error.message, /damaged at byte 33: the checksum of a record is wrong/)
        return true
      })
      assert.deepEqual(await readFile(path), bytes)
    }))

  it('is refused if its last record is damaged, because that was durable', () =>
    withFolder(async (folder) => {
      const path = join(folder, 'journal')
      const bytes = Buffer.concat(journalOf([record('first'), record('last')]))
      bytes[bytes.length - 1] ^= 1
      await writeFile(path, bytes)
      await assert.rejects(Journal.open(path), /damaged at byte 33: the checksum of a record is wrong/)
    }))

  it('drops a last record if the disk never wrote one of its sectors', () =>
    withFolder(async (folder) => {
      const path = join(folder, 'journal')
      const bytes = Buffer.concat(journalOf([record('first'), new Uint8Array(2000).fill(7)]))
      await writeFile(path, bytes.fill(0, 512, 1024))
      const { journal, records, torn } = await Journal.open(path)
      await journal.close()
      assert.deepEqual(texts(records), ['first'])
      assert.deepEqual(torn, { offset: 33, bytes: 2012 })
    }))

  it('is not created from any other file', () =>
    withFolder(async (folder) => {
      await writeFile(join(folder, 'journal'), 'Dear diary, today the geese')
      await assert.rejects(
        Journal.open(join(folder, 'journal')),
        /damaged at byte 0: the file is not a journal/,
      )
    }))

  const someRecords = fc.array(fc.uint8Array({ maxLength: 40 }), { maxLength: 8 })

  it('truncated at any byte returns the records before that point', async () => {
    await fc.assert(
      fc.property(someRecords, fc.nat(), (records, at) => {
        const whole = Buffer.concat(journalOf(records))
        const cut = at % (whole.length + 1)
        const read = readFrames(whole.subarray(0, cut))
        assert.notEqual(read.end.kind, 'corrupt')
        const kept = read.records.length
        assert.deepEqual(
          [...read.records].map((bytes) => [...bytes]),
          records.slice(0, kept).map((bytes) => [...bytes]),
        )
        const endOf = (count: number): number => Buffer.concat(journalOf(records.slice(0, count))).length
        assert(cut < endOf(0) ? kept === 0 : endOf(kept) <= cut)
        assert(kept === records.length || cut < endOf(kept + 1))
        assert.equal(read.end.kind === 'clean', cut >= endOf(0) && cut === endOf(kept))
      }),
    )
  })

  it('with any bit flipped is found to be damaged, or torn if the bit is in its last record', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.uint8Array({ maxLength: 40 }), { minLength: 1, maxLength: 8 }),
        fc.nat(),
        fc.nat(7),
        (records, at, bit) => {
          const bytes = Buffer.concat(journalOf(records))
          bytes[at % bytes.length] ^= 1 << bit
          const { records: read, end } = readFrames(bytes)
          assert.notEqual(end.kind, 'clean')
          if (end.kind === 'torn') assert.equal(read.length, records.length - 1)
          assert.deepEqual(
            read.map((one) => [...one]),
            records.slice(0, read.length).map((one) => [...one]),
          )
        },
      ),
      { numRuns: 1000 },
    )
  })

  it('on a full disk rejects the write that does not fit and all that follow, and works again once reopened', () =>
    withFolder(async (folder) => {
      const path = join(folder, 'journal')
      const { journal } = await Journal.open(path)
      await journal.append([record('a')])
      await withRoomFor(5, async () => {
        const refused = [
          journal.append([record('too much')]),
          journal.append([record('b')]),
          journal.rewrite([]),
        ]
        for (const one of refused) await assert.rejects(one, /journal: the disk is full/)
      })
      await assert.rejects(journal.append([record('c')]), /journal: the disk is full/)
      await journal.close()
      assert.deepEqual(await reopened(path), ['a'])
    }))

  it('on a real full disk loses nothing that was acknowledged', async function () {
    const mounted = await withSmallDisk(64, async (folder) => {
      const path = join(folder, 'journal')
      const { journal } = await Journal.open(path)
      let acknowledged = 0
      await assert.rejects(async () => {
        for (; ; acknowledged++) await journal.append([new Uint8Array(5000).fill(acknowledged)])
      }, /the disk is full/)
      await journal.close()
      const { journal: again, records } = await Journal.open(path)
      await again.close()
      assert(acknowledged > 3)
      assert.deepEqual(
        records.map(([first]) => first),
        Array.from({ length: acknowledged }, (_, i) => i),
      )
    })
    if (!mounted) this.skip()
  })

  it('rejects everything after a failed fsync', () =>
    withFolder(async (folder) => {
      const { journal } = await Journal.open(join(folder, 'journal'))
      const failing = () => async () => {
        throw failure('EIO')
      }
      await withHandleMethod('datasync', failing, () =>
        assert.rejects(journal.append([record('a')]), /the device failed/),
      )
      for (const text of ['b', 'c']) await assert.rejects(journal.append([record(text)]), /the device failed/)
      await journal.close()
    }))

  it('keeps its records if there is no room for a compaction', () =>
    withFolder(async (folder) => {
      const path = join(folder, 'journal')
      const { journal } = await Journal.open(path)
      await journal.append([record('a')])
      await withRoomFor(3, () => assert.rejects(journal.rewrite([]), /the disk is full/))
      await journal.close()
      assert.deepEqual(await reopened(path), ['a'])
    }))
})
