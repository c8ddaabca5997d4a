// What skein adds to the weights that transformers has exported.
import assert from 'node:assert/strict'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { chatml } from '../../../src/data/chat/chatml.js'
import { completeExport } from '../../../src/peer/external/export-files.js'
import { tokenizerIn } from '../../../src/peer/pretrained/pretrained.js'
import { Workplace } from '../../cli/processes.js'
import { chatModel, saveModel } from './model-folder.js'

describe('The export of a model that also sees images', () => {
  const place = new Workplace()
  const at = (...names: string[]) => join(place.folder, ...names)
  const jsonAt = (...names: string[]) => JSON.parse(readFileSync(at(...names), 'utf8'))
  const seeing = { vision_config: {} }
  before(() =>
    saveModel(at('base'), {
      ...chatModel,
      files: {
        'config.json': seeing,
        'tokenizer_config.json': { eos_token: '<|endoftext|>', chat_template: 'an older one' },
        'preprocessor_config.json': { size: 16 },
      },
    }),
  )
  after(() => place.remove())

  /** @param saved the files of transformers or PEFT */
  async function completed(folder: string, saved: Record<string, object>, template = chatml) {
    mkdirSync(at(folder))
    for (const [name, content] of Object.entries(saved))
      writeFileSync(at(folder, name), JSON.stringify(content))
    const tokenizer = (await tokenizerIn(at('base')))!
    return (
      await completeExport(at('base'), at(folder), { tokenizer, template, learnedAnswers: true })
    ).join()
  }

  it('stops at the end of answers, and keeps its other ends and its processor', async () => {
    const generation = { _from_model_config: true, eos_token_id: 7, top_k: 64 }
    assert.equal(
      await completed('whole', { 'config.json': seeing, 'generation_config.json': generation }),
      '',
    )
    assert.deepEqual(jsonAt('whole', 'generation_config.json'), { eos_token_id: [259, 257, 7], top_k: 64 })
    assert.deepEqual(jsonAt('whole', 'tokenizer_config.json'), {
      eos_token: '<|im_end|>',
      chat_template: chatml,
    })
    assert.deepEqual(jsonAt('whole', 'preprocessor_config.json'), { size: 16 })
  })

  it('names the ends beside adapters too', async () => {
    assert.equal(await completed('peft', {}), '')
    assert.deepEqual(jsonAt('peft', 'generation_config.json'), { eos_token_id: [259, 257] })
  })

  it('says so if it has only the language model, or an end of several tokens', async () => {
    const warnings = await completed('text', { 'config.json': {} }, chatml.replace('<|im_end|>', 'END'))
    assert.match(warnings, /more than one token.*weights and processor for images are left out/)
    assert.ok(!existsSync(at('text', 'preprocessor_config.json')))
  })
})
