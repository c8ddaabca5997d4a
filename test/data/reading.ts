// Reads a corpus for a test, or returns the error that refuses it.
import assert from 'node:assert/strict'
import { UserError } from '../../src/base/user-error.js'
import { openCorpus } from '../../src/data/corpus/corpus.js'
import { wholeText } from './files.js'

export async function textOf(corpus: string, column?: string): Promise<string> {
  const { text } = await openCorpus({ corpus, column, heldOut: 0 })
  return Buffer.from(wholeText(text)).toString()
}

export async function refusalOf(corpus: string, column?: string): Promise<UserError> {
  const error = await textOf(corpus, column).then(
    (text) => assert.fail(`${corpus} was read as ${JSON.stringify(text.slice(0, 200))}`),
    (thrown: unknown) => thrown,
  )
  assert(error instanceof UserError, String(error))
  return error
}
