// The speedup of a row, tested with runs that are told to end earlier.
import assert from 'node:assert/strict'
import { speedupOf } from '../../../src/lab/experiments/speedup.js'

const row = (machines: string, seconds: number, loss: number) => ({
  settings: { machines, time: String(seconds) },
  seconds: { mean: seconds, sd: null },
  loss: { mean: loss, sd: null },
})

describe('A row with runs that end sooner', () => {
  const three = [row('three', 100, 1.5), row('three', 25, 2.5), row('three', 50, 2)]
  const against = (loss: number, own = three[0]) =>
    speedupOf(own, [row('one', 100, loss), ...three], { axis: 'time', than: { one: { machines: 'one' } } })

  it('is interpolated in the logarithm of time', () => {
    assert.deepEqual(against(2), { one: { times: 2, isAtLeast: false } })
    assert.equal(against(1.75).one?.times.toFixed(3), Math.SQRT2.toFixed(3))
  })

  it('is not extrapolated', () => {
    assert.deepEqual(against(3), { one: { times: 4, isAtLeast: true } })
    assert.deepEqual(against(1), { one: null })
  })

  it('has the figure only in its longest run', () => assert.deepEqual(against(2, three[1]), {}))
})
