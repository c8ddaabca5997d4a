// A fine-tune's date, variables, system prompt and sampling settings reach its exports.
import assert from 'node:assert/strict'
import { readFileSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { assistant, jsonLines, user } from '../data/chat/marked.js'
import { chatModel, saveModel } from '../peer/pretrained/model-folder.js'
import { Workplace } from './processes.js'

const template = `{{ strftime_now('%Y') }}{{ 'Mind the birds. ' * 200 if wordy }}{{ tone }}{% for m in messages %}<|im_start|>{{ m.content }}<|im_end|>{% endfor %}{{ '<|im_start|>' if add_generation_prompt }}`

describe('A model whose chat template has a date and variables', function () {
  this.timeout(600_000)
  const place = new Workplace()
  const at = (name: string) => join(place.folder, name)
  const skein = async (...args: string[]) => {
    const { code, stdout, stderr } = await place.run(...args)
    assert.equal(code, 0, stderr)
    return stdout
  }
  before(async () => {
    const files = {
      'chat_template.jinja': template,
      'generation_config.json': { temperature: 0.6, top_p: 0.95, top_k: null },
    }
    await saveModel(at('base'), { ...chatModel, scale: 8, files: { ...chatModel.files, ...files } })
    const chats = Array.from({ length: 40 }, (_, n) => ({
      messages: [{ role: 'system', content: 'Count.' }, user(`${n}?`), assistant('OK')],
    }))
    writeFileSync(at('chats.jsonl'), jsonLines(...chats))
  })
  after(() => place.leave())

  it('shows the tokens of an example, and does not take the template for repetition', async () => {
    const printed = await skein(
      'data',
      'chats.jsonl',
      '--from',
      'base',
      '--tokens',
      '--variable',
      'wordy=true',
    )
    assert.match(printed, /^reads +("\d" ){4}"M" /m)
    assert.match(printed, /"<\|im_start\|>"\nlearns +"O" "K" "<\|im_end\|>"\n/)
    assert.match(printed, /--set '?run.data.templateVariables.wordy=true/)
    assert.deepEqual(printed.match(/warning: .{0,50}/g), [
      'warning: 40 of 40 conversations are longer than the context',
    ])
  })

  it('is trained, resumed, asked and exported with them', async () => {
    const run = ['--out', 'My Birds', '--threads', '1']
    await skein(
      'up',
      'finetune',
      '--from',
      'base',
      '--corpus',
      'chats.jsonl',
      '--set',
      'run.data.templateVariables.tone=calm',
      '--set',
      'run.localSteps=2',
      '--stop-after',
      '1',
      ...run,
    )
    await skein('up', '--resume', '--stop-after', '2', ...run)
    const ask = (...more: string[]) => skein('sample', 'My Birds', '--chat', '1?', '--length', '20', ...more)
    const usual = await ask()
    assert.equal(usual, await ask('--system', 'Count.'))
    assert.notEqual(usual, await ask('--system', ''))

    assert.match(await skein('export', 'My Birds', '--gguf', '--out', 'out'), /ollama create my-birds -f/)
    assert.equal(statSync(at('out/my-birds-f16.gguf')).ino, statSync(at('out/model-f16.gguf')).ino)
    const modelfile = readFileSync(at('out/Modelfile'), 'utf8')
    assert.match(
      modelfile,
      /"\d{4}calm<\|im_start\|>".*\nSYSTEM """Count."""\n.*\nPARAMETER temperature 0.6\nPARAMETER top_p 0.95\n/,
    )
    await skein('export', 'My Birds', '--out', 'folder')
    assert.equal(JSON.parse(readFileSync(at('folder/generation_config.json'), 'utf8')).temperature, 0.6)
  })

  it("answers the habits of Ollama's users with advice", async () => {
    assert.match((await place.run('export', 'base', '--gguf', 'q4_K_M')).stderr, /export with --gguf alone/)
    const { stderr } = await place.run('up', 'finetune', '--from', 'qwen3:0.6b', '--corpus', 'chats.jsonl')
    assert.match(stderr, /hf:\/\/Qwen\/Qwen3-0\.6B/)
  })
})
