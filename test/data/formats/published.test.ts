// Well-known datasets are read as their authors meant, with the options that the manual gives for them. The columns
// are those of the published files, and the rows are invented.
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import type { Fields } from '../../../src/data/chat/conversation.js'
import { assistant, turns, user } from '../chat/marked.js'
import { assertRead, by, classes, saved } from './saved-rows.js'

interface Dataset {
  readonly rows: readonly Fields[]
  readonly features?: Fields
  readonly learned: readonly string[]
  readonly leftOut?: RegExp
}

const calls =
  '{% for c in m.tool_calls or [] %}{{ c.function.name }}{{ c.function.arguments | tojson }}{% endfor %}'
const template = `{% for t in tools or [] %}[{{ t.function.name }}]{% endfor %}${turns(`{{ m.role }}:{{ m.content }}${calls};`)}`

const turn = (question: string, answer: string) => `user:${question};assistant:«${answer};»`
const talk = [user('Who?'), assistant('Geese.')]
const [plain, withContext] = [turn('Who?', 'Geese.'), turn('Who?\n\nLook up.', 'Geese.')]
const birds = ['Ducks', 'Geese', 'Owls', 'Swans']
const quiz = turn('Who?\n\nA. Ducks\nB. Geese\nC. Owls\nD. Swans', 'B')
const tool = { name: 'find', description: 'Finds birds.', parameters: { kind: { type: 'str' } } }
const inference = (more: Fields): Dataset => ({
  rows: [2, -1].map((label) => ({ premise: 'It flies.', hypothesis: 'It sits.', label, ...more })),
  features: { label: classes('entailment', 'neutral', 'contradiction') },
  learned: [turn('It flies.\n\nIt sits.', 'contradiction')],
  leftOut: /^1 conversation: there is no label \(-1\)$/,
})
const node = (id: string, parent: string | null, role: string, text: string, rank: number | null) => ({
  ...{ message_id: id, parent_id: parent, text, role, deleted: text === 'Spam.', rank },
  ...{ message_tree_id: 'a', labels: { name: ['spam'], value: [0] } },
})
const dialogue = '\n\nHuman: Hi.\n\nAssistant: Hm.\n\nHuman: Who?\n\nAssistant:'

const datasets: Readonly<Record<string, Dataset>> = {
  'tatsu-lab/alpaca': {
    rows: ['', 'Look up.'].map((input) => ({
      instruction: 'Who?',
      input,
      output: 'Geese.',
      text: '### Who?',
    })),
    learned: [plain, withContext],
  },
  'databricks/databricks-dolly-15k': {
    rows: ['', 'Look up.'].map((context) => ({
      instruction: 'Who?',
      context,
      response: 'Geese.',
      category: 'qa',
    })),
    learned: [plain, withContext],
  },
  'HuggingFaceH4/ultrachat_200k': {
    rows: [{ prompt: 'Who?', prompt_id: 'a', messages: [...talk, ...talk] }],
    learned: [plain + plain],
  },
  'HuggingFaceTB/smoltalk/all': { rows: [{ messages: talk, source: 'birds' }], learned: [plain] },
  'teknium/OpenHermes-2.5': {
    rows: [
      {
        conversations: [
          { from: 'human', value: 'Who?', weight: 0 },
          { from: 'gpt', value: 'Geese.', weight: 1 },
        ],
        system_prompt: '',
        category: 'orca',
        skip_prompt_formatting: false,
      },
    ],
    learned: [plain],
  },
  'openai/gsm8k/main': {
    rows: [{ question: '1 + 1?', answer: '<<1+1=2>>2\n#### 2' }],
    learned: [turn('1 + 1?', '<<1+1=2>>2\n#### 2')],
  },
  'rajpurkar/squad': {
    rows: [
      {
        id: 'a',
        title: 'Birds',
        context: 'Wild geese.',
        question: 'Who?',
        answers: { text: ['geese', 'Wild geese'], answer_start: [5, 0] },
      },
    ],
    learned: [turn('Who?\n\nWild geese.', 'geese')],
  },
  'fancyzhx/ag_news': {
    rows: [{ text: 'Geese win.', label: 1 }],
    features: { label: classes('World', 'Sports', 'Business', 'Sci/Tech') },
    learned: [turn('Geese win.', 'Sports')],
  },
  'stanfordnlp/imdb': {
    rows: [0, -1].map((label) => ({ text: 'Dull.', label })),
    features: { label: classes('neg', 'pos') },
    learned: [turn('Dull.', 'neg')],
  },
  'nyu-mll/glue/mnli': inference({ idx: 0 }),
  'stanfordnlp/snli': inference({}),
  'cais/mmlu/all': {
    rows: [{ question: 'Who?', subject: 'birds', choices: birds, answer: 1 }],
    features: { answer: classes(...'ABCD') },
    learned: [quiz],
  },
  'allenai/ai2_arc/ARC-Easy': {
    rows: ['ABCD', '1234'].map((keys) => ({
      id: keys,
      question: 'Who?',
      choices: { text: birds, label: [...keys] },
      answerKey: keys[1],
    })),
    learned: [quiz, quiz],
  },
  'Salesforce/xlam-function-calling-60k': {
    rows: [
      {
        id: 0,
        query: 'Who?',
        answers: '[{"name": "find", "arguments": {"kind": "owl"}}]',
        tools: JSON.stringify([tool]),
      },
    ],
    learned: [`[find]${turn('Who?', 'find{"kind": "owl"}')}`],
  },
  'b-mc2/sql-create-context': {
    rows: [{ answer: 'SELECT a FROM b', question: 'Who?', context: 'CREATE TABLE b (a INT)' }],
    learned: [turn('Who?\n\nCREATE TABLE b (a INT)', 'SELECT a FROM b')],
  },
  'HuggingFaceH4/ultrafeedback_binarized': {
    rows: [talk, [talk[0]]].map((messages) => ({
      prompt: 'Who?',
      chosen: talk,
      rejected: [talk[0], assistant('Go.')],
      messages,
      score_chosen: 8,
    })),
    learned: [plain, plain],
  },
  'Anthropic/hh-rlhf/helpful-base': {
    rows: [{ chosen: `${dialogue} Geese.`, rejected: `${dialogue} Go.` }],
    learned: [`user:Hi.;assistant:Hm.;${plain}`],
  },
  'OpenAssistant/oasst1': {
    rows: [
      node('b', 'a', 'assistant', 'Go.', 1),
      node('a', null, 'prompter', 'Who?', null),
      node('c', 'a', 'assistant', 'Geese.', 0),
      node('d', 'c', 'prompter', 'Why?', null),
      node('e', 'd', 'assistant', 'Spam.', 0),
      node('f', 'd', 'assistant', 'Wind.', 1),
    ],
    learned: [plain + turn('Why?', 'Wind.')],
    leftOut: /other replies in 2 rows/,
  },
  'glaiveai/glaive-function-calling-v2': {
    rows: [
      {
        system: `SYSTEM: Use these -\n${JSON.stringify(tool, null, 4)}\n\n{"name": "count"}\n`,
        chat: [
          'USER: Who?',
          `ASSISTANT: <functioncall> {"name": "find", "arguments": '{"kind": "Ross's"}'} <|endoftext|>`,
          'FUNCTION RESPONSE: {"n": 2}',
          'ASSISTANT: Geese. <|endoftext|>\n',
        ].join('\n\n\n'),
      },
    ],
    learned: [
      `[find][count]system:Use these.;${turn('Who?', `find{"kind": "Ross's"}`)}tool:{"n": 2};assistant:«Geese.;»`,
    ],
  },
}

describe('A published dataset', () => {
  const manual = readFileSync(
    new URL('../../../../docs/reference/datasets.md', import.meta.url),
    'utf8',
  ).split('\n')

  for (const [name, { rows, features, learned, leftOut }] of Object.entries(datasets))
    it(`is read as meant: ${name}`, async () => {
      const line = manual.find((one) => one.startsWith('|') && one.includes(`\`${name}\``))
      assert(line !== undefined, 'the manual does not list it')
      const named = /--prompt-column (\S+) --answer-column (\w+)/.exec(line)
      await assertRead(
        saved(rows, features),
        { template, ...(named && by(named[1], named[2])) },
        learned,
        leftOut,
      )
    })
})
