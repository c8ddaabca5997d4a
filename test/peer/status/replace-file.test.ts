// The status file, which is replaced every second.
import assert from 'node:assert/strict'
import { existsSync, mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ReplacedFile } from '../../../src/peer/status/replace-file.js'

describe('A file that is replaced often', () => {
  const folder = mkdtempSync(`${tmpdir()}/skein-replaced-`)
  after(() => rmSync(folder, { recursive: true }))

  it('is written without blocking, and ends with the newest text', async () => {
    const path = join(folder, 'status.json')
    const file = new ReplacedFile(path)
    file.soon('first')
    assert.ok(!existsSync(path))
    file.soon('second')
    file.now('third')
    await file.written
    assert.equal(readFileSync(path, 'utf8'), 'third')
    file.now('fourth')
    assert.equal(readFileSync(path, 'utf8'), 'fourth')
  })

  it('gives up on a text that cannot be written', async () => {
    const path = join(folder, 'missing', 'status.json')
    const file = new ReplacedFile(path)
    file.soon('text')
    await file.written
    assert.ok(!existsSync(path))
  })
})
