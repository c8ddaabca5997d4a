// The time axis and the bars of the live page's timeline.
import assert from 'node:assert/strict'
import { applyRecord } from '../../../src/views/web/apply-record.js'
import { barsOf, neighbour, rowsOf } from '../../../src/views/web/bars.js'
import { emptyHistory } from '../../../src/views/web/history.js'
import { ticksOf } from '../../../src/views/web/ticks.js'
import { joined, stepLoss } from '../records.js'

describe('A time axis', () => {
  const seconds = (from: number, to: number, most: number) =>
    ticksOf(from * 1_000, to * 1_000, most).map((ms) => ms / 1_000)

  it('has its marks at round times', () => {
    assert.deepEqual(seconds(7.5, 52, 5), [10, 20, 30, 40, 50])
    assert.deepEqual(seconds(0, 290, 5), [0, 60, 120, 180, 240])
    assert.deepEqual(seconds(0, 86_400, 4), [0, 43_200, 86_400])
  })

  it('has few marks however long the run is', () => {
    assert.equal(seconds(0, 86_400 * 5_000, 4).length, 4)
  })
})

describe('The timeline', () => {
  const scale = { fromMs: 0, toMs: 10_000, left: 100, right: 1_100 }

  it('has a row for each peer, sorted by name', () => {
    const history = emptyHistory()
    for (const name of ['peer-10', 'peer-9', 'anser']) applyRecord(history, joined(1, name))
    assert.deepEqual(rowsOf(history), ['anser', 'peer-9', 'peer-10'])
  })

  it('can be explored with the arrow keys, from round to round and from peer to peer', () => {
    const history = emptyHistory()
    for (const [second, peer, id] of [
      [0, 'anser', 1],
      [1, 'branta', 2],
      [5, 'anser', 3],
      [6, 'branta', 4],
    ] as const)
      applyRecord(history, { ...stepLoss(second, peer, 1), assignment: `a${id}` } as never)
    const bars = barsOf(history, rowsOf(history), scale)
    const walk = (...keys: readonly string[]) => {
      const reached = keys.reduce((bar, key) => neighbour(bars, bar, key), null as (typeof bars)[0] | null)
      return reached?.round.assignment
    }
    assert.equal(walk('ArrowLeft'), 'a4')
    assert.equal(walk('ArrowLeft', 'ArrowUp'), 'a3')
    assert.equal(walk('ArrowLeft', 'ArrowUp', 'ArrowLeft'), 'a1')
    assert.equal(walk('ArrowLeft', 'ArrowUp', 'ArrowLeft', 'ArrowDown'), 'a2')
    assert.equal(walk('ArrowLeft', 'ArrowDown'), 'a4')
  })
})
