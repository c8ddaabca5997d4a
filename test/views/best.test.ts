// What the summary and the page say about the best version and its answers.
import assert from 'node:assert/strict'
import type { EventRecord } from '../../src/protocol/core/reports.js'
import { compared } from '../../src/views/state/answers.js'
import { afterRecord } from '../../src/views/state/fold.js'
import { unseenSwarm } from '../../src/views/state/swarm-state.js'
import { colorsFor } from '../../src/views/terminal/screen.js'
import { summaryLines } from '../../src/views/terminal/summary.js'
import { applyRecord } from '../../src/views/web/apply-record.js'
import { emptyHistory } from '../../src/views/web/history.js'
import { at } from './records.js'

const validated = (version: number, loss: number) =>
  at(version, 'anser', { type: 'validated', version, loss, perplexity: Math.exp(loss) })
const best = (version: number, loss: number, isResult = true) =>
  at(version, 'anser', { type: 'best', version, loss, firstLoss: 5.594, isResult, path: `v${version}` })
const answers = (version: number, answer: string) =>
  at(version, 'anser', {
    type: 'answers',
    version,
    answers: [{ question: 'Who\nflies?', expected: 'Geese.', answer }],
  })
const curve = [validated(0, 5.594), validated(6, 3.29), validated(24, 5.064)]

const summaryOf = (...records: readonly EventRecord[]): string =>
  summaryLines(records.reduce(afterRecord, unseenSwarm()), {
    columns: 80,
    colors: colorsFor({ write: () => {} }, {}),
    folder: null,
    next: [],
  }).join('\n')

describe('The best version in a summary', () => {
  it('is the result of a fine-tune', () => {
    const summary = summaryOf(
      ...curve,
      best(6, 3.29),
      at(24, 'anser', { type: 'checkpoint', version: 24, path: 'v24' }),
    )
    assert.match(summary, /validation loss +5\.594 -> 3\.290/)
    assert.match(
      summary,
      /best version +6, which sample, eval and export use\n +by version 24, the loss had risen to 5\.064/,
    )
    assert.match(summary, /checkpoint +v6$/m)
    assert.doesNotMatch(summary, /no better/)
  })

  it('is explained if an earlier one had a lower loss', () => {
    const summary = summaryOf(...curve.slice(0, 2), validated(8, 3.3), best(8, 3.3))
    assert.match(summary, /version 6 had 3\.290, which is lower only within the noise/)
  })

  it('is named for another run only if a later one was worse', () => {
    assert.match(
      summaryOf(...curve, best(6, 3.29, false)),
      /-> 5\.064[\s\S]*6, with 3\.290; .*--checkpoint best/,
    )
    assert.doesNotMatch(summaryOf(...curve.slice(0, 2), best(6, 3.29, false)), /best version/)
  })

  it('is said to be no gain, also by a worker that has seen no validation', () => {
    assert.match(
      summaryOf(best(6, 5.7)),
      /5\.594 -> 5\.700[\s\S]*no better than the model that the run began with/,
    )
  })
})

describe('Answers to held-out questions', () => {
  const records = [answers(0, ''), answers(3, 'Ducks.'), answers(6, 'Geese \u001b[2Jdo.')]

  it('are in the summary, before and after, without control characters', () => {
    const lines = [
      'held-out questions (after: version 6)',
      '  Who flies?',
      '    before    (no answer)',
      '    after     Geese do.',
      '    expected  Geese.',
    ]
    assert.ok(summaryOf(...records).includes(lines.join('\n')), summaryOf(...records))
  })

  it('come with their exact match, of one private site only, and with the drift', () => {
    const measured = (peer: string, version: number, right: number): EventRecord => ({
      ...at(version, peer, { type: 'answers', version, answers: [], exact: { right, of: 12 } }),
      isPrivate: true,
    })
    const example = { question: 'Why?', before: 'Yeast.', after: 'Geese\u001b[2J.' }
    const drift = at(6, 'anser', { type: 'drift', version: 6, changed: 0.25, example })
    const summary = summaryOf(
      measured('anser', 6, 9),
      measured('anser', 0, 0),
      measured('branta', 6, 1),
      drift,
    )
    assert.match(
      summary,
      /exact match +75 ?% \(9 of 12 held-out answers, 95 % CI 47-91 %\), at version [1-9]\d*\n +drift +25 ?% of predictions/,
    )
    assert.match(summary, /most drift\n {2}Why\?\n +before +Yeast\.\n +after +Geese\.$/m)
  })

  it('are on the page from the start', () => {
    const history = emptyHistory()
    const labels = records.map((record) => {
      applyRecord(history, record)
      return compared(history.state.answers)[0]
        .answers.map(([label]) => label)
        .join()
    })
    assert.deepEqual(labels, ['before,expected', 'before,after,expected', 'before,after,expected'])
  })
})
