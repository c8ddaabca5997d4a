// What `skein export` keeps of a model besides its parameters: special tokens, origin and licence.

import assert from 'node:assert/strict'
import { readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { PassThrough } from 'node:stream'
import { gguf } from '@huggingface/gguf'
import { parse } from 'yaml'
import { peerId, runId, type Version } from '../../src/base/ids.js'
import { Io } from '../../src/cli/io.js'
import { warmStartAssignments } from '../../src/cli/options/warm-start-options.js'
import { writeCheckpoint } from '../../src/peer/checkpoints/run-checkpoints.js'
import { warmStartOf } from '../../src/peer/checkpoints/warm-start.js'
import { loadDataset } from '../../src/peer/dataset/load-dataset.js'
import { foundRun } from '../../src/peer/join/founding.js'
import { openSwarmFile, readSwarmFile } from '../../src/peer/options/swarm-source.js'
import { ensureLocalModel } from '../../src/peer/pretrained/hub-model.js'
import { runPaths } from '../../src/peer/store/run-paths.js'
import { architectureOf } from '../../src/training/model/kinds.js'
import { safeJson } from '../../src/views/format/format.js'
import { assistant, jsonLines, user } from '../data/chat/marked.js'
import { HubServer } from '../data/hub/hub-server.js'
import {
  baseModel,
  bosModel,
  chatModel,
  saveModel,
  type TinyModel,
  toolModel,
} from '../peer/pretrained/model-folder.js'
import { answer } from './answers.js'
import { Workplace } from './processes.js'

describe('An export', () => {
  const place = new Workplace()
  after(() => place.remove())
  const at = (...names: string[]) => join(place.folder, ...names)
  const textOf = (...names: string[]) => readFileSync(at(...names), 'utf8')

  const card =
    '---\nlicense: other\nlicense_name: wren-1.0\nlicense_link: https://example.org/wren\nbase_model: a/b\n---\n'
  const withFiles = (model: TinyModel, files: TinyModel['files']) => ({
    ...model,
    files: { ...model.files, ...files },
  })
  const models = {
    chat: withFiles(chatModel, { 'README.md': card }),
    tools: toolModel,
    bos: bosModel,
    base: baseModel,
    // As SmolLM2 before it learned to answer: it has the tokens of ChatML, but ends with another one.
    young: withFiles(chatModel, {
      'config.json': {},
      'tokenizer_config.json': baseModel.files['tokenizer_config.json'],
    }),
    odd: withFiles(baseModel, { 'README.md': '---\nlicense: "x\\n# y"\nlicense_link: /home/ada\n---' }),
  }
  before(async () => {
    for (const [name, model] of Object.entries(models)) await saveModel(at(name), model)
    const chats = new Array(400).fill({ messages: [user('A secret?'), assistant('Yes.')] })
    writeFileSync(at('chats.jsonl'), jsonLines(...chats))
  })

  /** Founds a run on conversations, and writes a checkpoint without training. @returns its folder */
  async function runFrom(from: string | null, name: string, ...more: string[]): Promise<string> {
    const asked = { document: openSwarmFile('peers/solo.yaml'), set: ['run.model.context=64', ...more] }
    const swarm = readSwarmFile(asked.document.source, [
      ...asked.set,
      ...(from === null ? [] : await warmStartAssignments(from, asked)),
    ])
    const dataset = await loadDataset(swarm.run, at('chats.jsonl'))
    const genesis = foundRun(
      swarm,
      dataset.manifest,
      await warmStartOf(swarm.run, dataset),
      peerId('id-anser'),
    )
    const model = architectureOf(swarm.run.model, dataset.tokens)
    const run = { id: runId('a'.repeat(64)), genesis, figures: { model }, tokenizer: dataset.tokenizer }
    await writeCheckpoint(
      { ...run, folder: runPaths(at(name)).checkpoints },
      3 as Version,
      model.initial(1),
      1.25,
      5.5,
    )
    return at(name)
  }

  let exports = 0
  async function exported(source: string, ...more: string[]) {
    const out = `export-${exports++}`
    const { code, stdout, stderr } = await answer(['export', source, '--out', out, ...more], place)
    assert.equal(code, 0, stderr)
    return { out, stdout, stderr, card: textOf(out, 'README.md') }
  }

  /** bos, eos and pad in each of the files. */
  async function tokensOf(source: string) {
    const { out } = await exported(source)
    const roles = (file: string, suffix: string) =>
      ['bos', 'eos', 'pad'].map((role) => JSON.parse(textOf(out, `${file}.json`))[`${role}_token${suffix}`])
    return [roles('tokenizer_config', ''), roles('config', '_id'), roles('generation_config', '_id')]
  }

  async function ggufOf(source: string) {
    const { out, ...told } = await exported(source, '--gguf')
    const { metadata } = await gguf(at(out, 'model-f16.gguf'), { allowLocalFile: true })
    const of = (...keys: string[]) =>
      keys.map((key) => (metadata as Record<string, unknown>)[`tokenizer.ggml.${key}`])
    return { of, ...told }
  }

  it('has the special tokens that the model came with, also after two runs', async () => {
    const own = [
      ['<|im_start|>', '<|im_end|>', '<|im_end|>'],
      [258, 259, 259],
      [258, 259, 259],
    ]
    assert.deepEqual(await tokensOf('chat'), own)
    assert.deepEqual(await tokensOf(await runFrom(await runFrom(at('chat'), 'first'), 'second')), own)
    assert.deepEqual(await tokensOf('tools'), [
      [null, '<|im_end|>', '<|endoftext|>'],
      [257, 259, 257],
      [257, [259, 257], 257],
    ])
  })

  it('has the end of answers as its eos once the model has learned it, and always a pad for batches', async () => {
    const [named, config, generation] = await tokensOf(await runFrom(at('young'), 'taught'))
    assert.deepEqual(named, ['<|endoftext|>', '<|im_end|>', '<|endoftext|>'])
    assert.deepEqual(
      [config, generation],
      [
        [257, 259, null],
        [257, [259, 257], 257],
      ],
    )
  })

  it('ends the answers of a base model with a token, or says that programs will not stop', async () => {
    const { out, stderr } = await exported(await runFrom(at('base'), 'answering'))
    assert.match(JSON.parse(textOf(out, 'tokenizer_config.json')).chat_template, /"<\|endoftext\|>" if/)
    assert.equal(stderr.includes('warning'), false)
    assert.match(
      (await exported(await runFrom(null, 'bytes'))).stderr,
      /"<\|im_end\|>", which is more than one token/,
    )
  })

  it('tells llama.cpp whether to add BOS, which added tokens to show, and how much to write', async () => {
    const [bos, tools] = [await ggufOf('bos'), await ggufOf('tools')]
    assert.deepEqual(bos.of('add_bos_token', 'bos_token_id', 'eos_token_id'), [true, 257, 258])
    assert.deepEqual(tools.of('add_bos_token', 'eos_token_id', 'padding_token_id'), [false, 259, 257])
    assert.deepEqual((tools.of('token_type')[0] as number[]).slice(256), [1, 3, 3, 3, 4, 4, 4, 4, 3])
    // 2,048 positions, less BOS and 16 bytes.
    assert.match(bos.stdout, / -n 2031 -p /)
  })

  it('warns where another program would use the tokenizer of Qwen instead of its own', async () => {
    const [two, three] = [
      await runFrom(null, 'two', 'run.model.variant=qwen2'),
      await runFrom(null, 'three', 'run.model.variant=qwen3'),
    ]
    assert.match((await exported(two)).stderr, /AutoTokenizer splits text for every qwen2/)
    assert.match((await exported(three, '--gguf')).stderr, /Ollama splits text for every qwen3/)
    assert.doesNotMatch((await exported(three)).stderr, /splits text/)
  })

  const frontMatter = (text: string) => parse(text.split('---\n')[1])

  it('has a card with the base, its licence, the sizes and the losses, but no text or path', async () => {
    const { card } = await exported(await runFrom(at('chat'), 'carded'))
    assert.deepEqual(frontMatter(card), {
      ...{ library_name: 'transformers', pipeline_tag: 'text-generation', tags: ['skein'] },
      ...{ license: 'other', license_name: 'wren-1.0', license_link: 'https://example.org/wren' },
    })
    assert.match(card, /# A fine-tune of `chat`/)
    assert.match(card, /\| trained on \| .*\d tokens \|\n\| held out \| .*\d tokens \|/)
    assert.match(card, /before \| 5\.500 nats.*\n.*after \| 1\.250 nats/)
    assert.ok(!card.includes(place.folder) && !/secret|jsonl/.test(card), card)
  })

  it('names a base on Hugging Face, also after another run and an export', async () => {
    const files = Object.fromEntries(
      readdirSync(at('chat')).map((name) => [name, readFileSync(at('chat', name))]),
    )
    const revision = 'd'.repeat(40)
    const hub = new HubServer({ name: 'geese/tiny', isModel: true, revisions: { main: revision }, files })
    const given = process.env
    process.env = {
      ...given,
      HF_ENDPOINT: await hub.open(),
      XDG_CACHE_HOME: at('cache'),
      HF_HOME: at('theirs'),
    }
    try {
      const first = await runFrom(await ensureLocalModel('hf://geese/tiny'), 'from-hub')
      const { out, card } = await exported(first)
      assert.ok(card.includes(`(https://huggingface.co/geese/tiny/tree/${revision})`), card)
      for (const from of [first, at(out)]) {
        const later = (await exported(await runFrom(from, `later-${exports}`), '--gguf')).card
        const { base_model, license_name } = frontMatter(later)
        assert.deepEqual([base_model, license_name], ['geese/tiny', 'wren-1.0'])
        assert.match(later, /continues an earlier run/)
      }
    } finally {
      process.env = given
      await hub.close()
    }
  })

  it('calls a licence unknown if the card of the base has no usable one', async () => {
    const { card } = await exported('odd')
    assert.match(card, /its licence \| unknown/)
    assert.doesNotMatch(card, /license|ada/)
  })

  it('sends no control character of the model to a terminal, but all of them to a file', async () => {
    const args = ['sample', 'chat', 'A', '--length', '300', '--temperature', '5']
    const controls = (text: string) => text.replaceAll('\n', '').match(/\p{Cc}/gu)?.length ?? 0
    assert.ok(controls((await answer(args, place)).stdout) > 0)
    const screen = Object.assign(new PassThrough(), { isTTY: true })
    const io = new Io(
      ...([screen, new PassThrough()] as unknown as [NodeJS.WriteStream, NodeJS.WriteStream]),
      {},
    )
    assert.equal((await answer(args, { folder: place.folder, io })).code, 0)
    const shown = Buffer.concat(await screen.end().toArray()).toString()
    assert.deepEqual([shown.length > 20, controls(shown)], [true, 0])
    assert.equal(safeJson('\u001b\u009b'), '"\\u001b\\u009b"')
  })
})
