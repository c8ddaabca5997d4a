// Explanations for system errors from anywhere in the program.
import assert from 'node:assert/strict'
import { mkdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { storeErrorIn } from '../../../src/peer/store/store-error.js'
import { withFolder } from './folders.js'

describe('A system error', () => {
  const thrown = (work: Promise<unknown>): Promise<unknown> =>
    work.then(
      () => assert.fail('it worked'),
      (error: unknown) => error,
    )

  it('is reported with its path and a remedy if the user can fix it', () =>
    withFolder(async (folder) => {
      const path = join(folder, 'file', 'below')
      await mkdir(join(folder, 'folder'))
      const read = storeErrorIn(await thrown(readFile(join(folder, 'folder'))))
      assert.match(read?.message ?? '', /it is a folder, not a file \(EISDIR\)$/)
      const full = Object.assign(new Error('ENOSPC: no space left on device, write'), {
        code: 'ENOSPC',
        path,
      })
      assert.equal(storeErrorIn(full)?.message, `cannot use ${path}: the disk is full (ENOSPC)`)
      assert.equal(storeErrorIn(full)?.remedy, 'free some space, then run the command again')
    }))

  it('is a bug in the program if it is about a missing file, and so is any other error', async () => {
    assert.equal(storeErrorIn(await thrown(readFile('/nowhere'))), null)
    assert.equal(storeErrorIn(new TypeError('x is not a function')), null)
  })
})
