// Summarizing a run from its records.
import assert from 'node:assert/strict'
import { lossAt, secondsTo } from '../../../src/lab/experiments/curve.js'
import { isComplete, measuresOf } from '../../../src/lab/experiments/measures.js'
import type { EventRecord } from '../../../src/protocol/core/reports.js'
import { madeRun } from './records.js'

describe('The measures of a run', () => {
  const records = madeRun({ losses: [5, 4, 3, 2.5] })
  const measures = measuresOf(records)

  it('cover the time from the first assignment to the last version', () => {
    assert.deepEqual(
      [measures.updates, measures.tokens, measures.serverUpdates, measures.seconds],
      [60, 6000, 3, 30],
    )
    assert.deepEqual([measures.meanSteps, measures.meanStaleness, measures.maxStaleness], [20, 1, 2])
  })

  it('include what peers other than leaders sent and received', () => {
    assert.deepEqual([measures.bytesUp, measures.bytesDown, measures.interClusterBytes], [500, 1500, 450])
  })

  it('date each validation to when its version was created', () => {
    assert.deepEqual(measures.curve[1], {
      version: 1,
      updates: 20,
      tokens: 2000,
      seconds: 10,
      bytes: 4000,
      loss: 4,
    })
  })

  it('exclude embeddings as scaling laws do: a GPT of width 32 has 24.6k parameters without them', () => {
    const config = { model: { kind: 'gpt', preset: 'nano' } }
    const [first, ...others] = records
    const { parameters, nonEmbedding } = measuresOf([{ ...first, config } as EventRecord, ...others])
    // Each of the two blocks has 12 D^2 weights, 9 D biases, and 4 D in its norms; then there is
    // the last norm (arXiv 2001.08361).
    assert.deepEqual([parameters, nonEmbedding], [1000, 2 * (12 * 32 ** 2 + 13 * 32) + 2 * 32])
    assert.equal(measures.nonEmbedding, 1000)
  })

  it('do not change if a new leader reports entries again', () => {
    const later = new Date(Date.parse(records[records.length - 1].time) + 1000).toISOString()
    const again = records.filter(({ type }) => type === 'applied' || type === 'assigned')
    const told = again.map((record) => ({ ...record, time: later }))
    assert.deepEqual(measuresOf([...records, ...told]), measures)
  })

  it('mark a run as diverged if it failed, or ended without a finite loss or above its initial loss', () => {
    const diverged = (...losses: (number | null)[]) => measuresOf(madeRun({ losses })).diverged
    assert.deepEqual([diverged(5, 4, null), diverged(5, 4, 5.1), diverged(5, 6, 4.9)], [true, true, false])
    // A validation that fails leaves no record.
    const unknown = madeRun({ losses: [5, 4, 3] }).filter(
      (one) => one.type !== 'validated' || one.version < 2,
    )
    assert.equal(measuresOf(unknown).diverged, true)
    // From one version on, no worker's steps had any effect.
    assert.equal(measuresOf(madeRun({ losses: [5, 4], ok: false })).diverged, true)
  })

  it('accept a run that ends above the loss of its trained initial parameters, unless it is worse than guessing', () => {
    // With 256 tokens, guessing costs 5.545 nats.
    const diverged = (...losses: (number | null)[]) => {
      const [first, ...others] = madeRun({ losses })
      return measuresOf([{ ...first, vocabulary: 256 } as EventRecord, ...others]).diverged
    }
    assert.deepEqual([diverged(2, 1.9, 2.1), diverged(2, 5.54), diverged(2, 5.55)], [false, false, true])
    // An untrained model may start above that.
    assert.deepEqual([diverged(5.6, 5.59), diverged(5.6, 5.7), diverged(null, null)], [false, true, true])
  })

  it('derive the loss of guessing from the number of tokens or classes, whatever the model', () => {
    // Guessing among 10 costs 2.303 nats.
    const diverged = (loss: number) => {
      const [first, ...others] = madeRun({ losses: [1, loss] })
      const started = { ...first, config: { model: { kind: 'resnet' } }, vocabulary: 10 } as EventRecord
      return measuresOf([started, ...others]).diverged
    }
    assert.deepEqual([diverged(2.3), diverged(2.31)], [false, true])
  })

  it('require a complete run', () => {
    assert.equal(isComplete(records), true)
    assert.equal(isComplete(records.slice(0, -1)), false)
    assert.throws(() => measuresOf(records.slice(0, -1)), /do not belong to a complete run/)
  })
})

describe('A curve of losses', () => {
  const { curve } = measuresOf(madeRun({ losses: [5, 4, 4.5, 3] }))

  it('is interpolated linearly between validations, for every amount', () => {
    assert.deepEqual(
      [lossAt(curve, 'updates', 10), lossAt(curve, 'tokens', 2000), lossAt(curve, 'seconds', 25)],
      [4.5, 4, 3.75],
    )
    assert.deepEqual([lossAt(curve, 'seconds', 0), lossAt(curve, 'seconds', 99)], [5, 3])
  })

  it('shows when a loss was first reached', () => {
    assert.deepEqual([secondsTo(curve, 4.5), secondsTo(curve, 3.75), secondsTo(curve, 2)], [5, 25, null])
  })

  it('is not interpolated from a loss that is not a number', () => {
    const broken = measuresOf(madeRun({ losses: [5, null, 4] })).curve
    assert.deepEqual([lossAt(broken, 'seconds', 15), secondsTo(broken, 4)], [4, 20])
  })
})
