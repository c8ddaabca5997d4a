// How the views show what a recipe chose.
import assert from 'node:assert/strict'
import pc from 'picocolors'
import { runId } from '../../src/base/ids.js'
import { setupOf } from '../../src/lab/report/setup.js'
import { runSchema } from '../../src/protocol/swarmfile/run-schema.js'
import { recipeText } from '../../src/views/format/recipe-text.js'
import { frameLines } from '../../src/views/terminal/frame.js'
import { PlainView } from '../../src/views/terminal/plain.js'
import { applyRecord } from '../../src/views/web/apply-record.js'
import { emptyHistory } from '../../src/views/web/history.js'
import { at, choice, runRecords, stateAfter, timeAt, tuned, validated } from './records.js'
import { Paper, show } from './terminal/paper.js'

const inner = 'Muon at 0.012, rounds of about 40 steps'
const together = `${inner}; outer step 0.8 with momentum 0.5, once in 3 contributions`
const alone = { outer: { rate: 1, momentum: 0, bufferSize: 1 }, reason: 'alone\u001b[31m' }

/** Alone, together, and alone again. Branta is behind, and cygnus gets a snapshot. */
const changes = [
  tuned(1, 'anser', 3, alone),
  tuned(2, 'anser', 9),
  tuned(3, 'branta', 3, alone),
  tuned(4, 'cygnus', 12),
  tuned(50, 'anser', 20, alone),
  tuned(51, 'branta', 9),
]

describe('What a recipe chose', () => {
  it('has an outer step only if the recipe chose one', () => {
    assert.equal(recipeText(choice), together)
    assert.equal(recipeText({ ...choice, ...alone }), `${inner}; no outer step, each round is taken as it is`)
    assert.equal(
      recipeText({ ...choice, outer: undefined, isTimed: false }),
      'Muon at 0.012, rounds of 40 steps',
    )
  })

  it('is printed once per change, whoever reports it and however late', () => {
    const paper = new Paper()
    show(new PlainView(paper, 'verbose'), changes)
    assert.deepEqual(
      paper.lines.map((line) => line.includes('no outer step')),
      [true, false, true],
    )
    assert.ok(paper.lines[1].endsWith(`recipe: ${together} (${choice.reason})`))
    assert.ok(!paper.text.includes('\u001b'))
  })

  it('is in the live view if there is room', () => {
    const state = stateAfter([...runRecords(6), tuned(20, 'anser', 9)])
    for (let rows = 1; rows <= 24; rows++) {
      const lines = frameLines(state, [], { columns: 100, rows }, pc.createColors(false))
      assert.ok(lines.length <= rows)
      if (rows === 10 || rows === 24) assert.equal(lines.includes(together), rows === 24)
    }
  })

  it('is on the page, also after a recovery that shortened the ledger', () => {
    const history = emptyHistory()
    for (const record of changes) applyRecord(history, record)
    assert.equal(history.state.tuned?.index, 20)
    const recovered = { type: 'recovered', epoch: 1, index: 10, voters: ['branta'], reason: '' } as const
    applyRecord(history, { ...recovered, time: timeAt(52), peer: 'branta' })
    applyRecord(history, tuned(53, 'branta', 14))
    assert.equal(history.state.tuned?.index, 14)
  })

  it('takes the place of the defaults in a report', () => {
    const config = runSchema.parse({ recipe: 'auto' })
    const run = {
      run: runId('ab'.repeat(32)),
      name: 'trio',
      config,
      parameters: 1,
      cluster: 'north',
      vocabulary: 256,
      tokensPerStep: 100,
      program: '0.0.0',
      resumed: false,
    }
    const started = at(0, 'anser', { type: 'run-started', ...run })
    const setup = setupOf([started, ...changes, validated(60, 9, 2)], null)
    assert.deepEqual([setup.recipe, setup.why], [`for the longest time, ${together}`, choice.reason])
    for (const one of [setup, setupOf([started], null)]) assert.ok(!('local steps per round' in one))
  })
})
