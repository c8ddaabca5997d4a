import assert from 'node:assert/strict'
import type { RunRecord } from '../../../src/protocol/records.js'
import { afterRecord } from '../../../src/views/state/fold.js'
import { spikeIn } from '../../../src/views/state/spike.js'
import { unseenSwarm } from '../../../src/views/state/swarm-state.js'

/** A number is the loss of the next version, and so is a table of sources. */
function spikeAfter(...story: readonly (number | object)[]) {
  let version = 0
  const records = story.map((one) => {
    if (typeof one === 'number') return { type: 'validated', version: ++version, loss: one }
    if ('type' in one) return { version, ...one }
    return { type: 'validated', version: ++version, loss: 10 / version, sources: one }
  })
  const timed = records.map(
    (record) => ({ ...record, peer: 'anser', time: '2027-01-01T00:00:00Z' }) as RunRecord,
  )
  const spike = spikeIn(timed.reduce(afterRecord, unseenSwarm()))
  return spike && [spike.source, spike.lowest.version]
}

describe('A spike', () => {
  it('is a loss that is a tenth above its lowest three times in a row', () => {
    assert.deepEqual(spikeAfter(5, 4.03, 4.52, 4.6, 4.5), [undefined, 2])
    assert.equal(spikeAfter(5, 4.03, 4.52, 4.6), null)
    assert.equal(spikeAfter(5, 4.03, 4.52, 4.6, 4.5, 4.2), null)
    assert.equal(spikeAfter(5, 4.03, 4.3, 4.3, 4.4), null)
    assert.equal(spikeAfter(0.1, 0.15, 0.15, 0.15), null)
  })

  it('is noticed on one source while the mean falls, unless that source is gone', () => {
    const story = [2, 2.5, 2.6, 2.7].map((web, at) => ({ web, bad: 8 - 2 * at }))
    assert.deepEqual(spikeAfter(...story), ['web', 1])
    assert.equal(spikeAfter(...story, { bad: 1, code: 1 }), null)
  })

  it('lasts through a change of the rate, but not of the data', () => {
    const changed = { type: 'changed', stage: 2 }
    assert.deepEqual(spikeAfter(2, 3, { ...changed, keepsLosses: true }, 3, 3), [undefined, 1])
    assert.equal(spikeAfter(2, changed, 3, 3, 3), null)
  })

  it('is forgotten with the versions that a next stage gives up', () => {
    assert.equal(spikeAfter(2, 3, 3, 3, { type: 'stage', stage: 2, version: 1 }), null)
  })
})
