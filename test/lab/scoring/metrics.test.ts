// test/e2e/reference/scores.long.ts compares the scores with scikit-learn, sacreBLEU and SciPy.
import assert from 'node:assert/strict'
import fc from 'fast-check'
import {
  jsonMetric,
  labelMetric,
  type Metric,
  numberMetric,
  proseMetric,
  shortMetric,
  toolMetric,
} from '../../../src/lab/scoring/metrics.js'
import { PairedScores } from '../../../src/lab/scoring/paired.js'
import { jsonIn } from '../../../src/lab/scoring/structures.js'
import { AnswerSurvey } from '../../../src/lab/scoring/survey.js'
import { finalNumber } from '../../../src/lab/scoring/text-scores.js'
import { anyText } from '../../support/any-text.js'

const scoresOf = (metric: Metric, answer: string, expected: string) =>
  metric.judge(answer, expected).scores.map(([, score]) => Number(score))

describe('The metrics for generated answers', () => {
  it('find a short answer in a sentence, but not within a word or a number', () => {
    for (const [answer, expected, ...scores] of [
      ['The capital is **Paris**.', 'paris', 1, 0.4],
      ['A comparison', 'Paris', 0, 0],
      ['3.5', '5', 0, 0],
      ['-5', '5', 0, 0],
      ['首都是北京。', '北京', 1, 4 / 7],
      ['', 'Paris', 0, 0],
      ['', '?', 0, 0],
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
    }))
      assert.equal(finalNumber(text), number, text)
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

  it('give any text a score from 0 to 1, and the expected one 1', () => {
    const piece = fc.constantFrom(
      ...'{}[]"\\,.:=()-/01 \n',
      '<function=',
      '<|tool_call_start|>[f(',
      '<|tool_call_end|>',
      '####',
    )
    const text = fc.oneof(anyText, fc.json({ maxDepth: 3 }), fc.string({ unit: piece }))
    fc.assert(
      fc.property(
        text,
        text.filter((one) => /\P{White_Space}/u.test(one)),
        (answer, expected) => {
          for (const metric of [
            labelMetric([expected]),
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
    fc.assert(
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
