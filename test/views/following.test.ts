// What a friend sees whose machine has joined a run that is led elsewhere.

import assert from 'node:assert/strict'
import pc from 'picocolors'
import { frameLines } from '../../src/views/terminal/frame.js'
import { PlainView } from '../../src/views/terminal/plain.js'
import { summaryLines } from '../../src/views/terminal/summary.js'
import { applyRecord } from '../../src/views/web/apply-record.js'
import { emptyHistory } from '../../src/views/web/history.js'
import { applied, at, outlook, runRecords, stateAfter } from './records.js'
import { Paper, show } from './terminal/paper.js'

const following = (second: number, version: number, leader: string | null = 'wren') =>
  at(second, 'anser', {
    ...{ type: 'following', leader, term: 2, version, steps: 100 * version },
    ...{ voters: ['wren'], validated: { version, loss: 24 / version } },
  })
const row = (cluster: string, machines: string[]) => ({
  cluster,
  machines,
  size: machines.length,
  voters: [],
  heads: machines.slice(1),
  interClusterBytes: 2e6,
})
const records = [
  ...runRecords(0)
    .filter(({ type }) => type === 'run-started')
    .slice(0, 1),
  following(10, 6),
  following(20, 12),
  outlook(20, { stop: { versions: 18 } }),
]

describe('A run that is led on another machine', () => {
  const shown = (...more: typeof records) =>
    frameLines(
      stateAfter([...records, ...more]),
      [],
      { columns: 100, rows: 24 },
      pc.createColors(false),
    ).join('\n')

  it('has its progress, leader and loss in the live view', () => {
    for (const part of [
      /version 12 of \d+, .* left/,
      /wren leads term 2; voters wren/,
      /anser .*replica/,
      /validation 2\.000/,
    ])
      assert.match(shown(), part)
    assert.match(shown(following(30, 12, null)), /no leader; voters wren/)
  })

  it('has its clusters, also of peers that joined under another leader, and does not guess their bytes', () => {
    const table = at(21, 'anser', {
      type: 'clusters',
      clusters: [row('north', ['anser']), row('east', ['branta', 'wren'])],
    })
    const round = applied(22, 13, 'branta')
    for (const text of [shown(table, round), shown(round, table)]) {
      assert.match(text, /\neast +branta, wren +wren +2\S* MB/)
      assert.match(text, /\nbranta +east +worker +joined/)
      assert.doesNotMatch(text, / 0 B/)
    }
  })

  it('logs every change of its clusters, also back to what they were', () => {
    const tables = [['wren'], ['wren'], ['olor', 'wren'], ['wren']].map((east, i) =>
      at(21 + i, 'anser', { type: 'clusters', clusters: [row('north', ['anser']), row('east', east)] }),
    )
    const paper = new Paper()
    show(new PlainView(paper, 'brief'), [...records, ...tables])
    assert.deepEqual(paper.text.match(/east .*/g), ['east (wren)', 'east (olor, wren)', 'east (wren)'])
  })

  it('names the leader to a plain worker, which is not told who votes', () => {
    const worker = at(10, 'anser', { type: 'following', leader: 'wren', term: 2, version: 6, steps: 0 })
    const lines = frameLines(
      stateAfter([records[0], worker]),
      [],
      { columns: 100, rows: 24 },
      pc.createColors(false),
    )
    assert.ok(lines.includes('wren leads term 2'))
  })

  it('has no staleness in the summary, as only the leader knows it', () => {
    const state = stateAfter(records)
    const peers = state.peers.map((peer) => ({ ...peer, phase: 'ended', sent: 3 }))
    const options = { columns: 100, colors: pc.createColors(false), folder: null, next: [] }
    const row = summaryLines({ ...state, peers, term: 0 }, options).find((line) => line.startsWith('anser'))
    assert.match(row ?? '', / 3 /)
    assert.doesNotMatch(row ?? '', /0\.00/)
  })

  it('has them on the live page', () => {
    const history = emptyHistory()
    for (const record of records) applyRecord(history, record)
    const { version, leader, steps, validation } = history.state
    assert.deepEqual([version, leader, steps, validation.map(({ loss }) => loss)], [12, 'wren', 1200, [4, 2]])
    assert.deepEqual(
      history.plots.validation.map(({ steps, loss }) => [steps, loss]),
      [
        [600, 4],
        [1200, 2],
      ],
    )
    assert.ok(history.state.isLedElsewhere)
  })
})
