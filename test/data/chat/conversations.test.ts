// Conversations and instructions in all their formats: questions are read, answers are learned.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import { tableFromArrays, tableToIPC } from '@uwdata/flechette'
import * as fc from 'fast-check'
import { idOf } from '../../../src/base/tokens.js'
import { chatml } from '../../../src/data/chat/chatml.js'
import type { Message } from '../../../src/data/chat/conversation.js'
import { spansOf, withMarks } from '../../../src/data/chat/loss-mask.js'
import { ChatTemplate } from '../../../src/data/chat/template.js'
import { openCorpus } from '../../../src/data/corpus/corpus.js'
import { splitCorpus } from '../../../src/data/splits/split.js'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { fullRange, inMemory, tokensOf } from '../../../src/data/tokenizers/tokenize.js'
import { parquetOf, withFiles } from '../files.js'

/** What of a corpus is learned, and all that is read, with the answers in brackets. */
async function learnedOf(
  corpus: string,
  options: { column?: string; template?: string } = {},
): Promise<string> {
  const opened = await openCorpus({ corpus, heldOut: 0, ...options })
  const tokens = await inMemory(tokensOf(opened, [fullRange(opened)], byteTokenizer))
  assert(tokens instanceof Int32Array)
  let text = ''
  let isLearned = false
  for (const token of tokens) {
    if (token >= 0 !== isLearned) text += isLearned ? ']' : '['
    isLearned = token >= 0
    text += String.fromCharCode(idOf(token))
  }
  return `${text}${isLearned ? ']' : ''}`
}

const asked = '<|im_start|>user\nWho flies?<|im_end|>\n<|im_start|>assistant\n'
const written = `${asked}[Geese.<|im_end|>]`
const messages = [
  { role: 'user', content: 'Who flies?' },
  { role: 'assistant', content: 'Geese.' },
]
const shared = [
  { from: 'human', value: 'Who flies?' },
  { from: 'gpt', value: 'Geese.' },
]

describe('A conversation', () => {
  const files: Readonly<Record<string, string | Uint8Array>> = {
    'messages.jsonl': JSON.stringify({ messages }),
    'sharegpt.json': JSON.stringify([{ id: 'c1', conversations: shared }]),
    'alpaca.json': JSON.stringify([{ instruction: 'Who flies?', input: '', output: 'Geese.' }]),
    'pandas.json': JSON.stringify({ instruction: { 0: 'Who flies?' }, output: { 0: 'Geese.' } }),
    'prompt.jsonl': JSON.stringify({ prompt: 'Who flies?', completion: 'Geese.' }),
    'both.jsonl': JSON.stringify({ prompt: messages.slice(0, 1), completion: messages.slice(1) }),
    'dolly.jsonl': JSON.stringify({
      instruction: 'Who flies?',
      context: '',
      response: 'Geese.',
      category: 'qa',
    }),
    'parts.jsonl': JSON.stringify({
      messages: messages.map((one) => ({ ...one, content: [{ type: 'text', text: one.content }] })),
    }),
    'table.csv': 'prompt,completion\nWho flies?,Geese.\n',
    'listed.csv': `id,messages\n1,"${JSON.stringify(messages).replaceAll('"', '""')}"\n`,
    'pairs.parquet': parquetOf({ question: ['Who flies?'], answer: ['Geese.'] }),
    'data.arrow': tableToIPC(tableFromArrays({ conversations: [shared] }), {
      format: 'stream',
    }) as Uint8Array,
  }
  for (const name of Object.keys(files))
    it(`of ${name} is read, but only its answers are learned`, () =>
      withFiles({ [name]: files[name] }, async (folder) => {
        assert.equal(await learnedOf(join(folder, name)), written)
      }))

  it('puts the context after an instruction, and the system prompt before it', () =>
    withFiles(
      {
        'a.json': JSON.stringify([
          { system: 'Be short.', instruction: 'Who?', input: 'In the sky.', output: 'Geese.' },
        ]),
      },
      async (folder) => {
        const text = await learnedOf(join(folder, 'a.json'))
        assert.match(
          text,
          /system\nBe short\.<\|im_end\|>\n<\|im_start\|>user\nWho\?\n\nIn the sky\.<\|im_end\|>/,
        )
      },
    ))

  it('trains every answer exactly as the model will write it', () =>
    withFiles(
      {
        'a.jsonl': JSON.stringify({
          messages: [...messages, { role: 'user', content: 'And?' }, messages[1], messages[0]],
        }),
      },
      async (folder) => {
        const text = await learnedOf(join(folder, 'a.jsonl'))
        const next = '<|im_start|>user\nAnd?<|im_end|>\n<|im_start|>assistant\n'
        assert.equal(text, `${asked}[Geese.<|im_end|>]\n${next}[Geese.<|im_end|>]`)
      },
    ))

  it('becomes one text per answer if the template writes earlier answers differently', () => {
    const lastAlone =
      "{% for m in messages %}{{ m.role[0] + ':' + (m.content if loop.last or m.role == 'user' else '-') + ';' }}{% endfor %}{% if add_generation_prompt %}a:{% endif %}"
    return withFiles(
      { 'a.jsonl': JSON.stringify({ messages: [...messages, ...messages] }) },
      async (folder) => {
        const text = await learnedOf(join(folder, 'a.jsonl'), { template: lastAlone })
        assert.equal(text, 'u:Who flies?;a:[Geese.;]u:Who flies?;a:-;u:Who flies?;a:[Geese.;]')
      },
    )
  })

  it('leaves out the date, so that its tokens are the same tomorrow', () => {
    const dated = new ChatTemplate(
      "{% if strftime_now is defined %}{{ strftime_now('%Y') }}{% else %}2024{% endif %}",
    )
    assert.equal(dated.write(messages), '2024')
  })

  it('is left out if the template rejects it, and the reason is reported if there is nothing else', () => {
    const strict =
      "{% if messages[0].role == 'system' %}{{ raise_exception('no system') }}{% endif %}" + chatml
    const lines = [messages, [{ role: 'system', content: 'Be short.' }, ...messages]].map((all) =>
      JSON.stringify({ messages: all }),
    )
    return withFiles({ 'a.jsonl': lines.join('\n'), 'b.jsonl': lines[1] }, async (folder) => {
      assert.equal(await learnedOf(join(folder, 'a.jsonl'), { template: strict }), written)
      await assert.rejects(
        learnedOf(join(folder, 'b.jsonl'), { template: strict }),
        /the chat template rejects the conversation: no system/,
      )
    })
  })

  it('can be mixed with plain texts, which are learned as a whole', () =>
    withFiles({ 'a.jsonl': JSON.stringify({ messages }), 'b.txt': 'Geese fly.\n' }, async (folder) => {
      assert.equal(await learnedOf(folder), `${written}G[eese fly.\n\n]`)
    }))

  it('is read as plain text if it has a text field, or a text column is requested', () =>
    withFiles(
      {
        'a.jsonl': JSON.stringify({ messages, text: 'Geese.' }),
        'b.json': JSON.stringify([{ prompt: 'Who?', completion: 'Geese.' }]),
      },
      async (folder) => {
        for (const [name, column] of [
          ['a.jsonl', undefined],
          ['b.json', 'completion'],
        ] as const) {
          const { text, isMarked } = await openCorpus({ corpus: join(folder, name), column, heldOut: 0 })
          assert.deepEqual([Buffer.from(text.subarray(0, 99)).toString(), isMarked], ['Geese.\n\n', false])
        }
      },
    ))

  it('keeps its marks when the validation set cuts through it', () =>
    withFiles(
      { 'a.jsonl': Array.from({ length: 400 }, () => JSON.stringify({ messages })).join('\n') },
      async (folder) => {
        const corpus = await openCorpus({ corpus: join(folder, 'a.jsonl'), heldOut: 0.1 })
        const { train, heldOut } = await splitCorpus(corpus, byteTokenizer, {
          heldOut: 0.1,
          shards: 2,
          context: 16,
        })
        const learned = [...train, ...heldOut].filter((token) => token >= 0)
        assert.equal(learned.length, 400 * 'Geese.<|im_end|>'.length)
      },
    ))
})

describe('Marks in a text', () => {
  it('identify each part as learned or not, from any position', async () => {
    const parts = fc.array(
      fc.tuple(fc.string({ unit: 'binary' }), fc.string({ unit: 'binary', minLength: 1 })),
      { minLength: 1, maxLength: 5 },
    )
    const law = fc.property(parts, fc.nat(), (all, seed) => {
      let text = ''
      const learned = all.map(([before, answer]) => {
        const from = text.length + before.length
        text += before + answer
        return { from, to: text.length }
      })
      const marked = withMarks(text, learned)
      const whole = [...spansOf(marked, 0, marked.length)]
      const isLearned = Array.from(marked, () => null as boolean | null)
      for (const span of whole) isLearned.fill(span.isLearned, span.begin, span.end)
      assert.deepEqual(
        Buffer.concat(
          whole.filter((span) => span.isLearned).map(({ begin, end }) => marked.subarray(begin, end)),
        ),
        Buffer.from(all.map(([, answer]) => Buffer.from(answer).toString()).join('')),
      )
      const begin = seed % marked.length
      for (const span of spansOf(marked, begin, marked.length))
        for (let at = span.begin; at < span.end; at++) assert.equal(span.isLearned, isLearned[at])
    })
    await fc.assert(law)
  })
})

describe('A chat template', () => {
  const llama =
    "{{ bos_token }}{% for m in messages %}{{ '[' + m.role + ']' + m.content + '<|eot_id|>' }}{% endfor %}{% if add_generation_prompt %}[assistant]{% endif %}"

  it('reveals what ends an answer', () => {
    assert.equal(new ChatTemplate(chatml).ending, '<|im_end|>')
    assert.equal(new ChatTemplate(llama).ending, '<|eot_id|>')
  })

  it('is refused if it is invalid', () => {
    assert.throws(() => new ChatTemplate('{% for m in'), /the chat template cannot be read/)
  })
})

describe('The messages of a conversation', () => {
  it('use ChatML if a model has no template, in the form that other programs know', () => {
    const template = new ChatTemplate(chatml)
    assert.equal(template.ask(messages.slice(0, 1) as Message[]), asked)
  })
})
