// Reads one document as a corpus.
import { join } from 'node:path'
import { openCorpus } from '../../../src/data/corpus/corpus.js'
import { wholeText, withFiles } from '../files.js'

export async function read(name: string, content: string | Buffer) {
  let result = { text: '', warnings: '' }
  await withFiles({ [name]: content }, async (folder) => {
    const { text, found } = await openCorpus({ corpus: join(folder, name), heldOut: 0 })
    result = { text: Buffer.from(wholeText(text)).toString().trim(), warnings: found.warnings.join() }
  })
  return result
}
