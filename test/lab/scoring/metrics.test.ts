// test/e2e/reference/scores.long.ts compares the scores with scikit-learn, sacreBLEU and SciPy.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { choiceMetric, labelMetric, tagMetric } from '../../../src/lab/scoring/class-metrics.js'
import { finalResult } from '../../../src/lab/scoring/final-result.js'
import {
  codeMetric,
  jsonMetric,
  type Metric,
  numberMetric,
  proseMetric,
  shortMetric,
  toolMetric,
} from '../../../src/lab/scoring/metrics.js'
import { PairedScores } from '../../../src/lab/scoring/paired.js'
import { conclusions } from '../../../src/lab/scoring/results-text.js'
import { Scoreboard } from '../../../src/lab/scoring/scoreboard.js'
import { jsonIn } from '../../../src/lab/scoring/structures.js'
import { AnswerSurvey } from '../../../src/lab/scoring/survey.js'
import { anyText } from '../../support/any-text.js'

const scoresOf = (metric: Metric, answer: string, expected: string) =>
  metric.judge(answer, expected).scores.map(([, score]) => Number(score))

describe('The metrics for generated answers', () => {
  it('find a short answer in a sentence, but not within a word or a number', () => {
    for (const [answer, expected, ...scores] of [
      ['The capital is **Paris**.', 'paris', 1, 0, 0.5],
      ['A comparison', 'Paris', 0, 0, 0],
      ['3.5', '5', 0, 0, 0],
      ['-5', '5', 0, 0, 0],
      ['首都是北京。', '北京', 1, 0, 4 / 7],
      ['', 'Paris', 0, 0, 0],
      ['', '?', 0, 0, 0],
      ['Eiffel Tower', 'the Eiffel Tower', 1, 1, 1],
      ['US', 'U.S.', 1, 1, 1],
      ['vitamin C', 'vitamin A', 0, 0, 2 / 3],
      ['x < 3', 'x > 3', 0, 0, 2 / 3],
      ["It isn't Paris", 'Paris', 0, 0, 0.5],
      ['Yes, no doubt', 'no', 0, 0, 0.5],
      ['billing, login, shipping, damage', 'billing', 0, 0, 0.4],
    ] as const)
      assert.deepEqual(scoresOf(shortMetric, answer, expected), scores, answer)
  })

  it('take the one label that an answer names', () => {
    const { judge } = labelMetric(['card_arrival', 'spam', 'not spam', 'C', 'C++', '1', '-1'])
    for (const [answer, label] of Object.entries({
      '"Card arrival."': 'card_arrival',
      'The label is card_arrival.': 'card_arrival',
      'This mail is not spam': 'not spam',
      'I choose "card_arrival" because it is not spam': 'card_arrival',
      'Label: c++': 'C++',
      '-1.': '-1',
      card_arrival_is_late: null,
      'very spam': null,
      'It is not about card arrival': null,
      'one of spam, card_arrival': null,
      '': null,
    }))
      assert.equal(judge(answer, 'spam').label, label, answer)
  })

  it('take no negated label, and a leading one before its explanation', () => {
    for (const [labels, answer, label] of [
      ['spam ham', "This isn't spam.", null],
      ['spam ham', 'It is not spam, it is ham.', 'ham'],
      ['spam ham', 'Ham. It does not look like spam at all.', 'ham'],
      ['spam ham', 'spam\nham', null],
      ['满意 一般', '非常不满意', null],
      ['满意 不满意', '非常不满意', '不满意'],
      ['满意 不满意', '非常满意', '满意'],
      ['yes no', 'No, a cat is not a reptile. It is a mammal.', 'no'],
      ['yes no', '**Yes**, and there is no doubt.', 'yes'],
      ['A B', 'A whale is a mammal.', null],
      ['B B-', 'B-', 'B-'],
      ['<=50K >50K', 'The income is >50K.', '>50K'],
    ] as const)
      assert.equal(labelMetric(labels.split(' ')).judge(answer, '').label, label, answer)
  })

  it('take the spellings of a label for one', () => {
    const { judge, instruction } = labelMetric(['billing', 'login', 'Billing'])
    assert.deepEqual(
      [judge('billing', 'Billing').scores[0][1], judge('', 'Billing').wanted],
      [true, 'billing'],
    )
    assert.match(instruction!(''), /^Labels: billing, login\n/)
  })

  it('read a choice by its letter or its text', () => {
    const question = 'Which is a bird?\n\nA. a cat\nB. duck\nC. 4\nD. sea duck'
    for (const [answer, label] of Object.entries({
      ...{
        'B. duck': 'B',
        b: 'B',
        '**(B)**': 'B',
        duck: 'B',
        '4': 'C',
        'A cat': 'A',
        'A sea duck flies.': 'D',
      },
      ...{ 'A is wrong. The answer is D.': 'D', 'It is not a cat but a duck.': 'B', '\\boxed{C}': 'C' },
      ...{ 'A whale is a mammal.': null, 'I do not know.': null, 'A. a cat\nB. duck': null, E: null },
    }))
      assert.equal(choiceMetric.judge(answer, 'B', { question }).label, label, answer)
    assert.deepEqual(scoresOf(choiceMetric, 'A whale is a mammal.', 'A'), [0, 0])
    assert.equal(choiceMetric.judge('B', 'duck', { question }).scores[0][1], true)
  })

  it('compare tags as sets', () => {
    const metric = tagMetric(['billing', 'login', 'shipping', 'terms and conditions'])
    for (const [answer, expected, isSame, f1] of [
      ['login, shipping', 'shipping, login', 1, 1],
      ['["login","billing"]', '["billing","login"]', 1, 1],
      ['The tags are: Login and billing.', 'billing, login', 1, 1],
      ['- terms and conditions\n- login', 'login; terms and conditions', 1, 1],
      ['This ticket is mostly about the login, and not about any billing.', 'login', 1, 1],
      ['billing, login, shipping, damage', 'billing', 0, 0.4],
    ] as const)
      assert.deepEqual(scoresOf(metric, answer, expected), [isSame, 0, f1, f1], answer)
    assert.ok(metric.judge('I am sorry to hear that.', 'login').isUnread)
  })

  it('compare code by its tokens', () => {
    const query = "SELECT name FROM staff WHERE age > 30 AND city = 'Oslo'"
    for (const [answer, expected, score] of [
      ['Here:\n```sql\nselect name\nfrom staff where age>30 and city="Oslo";\n```\nIt selects.', query, 1],
      [`You can select it from staff: ${query};\n\nThis finds them.`, query, 1],
      [query.replace('>', '<'), query, 0],
      [query.replace('Oslo', 'oslo'), query, 0],
      [query, 'SELECT name FROM staff', 0],
      [`${query}; DROP TABLE staff`, query, 0],
      ['DELETE FROM cars WHERE col2 = 7', 'SELECT name FROM staff WHERE col1 = 7', 0],
      ['def f(a):\n  if a:\n    g()\n  h()', 'def f(a):\n    if a:\n        g()\n    h()', 1],
      ['def f(a):\n  if a:\n    g()\n    h()', 'def f(a):\n    if a:\n        g()\n    h()', 0],
    ] as const)
      assert.equal(scoresOf(codeMetric, answer, expected)[0], score, answer)
  })

  it('compare a result that is no plain number whole', () => {
    for (const other of ['3\\sqrt{7}', '(3, 8)', '3^{9}', '3', '5'])
      for (const answer of ['\\boxed{3\\sqrt{5}}', 'So it is $3\\sqrt{5}$.', 'It is 3√5.'])
        assert.deepEqual(scoresOf(numberMetric, answer, `\\boxed{${other}}`), [0], answer)
    assert.deepEqual(scoresOf(numberMetric, 'So $x = 3 \\sqrt5$.', '\\boxed{3\\sqrt{5}}'), [1])
    assert.deepEqual(scoresOf(numberMetric, 'At 4:30.', '#### 3:30'), [0])
    assert.ok(numberMetric.judge('First, 3 + 4 = 7. Then', '7', { isTruncated: true }).isUnread)
  })

  it('take parallel calls in any order, and a truncated call for a call', () => {
    const calls = ['Oslo', 'Rome'].map((city) => ({ name: 'weather', arguments: { city } }))
    assert.equal(scoresOf(toolMetric, JSON.stringify(calls.toReversed()), JSON.stringify(calls))[0], 1)
    assert.equal(scoresOf(toolMetric, JSON.stringify([calls[0], calls[0]]), JSON.stringify(calls))[0], 0)
    for (const answer of ['<tool_call>\n{"na', '{"name": "weather", "arguments": {"ci'])
      assert.deepEqual(scoresOf(toolMetric, answer, 'Hello!'), [0], answer)
  })

  it('score the JSON of the expected shape, whose tags have no order', () => {
    assert.deepEqual(scoresOf(jsonMetric({}), 'From [1]: {"city": "Oslo"}', '{"city": "Oslo"}'), [1, 1, 1])
    assert.deepEqual(scoresOf(jsonMetric({}), '{"tags": ["b", "a"]}', '{"tags": ["a", "b"]}'), [1, 1, 1])
  })

  it('read the final number as people write it', () => {
    for (const [text, number] of Object.entries({
      '2 * 600 = 1200\n#### 1,200': 1200,
      'The answer is $18.00 for 2 days.': 18,
      'The answer is 3 + 4 = 7': 7,
      'So \\boxed{\\frac{3}{4}}': 0.75,
      'She has -$5.': -5,
      'pages 3-5': 5,
      '1.234,5 €': 1234.5,
      '0,125': 0.125,
      共１２个: 12,
      none: null,
      'The area is 24 m².': 24,
      'The area is 24 cm^2.': 24,
      '\\boxed{24 \\text{ m}^2}': 24,
      '\\boxed{12{,}500}': 12_500,
      '#### 12 900': 12_900,
      '1 250 000 people': 1_250_000,
      '#### Step 2\nShe has 18.': 18,
      '#### 2. Add them\nShe has 18.': 18,
      '44 g of CO2': 44,
      '2½ cups': 2.5,
      'In 2020 300 came': 300,
    }))
      assert.equal(finalResult(text), number, text)
  })

  it('compare JSON field by field, whatever its order, spacing and surroundings', () => {
    const [metric, expected] = [jsonMetric({}), '{"a": 1, "b": [{"c": "}"}]}']
    assert.deepEqual(
      metric.judge('', expected).scores.map(([name]) => name),
      ['all fields right', 'valid JSON', 'field a', 'field b.c'],
    )
    for (const [answer, scores] of Object.entries({
      'Sure:\n```json\n{"b":[{"c":"}"}],\n"a":1.0}\n```': [1, 1, 1, 1],
      '{"a": "1", "b": [{"c": "}"}]}': [0, 1, 0, 1],
      '{"a": 1, "b": [{"c": "}"}], "more": 2}': [0, 1, 1, 1],
      '{"a": 1, "b": [{"c": "}"}]': [0, 0, 0, 0],
    }))
      assert.deepEqual(scoresOf(metric, answer, expected), scores, answer)
  })

  it("read tool calls in each family's notation", () => {
    const call = { name: 'book', arguments: { room: 'A (east)', late: true, nights: 2 } }
    for (const answer of [
      `<tool_call>\n${JSON.stringify(call)}\n</tool_call>`,
      `[TOOL_CALLS] ${JSON.stringify([{ ...call, id: 'x' }])}`,
      JSON.stringify({ name: 'book', parameters: call.arguments }),
      "<|tool_call_start|>[book(nights=2, room='A (east)', late=True)]<|tool_call_end|>",
      '<function=book>\n<parameter=room>\nA (east)\n</parameter>\n<parameter=late>\nTrue\n</parameter>\n<parameter=nights>\n2\n</parameter>\n</function>',
    ]) {
      assert.deepEqual(scoresOf(toolMetric, answer, JSON.stringify([call])), [1, 1, 1, 1, 1, 1], answer)
      assert.deepEqual(
        scoresOf(toolMetric, answer.replace('2', '3'), JSON.stringify([call])),
        [0, 1, 1, 1, 1, 0],
      )
      assert.deepEqual(scoresOf(toolMetric, answer, 'Hello!'), [0])
    }
  })

  it('give any text a score from 0 to 1, and the expected one 1', async () => {
    const piece = fc.constantFrom(
      ...'{}[]"\\,.:=()-/01 \n',
      '<function=',
      '<|tool_call_start|>[f(',
      '<|tool_call_end|>',
      '####',
    )
    const text = fc.oneof(anyText, fc.json({ maxDepth: 3 }), fc.string({ unit: piece }))
    await fc.assert(
      fc.property(
        text,
        text.filter((one) => /\P{White_Space}/u.test(one)),
        (answer, expected) => {
          for (const metric of [
            labelMetric([expected]),
            tagMetric([expected]),
            choiceMetric,
            codeMetric,
            jsonMetric({}),
            toolMetric,
            numberMetric,
            shortMetric,
            proseMetric,
          ]) {
            assert.ok(scoresOf(metric, answer, expected).every((score) => score >= 0 && score <= 1))
            assert.equal(scoresOf(metric, expected, expected)[0], 1)
          }
        },
      ),
    )
    await fc.assert(
      fc.property(fc.json({ maxDepth: 3 }), (json) =>
        assert.deepEqual(jsonIn(`Here: [${json}].`), [[JSON.parse(json)]]),
      ),
    )
  })
})

describe('The choice of a metric', () => {
  function surveyOf(question: string, answers: readonly string[]): AnswerSurvey {
    const survey = new AnswerSurvey()
    for (const content of answers) survey.add(question, { role: 'assistant', content })
    return survey
  }

  it('follows the expected answers', () => {
    for (const [name, question, answers] of [
      ['labels', 'Which class?', [...'010101']],
      ['number', '1 + 0?', [...'010101']],
      ['number', 'How many?', ['Two and two.\n#### 4']],
      ['json', '', ['<think>Well.</think>\n{"a": 1}']],
      ['short', '', ['Paris', 'Rome']],
      ['short', '', [...'ababab'].map((one) => `It is in room ${one}.`)],
      ['choice', 'Which?\nA. goose\nB. duck', ['A', 'B']],
      ['choice', 'Which?', ['A', 'A']],
      ['tags', '', ['login, billing', 'billing', 'billing, login']],
      ['tags', '', ['["ui","bug"]']],
      ['json', 'Sort these', ['["bug","ui"]']],
      [
        'short',
        '',
        ['Paris, France', 'Lyon, France', 'Nice, France', 'Rome, Italy', 'Pisa, Italy', 'Pisa, Italy'],
      ],
      ['code', 'Who has 7?', ['SELECT name FROM staff WHERE col1 = 7']],
      ['code', '', ['ls -la /tmp', 'grep -r goose .']],
      ['short', '', ['Select a room from the list.']],
      ['chrf', '', ['雁'.repeat(40)]],
    ] as const)
      assert.equal(surveyOf(question, answers).choose(false), name, answers[0])
    assert.equal(surveyOf('', ['spam', 'ham']).choose(true), 'labels')
  })

  it('shows the base every key of the format, and no value', () => {
    const { instruction } = surveyOf('', [
      '{"who": null, "items": []}',
      '{"who": "Ana", "items": [{"n": 7}]}',
    ]).metric('json')
    assert.equal(instruction?.('').split('\n')[1], '{"who":"...","items":[{"n":0}]}')
    assert.throws(() => surveyOf('', ['Paris']).metric('json'), /none of its answers is JSON/)
  })
})

describe('The verdict on two models', () => {
  /** Of 40 questions, the fine-tune gets 30 right and the base 10. */
  function linesWith(unread: number): string {
    const board = new Scoreboard(labelMetric(['yes', 'no']), 'yes')
    for (let i = 0; i < 40; i++)
      board.add('', ['yes'], [i < 30 ? 'yes' : 'no', i < 10 ? 'yes' : i < 10 + unread ? 'Hm.' : 'no'])
    const models = ['fine-tune', 'base'].map((name, at) => ({
      name,
      truncated: 0,
      ...board.tallies[at].summary,
    }))
    const { baseline, difference, examples } = board
    return conclusions({
      model: '',
      corpus: '',
      metric: 'labels',
      answers: 40,
      trainedOn: 3,
      ...{ models, baseline, difference, examples },
    }).join('\n')
  }

  it('names no winner if the answers that could not be read might reverse it', () => {
    assert.match(linesWith(20), /^The fine-tune is better/)
    assert.match(linesWith(21), /^There is no winner.*0 of the fine-tune, and 21 of the base/s)
  })

  it('gives the score of the commonest answer, and the questions that were trained on', () =>
    assert.match(
      linesWith(0),
      /"yes", would score 100.0 %. Neither model does better.\nThe run's dataset has 3 of the 40 questions/,
    ))

  it('takes the best of several accepted answers', () =>
    assert.deepEqual(new Scoreboard(shortMetric).add('', ['July 1969', '1969'], ['1969', '1970']), [1, 0]))

  it('needs more than a few answers that differ', () => {
    for (const [better, worse, same, verdict] of [
      [1, 0, 0, 'unclear'],
      [5, 0, 0, 'unclear'],
      [6, 0, 0, 'better'],
      [7, 1, 30, 'unclear'],
      [2, 12, 30, 'worse'],
      [0, 0, 9, 'same'],
    ] as const) {
      const paired = new PairedScores()
      for (let i = 0; i < better + worse + same; i++) paired.add(i < better ? 1 : i < better + worse ? -1 : 0)
      assert.equal(paired.difference.verdict, verdict)
    }
  })
})
