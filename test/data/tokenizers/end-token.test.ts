// Which token ends a document, and what its name means within one, in each of the ways in which a dataset is read.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { openTokens } from '../../../src/base/node/token-file.js'
import { silentListener } from '../../../src/data/corpus/source.js'
import { byteLevelJson } from '../../../src/data/tokenizers/byte-level.js'
import { tokenizerIn } from '../../../src/data/tokenizers/file.js'
import { gpt2 } from '../../../src/data/tokenizers/gpt2.js'
import { loadDataset } from '../../../src/peer/dataset/load-dataset.js'
import { readSwarmFile } from '../../../src/peer/options/swarm-source.js'
import { exportedTokens } from '../../../src/peer/pretrained/exported-tokens.js'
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

describe('The end token of a tokenizer.json', () => {
  const write = datasetFolder()
  const tokens = Array.from({ length: 256 }, (_, byte) => [byte])
  /** Its second special token has the id 257. */
  const fileWith = (special: string[], changes = {}) =>
    JSON.stringify({ ...JSON.parse(byteLevelJson({ tokens, merges: [], special })), ...changes })
  const appending = {
    type: 'TemplateProcessing',
    single: [{ Sequence: { id: 'A', type_id: 0 } }, { SpecialToken: { id: '<stop>', type_id: 0 } }],
    pair: [],
    special_tokens: { '<stop>': { id: '<stop>', ids: [257], tokens: ['<stop>'] } },
  }
  const postProcessors = [
    appending,
    { type: 'Sequence', processors: [{ type: 'ByteLevel' }, appending] },
    { type: 'BertProcessing', cls: ['</s>', 256], sep: ['<stop>', 257] },
  ]

  for (const [way, changes] of Object.entries({
    ranks: {},
    'the library': { normalizer: { type: 'NFC' } },
  })) {
    const endsOf = (special: string[], post_processor: object | null = null) => {
      const tokenizer = tokenizerIn('own.json', fileWith(special, { ...changes, post_processor }))
      return [tokenizer.endOfText, exportedTokens({ tokenizer }).eos]
    }

    it(`is found by its name, if the file is read with ${way}`, () => {
      for (const name of ['<|endoftext|>', '</s>', '<|end_of_text|>', '[EOS]'])
        assert.deepEqual(endsOf(['<pad>', name]), [257, [257]], name)
    })

    it(`is the one that the file appends, if it is read with ${way}`, () => {
      for (const one of postProcessors)
        assert.deepEqual(endsOf(['</s>', '<stop>'], one), [257, [257]], one.type)
    })
  }

  it('is asked for if there is none, and then ends each document', async () => {
    const folder = write({
      'own.json': fileWith(['<pad>', '<stop>']),
      'a.jsonl': jsonLines(repeated('Geese.')),
    })
    const load = async (...more: string[]) => {
      const { run } = readSwarmFile('solo', [`run.data.tokenizer=${join(folder, 'own.json')}`, ...more])
      const warnings: string[] = []
      const listener = { ...silentListener, warn: (message: string) => warnings.push(message) }
      const { tokens } = await loadDataset(run, join(folder, 'a.jsonl'), listener)
      return { warnings, hasEnds: openTokens(tokens.train).subarray(0, 100).includes(257) }
    }
    const { warnings, hasEnds } = await load()
    assert.equal(hasEnds, false)
    const [, setting] = /--set '(.*)'/.exec(warnings[0])!
    assert.deepEqual(await load(setting.replace('ID', '257')), { warnings: [], hasEnds: true })
  })
})
