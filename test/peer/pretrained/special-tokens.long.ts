// bos, eos and pad: read from a model's files, and used in the tokens of a run that starts from it.

import assert from 'node:assert/strict'
import { mkdtemp, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { openTokens } from '../../../src/base/node/token-file.js'
import { idOf } from '../../../src/base/tokens.js'
import { warmStartAssignments } from '../../../src/cli/options/warm-start-options.js'
import { silentListener } from '../../../src/data/corpus/source.js'
import { endsOf, plainTokens } from '../../../src/data/tokenizers/special-tokens.js'
import type { Dataset } from '../../../src/peer/dataset/dataset.js'
import { datasetOfTokens, loadDataset } from '../../../src/peer/dataset/load-dataset.js'
import { openSwarmFile, readSwarmFile } from '../../../src/peer/options/swarm-source.js'
import { Workplace } from '../../cli/processes.js'
import { assistant, jsonLines, user } from '../../data/chat/marked.js'
import {
  baseModel,
  bosModel,
  chatModel,
  readPretrained,
  saveModel,
  type TinyModel,
  toolModel,
} from './model-folder.js'

describe('Special tokens', () => {
  const place = new Workplace()
  after(() => place.remove())
  const inNewFolder = async <T>(use: (folder: string) => Promise<T>) =>
    use(await mkdtemp(join(place.folder, 'case-')))
  const tokenizerOf = (model: TinyModel) =>
    inNewFolder(async (folder) => (await readPretrained(await saveModel(folder, model))).tokenizer!)

  describe('of a model', () => {
    const unnamed = { ...bosModel, files: { 'config.json': { eos_token_id: [258, 999], pad_token_id: -1 } } }
    const damaged = { ...baseModel, files: { 'tokenizer_config.json': '{', 'generation_config.json': '[]' } }
    const cases = [
      ['tokenizer_config.json', chatModel, { bos: 258, eos: [259], pad: 259, unk: 257 }],
      ['special_tokens_map.json', bosModel, { bos: 257, eos: [258] }],
      ['files that differ', toolModel, { configBos: 257, eos: [259, 257], pad: 257 }],
      ['config.json alone, except for ids without a token', unnamed, { eos: [258] }],
      ['no file that is damaged', damaged, undefined],
    ] as const
    for (const [where, model, special] of cases)
      it(`come from ${where}`, async () => assert.deepEqual((await tokenizerOf(model)).special, special))

    it('end a text with the own eos, and generating also with the usual end of text', async () => {
      const tokenizer = await tokenizerOf(chatModel)
      assert.deepEqual([tokenizer.endOfText, endsOf(tokenizer)], [259, [259, 257]])
    })

    it('begin a plain text with BOS once, and only if the tokenizer adds it', async () => {
      const [adding, naming] = [await tokenizerOf(bosModel), await tokenizerOf(chatModel)]
      for (const text of ['a', '<|bos|>a']) assert.deepEqual([...plainTokens(adding, text)], [257, 97])
      assert.deepEqual([...plainTokens(adding, 'a', true)], [97])
      assert.deepEqual([...plainTokens(naming, 'a')], [97])
    })
  })

  describe('in a run, which', () => {
    const texts = jsonLines(...new Array(400).fill({ text: 'A wren.' }))
    const chats = jsonLines(...new Array(400).fill({ messages: [user('Who?'), assistant('Me.')] }))

    /** @param corpus the content of a file, or null for the built-in text */
    const loaded = (model: TinyModel, corpus: string | null, set: readonly string[] = []) =>
      inNewFolder(async (folder) => {
        const from = await saveModel(join(folder, 'model'), model)
        const asked = { document: openSwarmFile('peers/solo.yaml'), set: ['run.model.context=64', ...set] }
        const { run } = readSwarmFile(asked.document.source, [
          ...asked.set,
          ...(await warmStartAssignments(from, asked)),
        ])
        const path = join(folder, 'corpus.jsonl')
        if (corpus !== null) await writeFile(path, corpus)
        const dataset = await loadDataset(run, corpus === null ? 'builtin' : path, silentListener)
        return { ...dataset, ofJoiner: await datasetOfTokens(run, dataset.tokens, dataset.manifest) }
      })
    const beginning = ({ tokens, sample, tokenizer }: Dataset): string =>
      tokenizer!.decode([...openTokens(sample ?? tokens.train).subarray(0, 60)].map(idOf))

    for (const [how, set] of [
      ['as a whole', []],
      ['as a stream', ['run.data.tokens=2000']],
    ] as const)
      it(`has each text between BOS and eos, if they are read ${how}`, async () => {
        assert.match(beginning(await loaded(bosModel, texts, set)), /^(<\|bos\|>A wren\.<\|eos\|>){3}/)
      })

    it('gives the built-in text BOS, and tells joiners its eos', async () => {
      const dataset = await loaded(bosModel, null)
      assert.match(beginning(dataset), /^<\|bos\|>/)
      assert.deepEqual([dataset.manifest.rules, dataset.ofJoiner.tokenizer?.endOfText], [8, 258])
    })

    it('ends answers with eos if the model has no token for the mark of ChatML, and has BOS once', async () => {
      const whole = '<|bos|><|im_start|>user\nWho?<|im_end|>\n<|im_start|>assistant\nMe.<|eos|>'
      const { tokens, tokenizer } = await loaded(bosModel, chats)
      const text = tokenizer!.decode([...openTokens(tokens.train).subarray(0, 300)].map(idOf))
      assert.ok(text.includes(whole) && !text.includes('<|bos|><|bos|>'), text)
    })

    it('is refused for an id that the tokenizer lacks', () =>
      assert.rejects(loaded(bosModel, texts, ['run.data.specialTokens.pad=300']), /names token 300/))
  })
})
