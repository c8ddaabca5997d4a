// What the terminal and the live page show of peers that train without a leader.
import assert from 'node:assert/strict'
import pc from 'picocolors'
import type { EventRecord } from '../../src/protocol/core/reports.js'
import { apartText, rejoinedText } from '../../src/views/format/apart-text.js'
import { peerOf } from '../../src/views/state/swarm-state.js'
import { frameLines } from '../../src/views/terminal/frame.js'
import { applyRecord } from '../../src/views/web/apply-record.js'
import { emptyHistory } from '../../src/views/web/history.js'
import { at, runRecords, stateAfter } from './records.js'

const names = ['branta', 'cygnus']
const measured = { choice: 'sum', before: 2.5, after: 2.25 } as const
const parted = names.map((name) =>
  at(90, name, { type: 'apart', since: 41, ran: 0, steps: 50, rounds: 1, loss: 2, peers: 2, of: 5 }),
)
const back = names.map((name) => at(99, name, { type: 'rejoined', since: 41, steps: 900, measured }))
const sentence = 'training without a leader since version 41, with 2 of 5 peers; may be merged'

describe('A branch', () => {
  it('has one line in the live view until it is merged', () => {
    const shown = (...records: EventRecord[]) =>
      frameLines(
        stateAfter([...runRecords(3), ...records]),
        [],
        { columns: 80, rows: 24 },
        pc.createColors(false),
      ).filter((line) => line.includes('training without a leader'))
    assert.deepEqual([shown(...parted), shown(...parted, ...back)], [[sentence], []])
  })

  it('is on the live page, and so is what its merge brought', () => {
    const history = emptyHistory()
    for (const record of [...runRecords(3), ...parted]) applyRecord(history, record)
    const { apart } = peerOf(history.state, 'branta')
    assert.equal(apart && apartText(apart), sentence)
    applyRecord(history, back[0])
    assert.equal(
      history.events.at(-1)?.text,
      "branta: merged 900 steps trained without a leader, added to the run's model: validation loss 2.500 -> 2.250",
    )
  })

  it('is not called merged by a peer that sent nothing', () => {
    assert.match(rejoinedText({ since: 1, steps: 9, measured: null }), /already has the 9 steps/)
    assert.match(
      rejoinedText({ since: 1, steps: 9, measured: { ...measured, choice: 'run' } }),
      /would not improve/,
    )
  })
})
