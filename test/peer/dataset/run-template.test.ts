// Fine-tunes of base models that never saw the token with which their chat template ends an answer.

import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { peerId } from '../../../src/base/ids.js'
import { openTokens } from '../../../src/base/node/token-file.js'
import { warmStartAssignments } from '../../../src/cli/options/warm-start-options.js'
import { templateOf } from '../../../src/data/chat/template.js'
import { silentListener } from '../../../src/data/corpus/source.js'
import { loadCommonText } from '../../../src/peer/dataset/fitted-run.js'
import { withRunTemplate } from '../../../src/peer/dataset/run-template.js'
import { unfitted } from '../../../src/peer/dataset/site-dataset.js'
import { checkSameRun, foundRun } from '../../../src/peer/join/founding.js'
import { openSwarmFile, readSwarmFile } from '../../../src/peer/options/swarm-source.js'
import { replaySetup } from '../../../src/peer/replay/replay-setup.js'
import { readSafetensors, writeSafetensors } from '../../../src/peer/store/safetensors-file.js'
import { genesisText, parseGenesis } from '../../../src/protocol/swarmfile/genesis.js'
import type { RunConfig } from '../../../src/protocol/swarmfile/run-schema.js'
import { Workplace } from '../../cli/processes.js'
import { assistant, jsonLines, turns, user } from '../../data/chat/marked.js'
import { chatModel, FIRST_ADDED, saveModel } from '../pretrained/model-folder.js'

const [endOfText, imStart, imEnd] = [FIRST_ADDED, FIRST_ADDED + 1, FIRST_ADDED + 2]
const tags = [FIRST_ADDED + 3, FIRST_ADDED + 4]

describe('The end of answers', () => {
  const place = new Workplace()
  const at = (...names: string[]) => join(place.folder, ...names)
  before(() => {
    const chats = Array.from({ length: 20 }, (_, i) => ({ messages: [user(`Bird ${i}?`), assistant('ooo')] }))
    writeFileSync(at('chats.jsonl'), jsonLines(...chats))
  })
  after(() => place.remove())

  /** @param untrained tokens whose rows are `apart` of the usual distance from that of `<|im_start|>` */
  async function founded(untrained: number[], { apart = 0.015, config = {}, set = [] as string[] } = {}) {
    const own = {
      ...(chatModel.files['tokenizer_config.json'] as object),
      eos_token: '<|endoftext|>',
      ...config,
    }
    await saveModel(at('base'), {
      ...chatModel,
      plain: ['<think>', '</think>'],
      files: { 'tokenizer_config.json': own },
    })
    const { tensors } = await readSafetensors(at('base', 'model.safetensors'))
    const {
      data,
      shape: [, width],
    } = tensors.get('model.embed_tokens.weight')!
    for (const id of untrained)
      for (let i = 0; i < width; i++)
        data[id * width + i] = apart * data[id * width + i] + (1 - apart) * data[imStart * width + i]
    await writeSafetensors(at('base', 'model.safetensors'), [...tensors.values()], {})

    const file = 'peers/finetune.yaml'
    const from = await warmStartAssignments(at('base'), { document: openSwarmFile(file), set: [] })
    const swarm = readSwarmFile(file, [...from, `run.data.corpus=${at('chats.jsonl')}`, ...set])
    const warnings: string[] = []
    const listener = { ...silentListener, warn: (message: string) => warnings.push(message) }
    const { run, dataset } = await withRunTemplate(swarm.run, loadCommonText, listener)
    const train = openTokens(dataset.tokens.train)
    const learned = [endOfText, imEnd, ...tags].filter((id) => train.subarray(0, train.length).includes(id))
    return { swarm, run, dataset, warnings, learned }
  }

  it("is the model's own eos if it cannot write the template's, or that of ChatML", async () => {
    for (const config of [{}, { chat_template: null }]) {
      const { learned, warnings } = await founded([imEnd], { config })
      assert.deepEqual(learned, [endOfText])
      assert.match(warnings.join(), /with <\|im_end\|>, which this model was never.*use <\|endoftext\|>/)
    }
  })

  it('is then the same for every site, and the run still matches its swarm file', async () => {
    const { swarm, run, dataset } = await founded([imEnd])
    const genesis = parseGenesis(genesisText(foundRun(swarm, dataset.manifest, {}, peerId('wren'), run)))
    checkSameRun(genesis, swarm.run)
    assert.equal(unfitted(genesis.run, genesis).data.template, run.data.template)
  })

  it('stays after instruction tuning, if the model names it as its eos, or if all weights are trained', async () => {
    for (const how of [
      { apart: 0.14 },
      { config: { eos_token: '<|im_end|>' } },
      { set: ['run.adapter=null'] },
    ]) {
      const { learned, warnings } = await founded([imEnd], how)
      assert.deepEqual([learned, warnings], [[imEnd], []])
    }
  })

  it('follows tags that the model cannot write: they move into the prompt, or are reported', async () => {
    const always = turns(
      "{{ m.role }}:{{ '<think></think>' if m.role == 'assistant' }}{{ m.content }}<|im_end|>",
    )
    const optional = `${always}{{ '<think></think>' if add_generation_prompt and enable_thinking is false }}`
    const moved = await founded(tags, { config: { chat_template: optional } })
    assert.deepEqual(moved.learned, [imEnd])
    assert.match(moved.warnings.join(), /set enable_thinking to false/)
    const { warnings } = await founded(tags, { config: { chat_template: always } })
    assert.match(warnings.join(), /Answers contain <think>, <\/think>, which this model was never trained/)
  })

  describe('with a model that can think', () => {
    const chat_template = `${turns("{{ m.role }}:{{ '<think>' ~ (m.reasoning_content or '') ~ '</think>' if m.role == 'assistant' }}{{ m.content }}<|im_end|>")}{{ '<think></think>' if add_generation_prompt and enable_thinking is false }}`
    const thinks = ({ data }: RunConfig, variables = {}) =>
      !templateOf(data.template)
        .ask([{ role: 'user', content: 'Why?' }], undefined, variables)
        .endsWith('</think>')

    it('follows a prompt with thinking off if the dataset has no reasoning, and a request can turn it on', async () => {
      const { run, learned, warnings } = await founded([], { config: { chat_template } })
      assert.deepEqual([learned, thinks(run), thinks(run, { enable_thinking: true })], [[imEnd], false, true])
      assert.match(warnings.join(), /trained with thinking off/)
    })

    it('is replayed in both modes, and with thinking the base chooses its first word', async () => {
      const { run, dataset } = await founded([], { config: { chat_template } })
      const { tokens, tokenizer } = dataset
      const { scripts } = replaySetup(run, { tokens, scheduleSteps: [40] }, tokenizer!)
      assert.deepEqual(
        scripts.map(({ chat }) => [chat?.toAnswer.includes(tags[1]), new Set(chat?.firstWords).size]),
        [
          [true, 1],
          [false, 0],
        ],
      )
    })

    it('follows thinking if the user asks for it, or the dataset has reasoning', async () => {
      const reasoned = { ...assistant('ooo'), reasoning_content: 'Hm.' }
      writeFileSync(
        at('reasoned.jsonl'),
        jsonLines(...Array.from({ length: 20 }, (_, i) => ({ messages: [user(`Bird ${i}?`), reasoned] }))),
      )
      for (const one of [
        'run.data.templateVariables.enable_thinking=true',
        `run.data.corpus=${at('reasoned.jsonl')}`,
      ])
        assert.ok(thinks((await founded([], { config: { chat_template }, set: [one] })).run), one)
    })
  })

  it("is replayed under the dataset's system prompt, and also without it", async () => {
    const { run, dataset } = await founded([])
    const { tokens, tokenizer } = dataset
    const startsWith = (system?: string) =>
      replaySetup(run, { tokens, scheduleSteps: [40] }, tokenizer!, system).scripts.map(({ start }) =>
        tokenizer!.decode(start).includes('Be brief.'),
      )
    assert.deepEqual([startsWith('Be brief.'), startsWith()], [[true, false], [false]])
  })

  it('is refused before training if the model can write no end at all', () =>
    assert.rejects(founded([imEnd, endOfText], { apart: 0 }), /answers would never end/))
})
