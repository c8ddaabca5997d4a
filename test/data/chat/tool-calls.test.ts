// Tool calls and reasoning in their usual spellings, and templates that do or do not write them.
import assert from 'node:assert/strict'
import { CorpusStats } from '../../../src/data/corpus/stats.js'
import { gpt2 } from '../../../src/data/tokenizers/gpt2.js'
import { accountOf, assistant, jsonLines, markedIn, turns, user } from './marked.js'

const withCalls = (values: string) =>
  `{% for t in tools or [] %}{{ t.function | tojson }};{% endfor %}${turns(
    `{{ m.role }}:{{ m.content }}{% for c in m.tool_calls or [] %}{{ c.function.name + ${values} }}{% endfor %};`,
  )}`
const template = withCalls('(c.function.arguments | tojson)')

const find = { name: 'find', parameters: { type: 'object' } }
const tools = [{ type: 'function', function: find }]
const bird = { bird: 'wren' }
const call = { name: 'find', arguments: bird }
const around = (calling: object, result: object = { role: 'tool', tool_call_id: 'c1', content: 'barn' }) => [
  ...[user('Where?'), calling, result, assistant('There.')],
]
const calling = (one: object) =>
  assistant(null, { tool_calls: [{ id: 'c1', type: 'function', function: one }] })
const usual = { tools, messages: around(calling(call)) }
const written = (values = '{"bird": "wren"}', result = 'barn') =>
  `{"name": "find", "parameters": {"type": "object"}};user:Where?;assistant:«find${values};»tool:${result};assistant:«There.;»`

describe('A call of a tool', () => {
  const spellings = {
    transformers: usual,
    OpenAI: { tools, messages: around(calling({ name: 'find', arguments: JSON.stringify(bird) })) },
    'older OpenAI': {
      functions: [find],
      messages: around(assistant(null, { function_call: call }), {
        role: 'function',
        name: 'find',
        content: 'barn',
      }),
    },
    ShareGPT: {
      tools: JSON.stringify([find]),
      conversations: around(
        { from: 'function_call', value: JSON.stringify(call) },
        { from: 'observation', value: 'barn' },
      ),
    },
    'a flat list as text': { tools, messages: around(assistant('', { tool_calls: JSON.stringify([call]) })) },
    Anthropic: {
      tools: [{ name: 'find', input_schema: find.parameters }],
      messages: around(
        assistant([{ type: 'tool_use', id: 'c1', name: 'find', input: bird }]),
        user([{ type: 'tool_result', tool_use_id: 'c1', content: [{ type: 'text', text: 'barn' }] }]),
      ),
    },
    Gemini: {
      tools: [{ functionDeclarations: [find] }],
      contents: around(
        { role: 'model', parts: [{ functionCall: { name: 'find', args: bird } }] },
        { role: 'user', parts: [{ functionResponse: { name: 'find', response: 'barn' } }] },
      ),
    },
  }
  for (const [name, record] of Object.entries(spellings))
    it(`is learned with its tools: ${name}`, async () =>
      assert.deepEqual(await accountOf('a.jsonl', jsonLines(record), { template }), {
        texts: [written()],
        account: [],
      }))

  it('gets its arguments as text if the template expects that', async () => {
    const { texts } = await accountOf('a.jsonl', jsonLines(usual), {
      template: withCalls('c.function.arguments'),
    })
    assert.deepEqual(texts, [written('{"bird":"wren"}')])
  })

  it('may return any JSON', async () => {
    const messages = around(calling(call), { role: 'tool', content: [{ at: 'barn' }] })
    const { texts } = await accountOf('a.jsonl', jsonLines({ tools, messages }), { template })
    assert.deepEqual(texts, [written(undefined, '[{"at":"barn"}]')])
  })

  const unfit = {
    'the chat template writes no tool calls': [usual, undefined],
    'the chat template writes no arguments of tool calls': [usual, withCalls("''")],
    'the chat template writes no messages of the role `tool`': [
      usual,
      template.replace('in messages', "in messages if m.role != 'tool'"),
    ],
    'the arguments of a tool call are not a JSON object': [
      { messages: around(calling({ name: 'find', arguments: '{"bird": ' })) },
      template,
    ],
    'a tool call is not JSON with a `name`': [
      { messages: around({ from: 'function_call', value: 'find(wren)' }) },
      template,
    ],
    'the tools are not a list of JSON objects': [{ ...usual, tools: 'find' }, template],
  } as const
  for (const [why, [record, own]] of Object.entries(unfit))
    it(`is left out if ${why}`, async () =>
      assert.deepEqual(await accountOf('a.jsonl', jsonLines(record, record), { template: own }), {
        texts: [],
        account: [`2 conversations: ${why}`],
      }))
})

describe('What a template may skip', () => {
  const thinking = (key: string) =>
    turns(`{{ m.role }}:{% if loop.last and m.${key} %}({{ m.${key} }}){% endif %}{{ m.content }};`)

  for (const key of ['reasoning_content', 'thinking'])
    it(`is learned if it writes it: reasoning as ${key}, in the last answer only`, async () => {
      const parts = [{ type: 'thinking', thinking: 'Ah.' }, 'Wind.']
      const messages = [
        user('Who?'),
        assistant('Geese.', { reasoning: 'Hm.' }),
        user('Why?'),
        assistant(parts),
      ]
      assert.deepEqual(await accountOf('a.jsonl', jsonLines({ messages }), { template: thinking(key) }), {
        texts: [
          'user:Who?;assistant:«(Hm.)Geese.;»',
          'user:Who?;assistant:Geese.;user:Why?;assistant:«(Ah.)Wind.;»',
        ],
        account: [],
      })
    })

  it('is named if it does not: the system prompt, reasoning within an answer, and the tools', async () => {
    const skipping = turns(
      "{% if m.role != 'system' %}{{ m.role }}:{{ m.content.split('</think>')[-1] }};{% endif %}",
    )
    const record = { system: 'Be short.', tools, prompt: 'Who?', completion: '<think>Hm.</think>Geese.' }
    assert.deepEqual(await accountOf('a.jsonl', jsonLines(record), { template: skipping }), {
      texts: ['user:Who?;assistant:«Geese.;»'],
      account: [
        'the system prompt, the reasoning, the list of tools in 1 row: not written by the chat template',
      ],
    })
  })
})

describe('A special token in a message', () => {
  it('is warned of, as is the ending of the template in an answer', async () => {
    const found = new CorpusStats()
    const records = [
      { prompt: 'What is <|endoftext|>?', completion: 'A mark.' },
      { prompt: 'What ends it?', completion: 'The mark <|im_end|> does.' },
      { prompt: 'Who?', completion: 'Geese.' },
    ]
    assert.equal((await markedIn('a.jsonl', jsonLines(...records), { found, tokenizer: gpt2() })).length, 3)
    assert.match(found.warnings.join(), /^Messages contain a special token, such as <\|endoftext\|>, in 2 of/)
  })
})
