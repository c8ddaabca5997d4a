// The state of a tab's page, built from the messages of its peer.
import assert from 'node:assert/strict'
import type { TabEvent } from '../../../src/peer/tab/messages.js'
import { afterEvent, newVisit, peerName, type Visit } from '../../../src/peer/tab/page/visit.js'
import type { EventRecord, Report } from '../../../src/protocol/core/reports.js'
import type { PeerStatus } from '../../../src/protocol/ports/status.js'

const record = (report: Report): TabEvent => ({
  is: 'record',
  record: { time: '2026-01-01T00:00:00.000Z', peer: 'tab', ...report } as EventRecord,
})
const told = (visit: Visit, ...all: readonly TabEvent[]): Visit => all.reduce(afterEvent, visit)

describe('A visit of a tab to a run', () => {
  const loading: Visit = { ...newVisit, stage: 'loading' }

  it('loads, trains, and counts its contributions', () => {
    const transfer = record({ type: 'transfer', what: 'the corpus', bytes: 30, total: 120, donors: 1 })
    assert.deepEqual(told(loading, transfer).download, { what: 'the corpus', bytes: 30, total: 120 })
    const last = record({ type: 'transfer', what: 'the corpus', bytes: 120, total: 120, donors: 1 })
    assert.equal(told(loading, transfer, last).download, null)
    const step = (at: number, loss: number) =>
      record({
        ...{ type: 'step-loss', assignment: 'a1' as never, version: 0 },
        step: at,
        steps: 2,
        loss,
        ms: 5,
      })
    const trained = told(
      loading,
      record({ type: 'engine', engine: 'onnx-wasm', reason: 'no GPU', threads: 2, stepsPerSecond: 4 }),
      step(1, 3),
      step(2, 2.5),
      record({ type: 'contributed' } as Report),
    )
    assert.equal(trained.stage, 'training')
    assert.deepEqual([trained.steps, trained.rounds, trained.loss], [0, 0, 2.5])
    const { steps, rounds } = told(trained, { is: 'applied', assignment: 'a1' as never })
    assert.deepEqual([steps, rounds], [2, 1])
    assert.equal(told(trained, { is: 'ended', outcome: 'finished', reason: '' }).stage, 'finished')
    assert.equal(told(trained, { is: 'ended', outcome: 'stopped', reason: '' }).stage, 'stopped')
  })

  it('knows its share of all rounds since it joined', () => {
    const at = (version: number): TabEvent => ({ is: 'standing', standing: { version } as PeerStatus })
    const { since, standing } = told(loading, at(7), at(12))
    assert.deepEqual([since, standing?.version], [7, 12])
  })

  it('forgets a warning once the leader is back', () => {
    const leader = (isReached: boolean): TabEvent => ({ is: 'leader', isReached })
    const warned = told(loading, record({ type: 'warning', message: 'No sign of life' }))
    assert.equal(told(warned, leader(true)).warning, 'No sign of life')
    assert.equal(told(warned, leader(false), leader(true)).warning, null)
  })

  it('takes names as people write them', () => {
    assert.deepEqual(['María', ' Anna  Lee ', 'x'.repeat(40), '雁'].map(peerName), [
      'Maria',
      'Anna-Lee',
      'x'.repeat(32),
      '',
    ])
  })

  it('says why it failed', () => {
    const { stage, why } = told(newVisit, { is: 'failed', why: 'nobody answers' })
    assert.deepEqual([stage, why], ['failed', 'nobody answers'])
  })
})
