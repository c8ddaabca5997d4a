// A GGUF file tells llama.cpp and Ollama to begin and tokenize prompts as training did.
import assert from 'node:assert/strict'
import { gguf } from '@huggingface/gguf'
import { writeGgufModel } from '../../../src/peer/pretrained/gguf.js'
import { modelSchema } from '../../../src/protocol/swarmfile/model-schema.js'
import { architectureOf } from '../../../src/training/model/kinds.js'
import { sentencePiece } from '../../data/chat/sentence-piece.js'
import { withFiles } from '../../data/files.js'
import { wholeModel } from './model-folder.js'

const turns = '{% for m in messages %}<m>{{ m.content }} </s>{% endfor %}'

async function exported(style: Parameters<typeof sentencePiece>[0], template = turns, title = 'birds') {
  const tokenizer = sentencePiece(style)
  const model = modelSchema.parse({ kind: 'llama', preset: 'nano' })
  const whole = wholeModel(model, tokenizer.vocabulary, architectureOf(model, tokenizer).initial(1))
  const keys: Record<string, unknown> = {}
  await withFiles({}, async (folder) => {
    const { namedPath, warnings } = await writeGgufModel(folder, whole, { tokenizer, template }, 'f16', title)
    assert.deepEqual(warnings, [])
    Object.assign(keys, (await gguf(namedPath!, { allowLocalFile: true })).metadata)
  })
  return keys
}

describe('The GGUF file of a chat model', () => {
  it('adds BOS only if the template writes it', async () => {
    assert.equal((await exported('llama'))['tokenizer.ggml.add_bos_token'], false)
    assert.equal((await exported('llama', `<s>${turns}`))['tokenizer.ggml.add_bos_token'], true)
  })

  it('adds a space after special tokens only if the tokenizer does', async () => {
    assert.equal((await exported('llama'))['tokenizer.ggml.add_space_prefix'], true)
    assert.equal((await exported('mistral'))['tokenizer.ggml.add_space_prefix'], false)
  })

  it('has phi-3 in its name only if its special tokens swallow whitespace', async () => {
    assert.equal((await exported('phi'))['general.name'], 'birds (phi-3)')
    assert.equal((await exported('llama', turns, 'delphi3'))['general.name'], 'delphi_3')
  })

  it('has runs of line breaks as normal tokens', async () =>
    assert.deepEqual(
      ((await exported('gemma'))['tokenizer.ggml.token_type'] as number[]).slice(5, 7),
      [1, 1],
    ))

  it('keeps thinking off if that is the default of its template', async () => {
    const direct = `${turns}{{ '<think></think>' if add_generation_prompt and not enable_thinking }}`
    assert.match(
      String((await exported('llama', direct))['tokenizer.chat_template']),
      /set enable_thinking = false/,
    )
  })
})
