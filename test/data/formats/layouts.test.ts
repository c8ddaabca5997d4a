// Paths, templates, classes and choices, and the commands that are suggested for a table.
import assert from 'node:assert/strict'
import type { UserError } from '../../../src/base/user-error.js'
import type { Fields } from '../../../src/data/chat/conversation.js'
import { CorpusStats } from '../../../src/data/corpus/stats.js'
import { likelyPair } from '../../../src/data/formats/pairs.js'
import { accountOf, assistant, jsonLines, markedIn, user } from '../chat/marked.js'
import { assertRead, by, classes, type Files, saved } from './saved-rows.js'

const turn = (question: string, answer: string) => `user:${question};assistant:«${answer};»`
const lines = (...rows: Fields[]): Files => [['a.jsonl', jsonLines(...rows)]]

describe('A path', () => {
  const row = { pair: { en: 'Goose', de: 'Gans' }, notes: [{ by: 'Ada' }, { by: 'Bo' }] }

  it('selects fields and elements in every format', async () => {
    await assertRead(saved([row]), by('pair.en,notes[-1].by', 'notes.by'), [
      turn('Goose\n\nBo', '["Ada","Bo"]'),
    ])
    await assertRead(saved([row]), { column: 'pair.de' }, ['«Gans\n\n»'], /`notes` in 1 row/)
  })

  it('gives way to a column of that name', () =>
    assertRead(lines({ ...row, 'pair.de': 'Ente' }), by('notes.0.by', 'pair.de'), [turn('Ada', 'Ente')]))

  it('is reported if it leads nowhere', async () => {
    await assertRead(lines(row), by('pair.en', 'pair.fr'), [], /there is no `pair.fr`/)
    await assertRead(lines(row), { column: 'pair.fr' }, [], /there is no `pair.fr`/)
    await assertRead(
      lines(row),
      by('pair.en,pair.fr', 'pair.de'),
      [turn('Goose', 'Gans')],
      /`pair.fr` in 1 row: not found/,
    )
  })

  it('finds the first span among answers as NumPy prints them', () => {
    const cell = "{'text': array(['a (b)', 'c'], dtype=object), 'answer_start': array([0, 6], dtype=int32)}"
    return assertRead([['a.csv', `q,answers\nWho?,"${cell}"\n`]], by('q', 'answers.text'), [
      turn('Who?', 'a (b)'),
    ])
  })
})

describe('A template over a record', () => {
  const row = { 'The Question': 'Who?', birds: ['Ducks', 'Geese'], label: 1 }
  const question = '{{ the_question }}'

  it('has the same numbers and lists in every format', () =>
    assertRead(
      saved([row, { ...row, label: 0 }]),
      by(
        `${question},{% for b in birds %}\\n{{ loop.index }} {{ b | upper }}{% endfor %}`,
        "{{ birds[label] }}{{ '!' if label }}",
      ),
      ['Geese!', 'Ducks'].map((answer) => turn('Who?,\n1 DUCKS\n2 GEESE', answer)),
    ))

  it('writes a class by name, and computes with its number', () =>
    assertRead(
      saved([row, { ...row, label: -1 }], { label: classes('no', 'yes') }),
      by(
        question,
        "{{ label }} {{ birds[label] }} {{ label | int }}{{ '!' if label == 1 and label == 'yes' }}",
      ),
      [turn('Who?', 'yes Geese 1!')],
      /no label/,
    ))

  it('may test for a field that some records lack, and makes no example of an empty one', () =>
    assertRead(
      lines({ q: 'A', hint: 'B', a: 'C' }, { q: 'A', a: 'C' }, { q: 'A', a: null }),
      by('{% set s = q %}{{ s }}{% if hint %} ({{ hint }}){% endif %}', 'It is {{ a }}'),
      [turn('A (B)', 'It is C'), turn('A', 'It is C')],
      /the answer is empty/,
    ))

  it('reports mistakes, and is stopped if it runs too long', async () => {
    const read = (prompt: string) => accountOf('a.jsonl', jsonLines(row), by(prompt, 'label'))
    await assert.rejects(read('{{ birds'), /cannot be read/)
    await assert.rejects(read('{{ 1 }}'), /uses no column/)
    await assert.rejects(
      read(`${question} {{ bird }}`),
      /has no column `bird`; it has The Question, birds, label/,
    )
    await assert.rejects(read(`${question} {{ range(1000000) }}`), /is stopped/)
    assert.match((await read(`${question} {{ birds.name }}`)).account[0], /there is no field `name`/)
  })
})

describe('Classes', () => {
  it('are named within lists too', () =>
    assertRead(
      saved(
        [
          { q: 'A', tags: [1, 0] },
          { q: 'B', tags: [2] },
        ],
        { tags: { _type: 'Sequence', feature: classes('joy', 'fear') } },
      ),
      by('q', 'tags'),
      [turn('A', '["fear","joy"]')],
      /none of the 2 classes/,
    ))

  it('may be -1 if the file does not name them', () =>
    assertRead(lines({ q: 'A', label: -1 }), by('q', 'label'), [turn('A', '-1')]))
})

describe('Choices', () => {
  const asked = 'Who?\n\nA. Ducks\nB. Geese'
  const quiz = [turn(asked, 'B')]
  const choices = ['Ducks', 'Geese']

  it('have their letters, whether or not the columns are named', async () => {
    const files = saved([{ question: 'Who?', A: 'Ducks', B: 'Geese', C: '', answer: 'b' }])
    for (const reading of [{}, by('question', 'answer'), by('question,A,B,C', 'answer')])
      await assertRead(files, reading, quiz, /^$/)
  })

  it('are found in their usual spellings', async () => {
    const rows = [
      { choices, answer: 1 },
      { options: ['A)Ducks', 'B)Geese'], correct: 'B' },
      { options: { A: 'Ducks', B: 'Geese' }, answer: 'B' },
      { 'Option 1': 'Ducks', 'Option 2': 'Geese', 'Correct answer': '2' },
      { choices: "['Ducks'\n 'Geese']", label: '1' },
      { question: asked, choices, answer: 1 },
    ].map((row) => ({ question: 'Who?', ...row }))
    await assertRead(
      lines(...rows),
      {},
      rows.flatMap(() => quiz),
    )
  })

  it('are dropped if the answer does not tell which is right', () =>
    assertRead(
      lines(...['1', 7, -1].map((answer) => ({ question: '?', choices: ['1', '2'], answer }))),
      {},
      [],
      /the text of another.*none of the choices.*no label/s,
    ))

  it('are refused if they count from 1, with options that work', async () => {
    const files = saved([{ question: 'Who?', choices, answer: 2 }])
    const { remedy } = await accountOf(...files[0]).then(
      () => assert.fail('it was read'),
      (error: UserError) => error,
    )
    const [, prompt, answer] = /--prompt-column (\S+) --answer-column '(.*)'$/.exec(remedy)!
    await assertRead(files, by(prompt, answer), quiz)
  })

  it('are not made of operands or settings', async () => {
    await assertRead(lines({ op: '+', a: 1, b: 1, answer: 2 }), by('op,a,b', 'answer'), [
      turn('+\n\n1\n\n1', '2'),
    ])
    await assertRead(
      lines({ prompt: 'A', options: { seed: 1, top: 2 }, response: 'B' }),
      {},
      [turn('A', 'B')],
      /`options`/,
    )
  })
})

describe('A question', () => {
  it('appears once if the named answer repeats it', () =>
    assertRead(lines({ q: 'A', best: [user('A'), assistant('B')] }), by('q', 'best'), [turn('A', 'B')]))

  it('may be a dialogue in one text', () =>
    assertRead(lines({ prompt: '\n\nHuman: A\n\nAssistant:', chosen: ' B' }), {}, [turn('A', 'B')]))
})

describe('A suggestion', () => {
  async function assertSuggested(row: Fields, suggested: unknown): Promise<void> {
    for (const [name, content] of saved([row])) {
      const found = new CorpusStats()
      await markedIn(name, content, { found })
      assert.deepEqual({ name, suggested: found.suggested }, { name, suggested })
    }
  }

  it('includes an input that is empty in the first row', () =>
    assertSuggested(
      { instruction: 'A', input: '', output: 'B', text: 'A B' },
      by('instruction,input', 'output').pair,
    ))

  it('is not made for nested labels', () => assertSuggested({ text: 'A', labels: { spam: 0 } }, undefined))

  it('has all inputs, or is not made', () => {
    assert.deepEqual(likelyPair(['question', 'sentence', 'label']), by('question,sentence', 'label').pair)
    for (const names of [
      'chosen,rejected',
      'system,chat',
      'image,label',
      'question,sol1,sol2,label',
      'body,topic,intent',
    ])
      assert.equal(likelyPair(names.split(',')), undefined, names)
    assert.equal(likelyPair(['token_count'], 'text'), undefined)
  })
})
