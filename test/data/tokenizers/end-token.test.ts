// The name of the end token within a document, in each of the ways in which a dataset is read.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { openTokens } from '../../../src/base/node/token-file.js'
import { gpt2 } from '../../../src/data/tokenizers/gpt2.js'
import { loadDataset } from '../../../src/peer/dataset/load-dataset.js'
import { readSwarmFile } from '../../../src/peer/options/swarm-source.js'
import { datasetFolder, jsonLines, openStream } from '../stream/streams.js'

const mention = 'GPT-2 ends a text with <|endoftext|> and begins the next one.'
const templated = 'Hello.<|endoftext|>Hello to you.<|endoftext|>'
const repeated = (text: string) => Array.from({ length: 600 }, (_, i) => `${i}: ${text}`)

async function loaded(path: string): Promise<number[]> {
  const { run } = readSwarmFile('solo', ['run.data.tokenizer=gpt2', 'run.data.shards=1'])
  const { tokens } = await loadDataset(run, path)
  return [...openTokens(tokens.train).subarray(0, 2_000)]
}

const readers = {
  'as a whole': (path: string) => loaded(path),
  'as a stream': async (path: string) => (await openStream(path, { tokenizer: gpt2() })).allTokens(),
}

/** The first text between two end tokens, without its number. */
function secondDocument(ids: readonly number[]): string {
  const tokenizer = gpt2()
  const first = ids.indexOf(tokenizer.endOfText!) + 1
  return tokenizer.decode(ids.slice(first, ids.indexOf(tokenizer.endOfText!, first))).replace(/\d+: /, '')
}

describe('The name of the end token', () => {
  const write = datasetFolder()
  const fileOf = (name: string, content: string) => join(write({ [name]: content }), name)

  for (const [way, read] of Object.entries(readers))
    describe(`in a dataset that is read ${way}`, () => {
      it('is text in a record that mentions it', async () => {
        assert.equal(secondDocument(await read(fileOf('a.jsonl', jsonLines(repeated(mention))))), mention)
      })

      it('is the token in a record that also ends with it', async () => {
        const document = secondDocument(await read(fileOf('a.jsonl', jsonLines(repeated(templated)))))
        assert.ok(['Hello.', 'Hello to you.', ''].includes(document), document)
      })

      it('is the token in plain text, where it separates documents', async () => {
        const text = repeated('A story.<|endoftext|>').join('\n')
        assert.equal(secondDocument(await read(fileOf('a.txt', text))), '\nA story.')
      })
    })
})
