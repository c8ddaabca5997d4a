// What is learned after an answer: its ending, and nothing else.
import assert from 'node:assert/strict'
import type { Reading } from '../../../src/data/formats/documents.js'
import { gpt2 } from '../../../src/data/tokenizers/gpt2.js'
import { assistant, jsonLines, markedIn, user } from './marked.js'

const twoTurns = jsonLines({
  messages: [user('Who?'), assistant('Geese.'), user('Why?'), assistant('Wind.')],
})
const read = (reading: Partial<Reading>) => markedIn('a.jsonl', twoTurns, reading)
const endingWith = (ending: string, last = '') =>
  `{% for m in messages %}{{ m.role[0] + ':' + m.content + '${ending}' }}{% endfor %}{{ 'a:' if add_generation_prompt else '${last}' }}`

describe('The beginning of an answer', () => {
  it('splits no tag in which it differs from the prompt', async () => {
    const template =
      "{% for m in messages %}{{ '</think>' if m.role == 'assistant' }}{{ m.content }};{% endfor %}{{ '<think>' if add_generation_prompt }}"
    assert.deepEqual(await read({ template }), [
      'Who?;<think>«</think>Geese.;»',
      'Who?;</think>Geese.;Why?;<think>«</think>Wind.;»',
    ])
  })
})

describe('The end of an answer', () => {
  it('is learned without the newline after it', async () => {
    assert.deepEqual(await read({ template: endingWith('<end>\\n') }), [
      'u:Who?<end>\na:«Geese.<end>»\nu:Why?<end>\na:«Wind.<end>»',
    ])
  })

  it('is learned without the end of the conversation, which Phi-3 adds', async () => {
    assert.deepEqual(await read({ template: endingWith('<end>\\n', '<eos>') }), [
      'u:Who?<end>\na:«Geese.<end>»\nu:Why?<end>\na:«Wind.<end>»',
    ])
  })

  it('is the end-of-text token if the template adds only whitespace', async () => {
    assert.deepEqual(await read({ template: endingWith('\\n\\n'), tokenizer: gpt2() }), [
      'u:Who?\n\na:«Geese.<|endoftext|>»',
      'u:Who?\n\na:Geese.\n\nu:Why?\n\na:«Wind.<|endoftext|>»',
    ])
  })

  it('is that whitespace if there is no such token', async () => {
    assert.deepEqual(await read({ template: endingWith('\\n\\n') }), [
      'u:Who?\n\na:«Geese.\n\n»u:Why?\n\na:«Wind.\n\n»',
    ])
  })
})
