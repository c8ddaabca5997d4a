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

describe('A row with a single length', () => {
  const one = [row('one', 50, 2.5), row('one', 100, 2), row('one', 400, 1)]
  function speedupAt(loss: number) {
    const own = row('three', 100, loss)
    return speedupOf(own, [...one, own], { axis: 'time', than: { one: { machines: 'one' } } }).one
  }

  it('is as many times as fast as the other row needs longer for its loss', () => {
    assert.deepEqual(speedupAt(1.5), { times: 2, isAtLeast: false })
    assert.equal(speedupAt(2.25)?.times.toFixed(3), Math.SQRT1_2.toFixed(3))
  })

  it('is not extrapolated', () => {
    assert.deepEqual(speedupAt(0.5), { times: 4, isAtLeast: true })
    assert.deepEqual(speedupAt(3), { times: 0.5, isAtLeast: false, isAtMost: true })
  })
})
