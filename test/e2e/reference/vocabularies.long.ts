// The styles of tokenizer that the families use give the same tokens in Python, in skein and in llama.cpp.
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { packageRoot } from '../../../src/base/node/package-root.js'
import { patterns } from '../../../src/data/tokenizers/gguf.js'
import { openTokenizer } from '../../../src/data/tokenizers/open-tokenizer.js'
import { writeGgufModel } from '../../../src/peer/pretrained/gguf.js'
import { modelSchema } from '../../../src/protocol/swarmfile/model-schema.js'
import { architectureOf } from '../../../src/training/model/kinds.js'
import { wholeModel } from '../../peer/pretrained/model-folder.js'
import { withOwnCache } from '../../support/own-cache.js'
import { serveGguf, whyNoProgram } from './programs.js'
import { runPython, whyNoPython } from './python.js'

const licence = readFileSync(new URL('LICENSE', packageRoot), 'utf8')
const ordinary = [
  licence,
  "It's 12345 geese, and THEY'RE here!",
  'if (camelCase) {\n\t  a/b\n}\n\n',
  'Grüße, 日本語 🙂',
]
/** These may differ in llama.cpp if the export warns. */
const delicate = ['नमस्ते दुनिया', 'The end.</s>The start']
const texts = [...ordinary, ...delicate]

describe('A vocabulary in GGUF', () => {
  const root = withOwnCache()
  let expected: Record<string, number[][]>
  before(function () {
    const reason = whyNoPython() ?? whyNoProgram('llama.cpp')
    if (reason !== null) {
      console.log(`    skipped: ${reason}`)
      this.skip()
    }
    const corpus = [...ordinary.slice(0, -1), delicate[0]]
    writeFileSync(join(root(), 'given.json'), JSON.stringify({ corpus, texts, patterns }))
    expected = JSON.parse(runPython('vocabularies.py', root()))
  })

  for (const style of [...Object.values(patterns), 'Granite 4', 'Gemma', 'Phi-3', 'Mistral'])
    it(`in the style of ${style} gives the same tokens`, async () => {
      const tokenizer = await openTokenizer(join(root(), `${style}.json`))
      assert.deepEqual(
        texts.map((text) => [...tokenizer.encode(text)]),
        expected[style],
      )
      const { vocabulary } = tokenizer
      const model = modelSchema.parse({ kind: 'llama', preset: 'nano' })
      const weights = wholeModel(model, vocabulary, architectureOf(model, { vocabulary }).initial(1))
      const { path, warnings } = await writeGgufModel(join(root(), style), weights, { tokenizer }, 'f16')
      assert.equal(warnings.length, Number(['tekken', 'gpt-4o', 'Mistral'].includes(style)))
      const server = await serveGguf(path)
      try {
        for (const [i, content] of (warnings.length > 0 ? ordinary : texts).entries())
          assert.deepEqual(
            await server.post('/tokenize', { content }),
            { tokens: expected[style][i] },
            content,
          )
      } finally {
        await server.stop()
      }
    })
})
