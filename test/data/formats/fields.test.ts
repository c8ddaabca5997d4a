// Every field of a record becomes part of the conversation or is named, whatever the format.
import assert from 'node:assert/strict'
import { tableFromArrays, tableToIPC } from '@uwdata/flechette'
import * as fc from 'fast-check'
import Papa from 'papaparse'
import { UnusableConversation } from '../../../src/data/chat/conversation.js'
import { conversationIn } from '../../../src/data/chat/record.js'
import { unpacked } from '../../../src/data/chat/values.js'
import { accountOf, assistant, jsonLines, user } from '../chat/marked.js'
import { parquetOf } from '../files.js'

type Fields = Readonly<Record<string, unknown>>
const asText = (value: unknown) => (typeof value === 'object' ? JSON.stringify(value) : value)
const columnsOf = (record: Fields, cell = (value: unknown) => value) =>
  Object.fromEntries(Object.entries(record).map(([name, value]) => [name, [cell(value)]]))

const formats: Readonly<Record<string, (record: Fields) => string | Uint8Array>> = {
  'a.jsonl': jsonLines,
  'a.json': (record) => JSON.stringify([record], null, 1),
  'columns.json': (record) =>
    JSON.stringify(Object.fromEntries(Object.entries(record).map(([name, value]) => [name, { 0: value }]))),
  'split.json': (record) =>
    JSON.stringify({ columns: Object.keys(record), index: [0], data: [Object.values(record)] }),
  'a.csv': (record) => Papa.unparse([Object.keys(record), Object.values(record).map(asText)]),
  'a.parquet': (record) => parquetOf(columnsOf(record)),
  'a.arrow': (record) =>
    tableToIPC(tableFromArrays(columnsOf(record, asText)), { format: 'stream' }) as Uint8Array,
}

const talk = [user('Who?'), assistant('Geese.')]
const pair = { prompt: 'Who?', completion: 'Geese.' }
const learned = 'user:Who?;assistant:«Geese.;»'
const sailor = `system:Be a sailor.;${learned}`
const rejected = '`rejected` in 1 row: only the chosen answer is learned'
const dropped = (why: string) => [null, `1 conversation: ${why}`] as const

const cases: Readonly<Record<string, readonly [record: Fields, text: string | null, ...account: string[]]>> =
  {
    'a system prompt beside messages': [{ system: 'Be a sailor.', messages: talk }, sailor],
    'a system prompt beside another': [
      { system: 'Be a pilot.', messages: [{ role: 'developer', content: 'Be a sailor.' }, ...talk] },
      sailor,
      '`system` in 1 row: the messages have a system prompt of their own',
    ],
    'pairs as history': [
      {
        system: 'Be a sailor.',
        instruction: 'Why?',
        input: '',
        output: 'Wind.',
        history: [['Who?', 'Geese.']],
      },
      `${sailor}user:Why?;assistant:«Wind.;»`,
    ],
    'messages as history': [
      { query: 'Why?', response: 'Wind.', history: talk },
      `${learned}user:Why?;assistant:«Wind.;»`,
    ],
    'another kind of history': [
      { ...pair, history: 'Long.' },
      ...dropped('`history` is neither a list of messages nor of pairs'),
    ],
    'input and context': [
      { ...pair, input: 'Look.', context: 'Up.' },
      'user:Who?\n\nLook.\n\nUp.;assistant:«Geese.;»',
    ],
    'a context beside messages': [{ messages: talk, context: 'Up.' }, 'user:Who?\n\nUp.;assistant:«Geese.;»'],
    'an input without an instruction': [{ instruction: '', input: 'Who?', output: 'Geese.' }, learned],
    'a number as the answer': [{ question: '1 - 1?', answer: 0 }, 'user:1 - 1?;assistant:«0;»'],
    'a truth as the answer': [{ question: 'Geese?', answer: false }, 'user:Geese?;assistant:«false;»'],
    'JSON as the answer': [
      { prompt: 'Who?', completion: '[{"from":"AI"}]' },
      'user:Who?;assistant:«[{"from":"AI"}];»',
    ],
    'no answer': [{ prompt: 'Who?', completion: ' ' }, ...dropped('the answer is empty')],
    'no question': [{ prompt: '', completion: 'Geese.' }, ...dropped('the question is empty')],
    'an empty message as the question': [
      { messages: [user(null), talk[1]] },
      ...dropped('the question is empty'),
    ],
    'an unknown role': [
      { messages: [{ role: 'asistant', content: 'Hi.' }, ...talk] },
      `asistant:Hi.;${learned}`,
      'messages of the role `asistant` in 1 row: read, but not learned',
    ],
    'a weight as a spreadsheet writes it': [{ ...pair, weight: '0,00E+00' }, ...dropped('`weight` is 0')],
    'a good label': [{ ...pair, label: true }, learned],
    'a bad label': [{ ...pair, label: false }, ...dropped('`label` is false, which marks a bad answer')],
    'a bad label as a number': [
      { messages: talk, kto_tag: 0 },
      ...dropped('`kto_tag` is false, which marks a bad answer'),
    ],
    'a class as label': [
      { question: 'Who?', answer: 'Geese.', label: 0 },
      learned,
      '`label` in 1 row: not read as part of a conversation',
    ],
    'a weight of 0': [{ ...pair, weight: 0 }, ...dropped('`weight` is 0')],
    'another weight': [
      { ...pair, weight: 0.5 },
      learned,
      '`weight` in 1 row: values other than 0 count as 1',
    ],
    ...Object.fromEntries(
      Object.entries({ weight: 0, train: false, loss: false, masked: true }).map(([key, off]) => [
        `an answer that ${key} switches off`,
        [
          { messages: [user('Hi.'), assistant('Go.', { [key]: off }), ...talk] },
          `user:Hi.;assistant:Go.;${learned}`,
          `answers that \`${key}\` switches off in 1 row: read, but not learned`,
        ],
      ]),
    ),
    'only such answers': [
      { messages: [user('Hi.'), assistant('Go.', { weight: 0 })] },
      ...dropped('every answer is switched off'),
    ],
    'a preference of texts': [{ prompt: 'Who?', chosen: 'Geese.', rejected: 'Go.' }, learned, rejected],
    'a preference of answers': [
      { prompt: [talk[0]], chosen: [talk[1]], rejected: [assistant('Go.')] },
      learned,
      rejected,
    ],
    'a preference of conversations': [
      { chosen: talk, rejected: [talk[0], assistant('Go.')] },
      learned,
      rejected,
    ],
    'a preference that repeats itself': [
      { prompt: 'Who?', chosen: talk, messages: talk, rejected: 'Go.' },
      learned,
      rejected,
    ],
    'a preference after messages': [
      { conversations: [user('Hi.'), assistant('Hm.'), talk[0]], chosen: { from: 'gpt', value: 'Geese.' } },
      `user:Hi.;assistant:Hm.;${learned}`,
      'answers in `conversations` in 1 row: read, but not learned',
    ],
    'unknown fields': [
      { id: 7, messages: [{ ...talk[0], mood: 'calm' }, talk[1]], topic: 'birds', score: 3 },
      learned,
      '`topic`, `score` in 1 row: not read as part of a conversation',
      '`mood` of messages in 1 row: not written by the chat template',
    ],
    'reasoning in a column': [
      { ...pair, reasoning: 'Hm.' },
      learned,
      'the reasoning in 1 row: not written by the chat template',
    ],
    'a greeting, an empty answer and an open question': [
      { messages: [assistant('Hi.'), user('Hm.'), assistant(''), ...talk, user('Why?')] },
      `assistant:Hi.;user:Hm.;assistant:;${learned}`,
      'answers before the first question, empty answers in 1 row: read, but not learned',
      'the last messages in 1 row: no answer to learn follows them',
    ],
    'messages with `text`': [
      {
        messages: [
          { from: 'human', text: 'Who?' },
          { from: 'gpt', text: 'Geese.' },
        ],
      },
      learned,
    ],
    'other speakers': [
      {
        messages: [
          { from: 'Bo', value: 'Who?' },
          { from: 'Ada', value: 'Geese.' },
        ],
      },
      ...dropped('the roles are `Ada` and `Bo`, not `user` and `assistant`'),
    ],
    'an image in a message': [
      { messages: [user([{ type: 'image_url', image_url: { url: 'a.png' } }]), talk[1]] },
      ...dropped('a message has a part that is not text, such as an image'),
    ],
    'an image in a column': [
      { messages: talk, images: ['a.png'] },
      ...dropped('the answer depends on `images`, and a language model reads only text'),
    ],
    'a text beside a conversation': [
      { ...pair, text: 'Geese fly.' },
      '«Geese fly.\n\n»',
      '`prompt`, `completion` in 1 row: only `text` is read, as plain text; to learn only the answers, use --prompt-column and --answer-column',
    ],
  }

describe('A record', () => {
  for (const [what, [record, text, ...account]] of Object.entries(cases))
    it(`gives the same in every format: ${what}`, async () => {
      for (const [name, write] of Object.entries(formats))
        assert.deepEqual(
          { name, ...(await accountOf(name, write(record))) },
          { name, texts: text === null ? [] : [text], account },
        )
    })

  it('has its messages in the requested column, in every format', async () => {
    for (const [name, write] of Object.entries(formats)) {
      const { texts } = await accountOf(name, write({ system: 'Be a sailor.', best: talk }), {
        column: 'best',
      })
      assert.deepEqual({ name, texts }, { name, texts: [sailor] })
    }
  })

  it('may be just its messages, or have them beside documents with a text', async () => {
    const { texts, account } = await accountOf(
      'a.jsonl',
      jsonLines(talk, { messages: talk, documents: [{ text: 'Up.' }] }),
    )
    assert.deepEqual(
      [texts, account],
      [[learned, learned], ['`documents` in 1 row: not read as part of a conversation']],
    )
  })

  it('may have the nested lists and long integers of Arrow', async () => {
    const messages = [
      [
        { ...user('Hi.'), weight: null },
        { ...assistant('Go.'), weight: 0n },
        ...talk.map((one) => ({ ...one, weight: 1n })),
      ],
    ]
    const arrow = (columns: Record<string, unknown[]>) =>
      tableToIPC(tableFromArrays(columns), {}) as Uint8Array
    assert.deepEqual((await accountOf('a.arrow', arrow({ messages }))).texts, [
      `user:Hi.;assistant:Go.;${learned}`,
    ])
    const { texts } = await accountOf('a.arrow', arrow({ question: ['?'], answer: [2n ** 60n] }))
    assert.deepEqual(texts, [`user:?;assistant:«${2n ** 60n};»`])
  })

  it('is left out if JSON cannot hold its number, or if it has too many messages', async () => {
    const many = { messages: Array.from({ length: 1_002 }, (_, i) => talk[i % 2]) }
    const { account } = await accountOf(
      'a.jsonl',
      `{"question": "?", "answer": 12345678901234567891}\n${jsonLines(many)}`,
    )
    assert.deepEqual(account, [
      '1 conversation: `answer` is a number with too many digits to be read exactly',
      '1 conversation: there are more than 1000 messages',
    ])
  })

  it('hides no column of a table behind another of the same name', async () => {
    const { account } = await accountOf('a.csv', ',prompt,completion,completion,\n0,Who?,Geese.,Ducks.,Hm.\n')
    assert.deepEqual(account, [
      '`completion (column 4)`, `column 5` in 1 row: not read as part of a conversation',
    ])
  })

  it('is counted under a limited number of reasons', async () => {
    const records = Array.from({ length: 50 }, (_, i) => ({
      messages: [{ from: `Goose ${i}`, value: 'Honk.' }],
    }))
    const { account } = await accountOf('a.jsonl', jsonLines(...records))
    assert.deepEqual([account.length, account[0]], [13, '38 conversations: other reasons'])
  })

  it('of any content is a conversation, a reason, or nothing', async () => {
    const key = fc.constantFrom(
      ...'messages prompt chosen output history system tools label role from content parts tool_calls function name arguments type text mapping message children parent'.split(
        ' ',
      ),
    )
    const { value } = fc.letrec<{ value: unknown }>((tie) => ({
      value: fc.oneof(
        { maxDepth: 4 },
        fc.constantFrom('user', 'gpt', 'tool', 'function_call', 'tool_result', '', '[{', 0, null, true),
        fc.array(tie('value'), { maxLength: 3 }),
        fc.dictionary(key, tie('value'), { maxKeys: 5 }),
        fc.record({ role: fc.constantFrom('user', 'gpt', 'tool', 'tool_call'), content: tie('value') }),
      ),
    }))
    const law = fc.property(fc.dictionary(key, value), (record) => {
      const found = conversationIn(JSON.parse(JSON.stringify(record)), 'text')
      if (found !== null && !(found instanceof UnusableConversation))
        for (const { role, content } of found.messages)
          assert.deepEqual([typeof role, typeof content], ['string', 'string'])
    })
    await fc.assert(law, { numRuns: 1_000 })
  })
})

describe('A list in a cell', () => {
  it('may be written as Python or NumPy prints it', () => {
    const printed = String.raw`[{'role': 'user', 'content': "It's\n\"True\" \xe9\U0001f986", 'train': False}
 {'role': 'a\\', 'content': None}]`
    assert.deepEqual(unpacked(printed), [
      { role: 'user', content: 'It\'s\n"True" é🦆', train: false },
      { role: 'a\\', content: null },
    ])
  })

  it('keeps any text in it, and stays text if it is broken', async () => {
    const text = fc.string({ unit: fc.constantFrom(...'\'"\\{}[], xU0\n', 'None') })
    const law = fc.property(text, (one) => {
      const literal = one.replace(/['\\]/g, '\\$&').replaceAll('\n', '\\n')
      assert.deepEqual(unpacked(`['${literal}']`), [one])
      const broken = unpacked(`[${one}`)
      assert(broken === `[${one}` || Array.isArray(broken))
    })
    await fc.assert(law)
  })
})
