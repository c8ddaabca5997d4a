// The simulator counts bytes once a link has carried them, however many are queued.
import assert from 'node:assert/strict'
import { PassedBytes } from '../../../src/lab/simulator/meter.js'

describe('Bytes that are queued on a link', () => {
  it('count as they are transferred, in a queue of any length', () => {
    const passed = new PassedBytes()
    // Twice as many bytes are sent as the line can carry.
    for (let at = 0; at < 1_000; at++) passed.add(10, { fromMs: 2 * at, untilMs: 2 * at + 2 }, at)
    assert.deepEqual(
      [999, 1_000, 1_500, 2_000, 9_999].map((atMs) => passed.until(atMs)),
      [4_995, 5_000, 7_500, 10_000, 10_000],
    )
  })

  it('count at once if the link has unlimited bandwidth', () => {
    const passed = new PassedBytes()
    passed.add(7, { fromMs: 5, untilMs: 5 }, 5)
    assert.equal(passed.until(5), 7)
  })
})
