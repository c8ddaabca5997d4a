// An answer is learned after exactly the tokens with which the model is asked, and skein says where an export will differ.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { idOf } from '../../../src/base/tokens.js'
import { markedTexts } from '../../../src/data/chat/answers.js'
import type { Message } from '../../../src/data/chat/conversation.js'
import { shownAnswer } from '../../../src/data/chat/reasoning.js'
import { templateOf } from '../../../src/data/chat/template.js'
import { settledTemplate, withDate, withVariables } from '../../../src/data/chat/template-settings.js'
import { CorpusStats } from '../../../src/data/corpus/stats.js'
import type { Reading } from '../../../src/data/formats/documents.js'
import { byteTokenizer } from '../../../src/data/tokenizers/byte.js'
import { ggufTokenizer } from '../../../src/data/tokenizers/gguf.js'
import { AnswerStream } from '../../../src/data/tokenizers/text-stream.js'
import { markedTokens } from '../../../src/data/tokenizers/tokenize.js'
import type { Tokenizer } from '../../../src/data/tokenizers/tokenizer.js'
import { toolTemplate } from '../../peer/pretrained/model-folder.js'
import { accountOf, assistant, jsonLines, markedIn, turns, user } from './marked.js'
import { sentencePiece } from './sentence-piece.js'

const system = (content: string) => ({ role: 'system', content })
const chat = [user('Who?'), assistant('Geese.')]
const plain = turns('{{ m.role }}:{{ m.content }};')
const read = (template: string, messages: readonly object[], reading?: Partial<Reading>) =>
  accountOf('a.jsonl', jsonLines({ messages }), { template, ...reading })

describe('The text before an answer', () => {
  const late = turns(
    "{% if m.role != 'system' %}{{ m.role }}:{{ messages[0].content if loop.last and m.role == 'user' }}{{ m.content }};{% endif %}",
  )
  it('has a system prompt that the template writes only before an unanswered question', async () =>
    assert.deepEqual(await read(late, [system('Short! '), ...chat]), {
      texts: ['user:Short! Who?;assistant:«Geese.;»'],
      account: [],
    }))

  it('opens the reasoning if the prompt does, and the answer closes it', async () =>
    assert.deepEqual((await read(plain.replace("assistant:'", "assistant:<think>'"), chat)).texts, [
      'user:Who?;assistant:<think>«\n</think>\n\nGeese.;»',
    ]))

  it('closes the reasoning if the prompt does, and the user is told how to learn it', async () => {
    const direct = `${turns("{{ m.role }}:{{ '<think>' ~ m.reasoning_content ~ '</think>' if m.role == 'assistant' }}{{ m.content }};")}{{ '<think></think>' if add_generation_prompt and not enable_thinking }}`
    const reasoned = [user('Who?'), assistant('Geese.', { reasoning: 'Hm.' })]
    const { texts, account } = await read(direct, reasoned)
    assert.deepEqual(texts, ['user:Who?;assistant:<think></think>«Geese.;»'])
    assert.match(account.join(), /the reasoning.*templateVariables\.enable_thinking is true/)
    assert.deepEqual((await read(withVariables(direct, { enable_thinking: true }), reasoned)).texts, [
      'user:Who?;assistant:«<think>Hm.</think>Geese.;»',
    ])
  })

  it('is not repeated for a template that adds a token after the last turn', async () => {
    const template = `${plain.replace(';', '<end>')}{{ '<eos>' if not add_generation_prompt }}`
    assert.deepEqual((await read(template, [...chat, ...chat])).texts, [
      'user:Who?<end>assistant:«Geese.<end>»'.repeat(2),
    ])
  })
})

describe('The tokens before an answer', () => {
  const source =
    "{% for m in messages %}{{ '<m>\\n' + m.content + '</s>\\n' }}{% endfor %}{{ '<m>\\n' if add_generation_prompt }}"
  const tokensOf = (messages: readonly Message[], tokenizer: Tokenizer) =>
    markedTexts(templateOf(source), { messages, column: '' }, '', tokenizer).map((text) => [
      ...markedTokens(text, tokenizer),
    ])

  for (const style of ['phi', 'llama', 'mistral', 'gemma'] as const)
    it(`are those of its prompt, with a tokenizer like that of ${style}`, async () => {
      const tokenizer = sentencePiece(style)
      const content = fc.stringMatching(/^[ \n]{0,2}[ab][ab \n]{0,4}$/)
      const law = fc.property(fc.array(content, { minLength: 6, maxLength: 6 }), (contents) => {
        const messages = contents.map((content, i) => ({ role: i % 2 ? 'assistant' : 'user', content }))
        const prompts = tokensOf(messages, tokenizer).flatMap((tokens) =>
          tokens.flatMap((token, at) =>
            token >= 0 && tokens[at - 1] < 0 ? [tokens.slice(0, at).map(idOf)] : [],
          ),
        )
        assert.deepEqual(
          prompts,
          [1, 3, 5].map((at) => [...tokenizer.encode(templateOf(source).ask(messages.slice(0, at)))]),
        )
      })
      await fc.assert(law, { numRuns: 40 })
    })

  it('decide whether it begins with a space', () => {
    const tokenizer = sentencePiece('phi')
    const first = tokensOf([user('b'), assistant('a')] as Message[], tokenizer)[0].find(
      (token) => token >= 0,
    )!
    assert.equal(ggufTokenizer(tokenizer).tokens[first], '▁a')
  })
})

describe("A run's chat template", () => {
  const day = new Date(2025, 2, 4)
  it('keeps the date on which the run began', () => {
    const dated = settledTemplate({ template: "{{ strftime_now('%A, %d %B %Y') }}" }, day)!
    assert.equal(templateOf(withDate(dated, new Date(2030, 0))).write([]), 'Tuesday, 04 March 2025')
  })

  it('keeps its own date in a stored run, and gets one if it has none', () => {
    const guarded = "{{ strftime_now('%b') if strftime_now is defined else 'Jul' }}"
    assert.deepEqual(
      [guarded, withDate(guarded, day)].map((one) => templateOf(one).write([])),
      ['Jul', 'Mar'],
    )
    assert.match(templateOf("{{ strftime_now('%Y') }}").write([]), /^\d{4}$/)
  })

  it('takes any text as a variable, in place of an earlier value', async () => {
    const piece = fc.constantFrom('"', "'", '\\', '\n', '%}', '{{ 1 }}', '#}', 'é🪿', '$&', '\u001b')
    await fc.assert(
      fc.property(fc.string({ unit: piece }), (tone) =>
        assert.equal(
          templateOf(withVariables(withVariables('{{ tone }}', { tone: 1 }), { tone })).write([]),
          tone,
        ),
      ),
    )
    assert.throws(() => withVariables('{{ tone }}', { ton: 1 }), /has no variable ton/)
  })

  it('lets a request turn thinking off, but not on', () => {
    const asked = (enable_thinking: boolean) =>
      templateOf(withVariables('{{ enable_thinking }}', { enable_thinking })).ask([], undefined, {
        enable_thinking: !enable_thinking,
      })
    assert.deepEqual([true, false].map(asked), ['False', 'False'])
  })

  it('is blamed for its own errors', async () => {
    assert.match((await read('{{ nope() }}', chat)).account.join(), /the chat template has an error/)
    assert.match(
      (await read("{{ raise_exception('No') }}", chat)).account.join(),
      /rejects the conversation: No/,
    )
  })
})

describe('Reading conversations', () => {
  async function statsOf(template: string, ...records: readonly object[]) {
    const found = new CorpusStats()
    await markedIn('a.jsonl', jsonLines(...records), { template, found, checksExport: true })
    return found
  }

  it('finds a system prompt only if all have the same', async () => {
    const [a, b, none] = [[system('A')], [system('B')], []].map((start) => ({
      messages: [...start, ...chat],
    }))
    assert.deepEqual((await statsOf(plain, a, a)).chats.facts, { system: 'A' })
    for (const records of [
      [a, b, a],
      [none, a],
      [a, none],
    ])
      assert.equal((await statsOf(plain, ...records)).chats.facts, undefined)
  })

  it('warns once if Ollama will write other prompts, but not of trimming, which it can do', async () => {
    const records = ['a', 'b'].map((text) => ({ messages: [user(` ${text}! `), assistant(' c '), ...chat] }))
    const warningsWith = async (filter: string) =>
      (await statsOf(plain.replace('m.content', `m.content | ${filter}`), ...records)).warnings
    assert.deepEqual(await warningsWith('trim'), [])
    const [warning, ...more] = await warningsWith("replace('!', '.')")
    assert.match(warning, /^In Ollama, some prompts will differ.*"user: a! .* instead of "user: a\. /)
    assert.deepEqual(more, [])
  })

  it('says how to write tools so that Ollama leaves them as they are', async () => {
    const [a, b] = [{ type: 'string' }, { type: 'integer' }]
    const warningsFor = async (properties: object) => {
      const tools = [{ name: 'f', parameters: { type: 'object', properties, required: ['b'] } }]
      return (await statsOf(toolTemplate, { messages: chat, tools })).warnings.join()
    }
    assert.match(await warningsFor({ a, b }), /required parameters first/)
    assert.equal(await warningsFor({ b, a }), '')
  })
})

describe('An answer is shown', () => {
  const kept = ['<think>Hm.</think>Geese.', ' <b>', '<', '</th']
  for (const [text, shown] of [
    ['<think>\n\n</think>\n\nGeese.', 'Geese.'],
    ['\n</think> Geese.', 'Geese.'],
    ...kept.map((one) => [one, one]),
  ])
    it(`as ${shown} if the model writes ${JSON.stringify(text)}`, () => {
      const stream = new AnswerStream(byteTokenizer)
      const streamed =
        Array.from(byteTokenizer.encode(text), (token) => stream.add(token)).join('') + stream.end()
      assert.deepEqual([shownAnswer(text), streamed], [shown, shown])
    })
})
