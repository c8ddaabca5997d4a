// A file may be written to while it is being read. Complete records count, and half a line at the end is not
// an error.
import assert from 'node:assert/strict'
import { appendFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { UserError } from '../../../src/base/user-error.js'
import { openCorpus } from '../../../src/data/corpus/corpus.js'
import { silentListener } from '../../../src/data/corpus/source.js'
import { wholeText, withFiles } from '../files.js'

/** Reads a file that is written to as soon as its text has been read. */
async function read(path: string, write: () => void) {
  let isWritten = false
  const reading = () => {
    if (!isWritten) write()
    isWritten = true
  }
  const { text, found } = await openCorpus({ corpus: path, heldOut: 0 }, { ...silentListener, reading })
  return { text: Buffer.from(wholeText(text)).toString(), grown: found.grown }
}

describe('A file that grows while it is being read', () => {
  it('is read up to its original end, and reported as having grown', () =>
    withFiles({ 'a.txt': 'Geese fly.\n' }, async (folder) => {
      const path = join(folder, 'a.txt')
      assert.deepEqual(await read(path, () => appendFileSync(path, 'Swans, too.\n')), {
        ...{ text: 'Geese fly.\n', grown: [path] },
      })
    }))

  const letters = Buffer.from('Möwen, Gänse')
  const halves = {
    'a.jsonl': ['{"text":"Geese fly."}\n{"text":"Sw', 'ans, too."}\n'],
    'a.txt': [letters.subarray(0, -4), letters.subarray(-4)],
  } as const
  for (const [name, [begun, rest]] of Object.entries(halves))
    it(`is not reported as damaged if it ends in the middle of something: ${name}`, () =>
      withFiles({ [name]: begun }, async (folder) => {
        const path = join(folder, name)
        await assert.rejects(
          read(path, () => appendFileSync(path, rest)),
          (error: unknown) =>
            error instanceof UserError && /changed while it was being read/.test(error.message),
        )
        assert.match((await read(path, () => {})).text, /^(Geese fly\.\n\nSwans, too\.\n\n|Möwen, Gänse)$/)
      }))

  it('is refused if it was rewritten', () =>
    withFiles({ 'a.txt': 'Geese fly.\n' }, async (folder) => {
      const path = join(folder, 'a.txt')
      await assert.rejects(
        read(path, () => writeFileSync(path, 'Swans.\n')),
        /changed while it was being read/,
      )
    }))
})
