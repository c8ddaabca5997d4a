// Timeouts: each follows from measurements, and all are bounded.
import assert from 'node:assert/strict'
import { median, spread } from '../../../src/base/statistics.js'
import {
  deadlineMs,
  electionTimeoutMs,
  failureBackoffMs,
  firstTransferMs,
  leaseMs,
  reofferMs,
} from '../../../src/protocol/core/deadlines.js'

describe('The deadline of a round', () => {
  const known = { steps: 30, speeds: [10, 10.5, 9.5], overheads: [100, 120, 110], failures: 0 }

  it('is twice the median round, and longer if rounds or transfers vary', () => {
    const deadline = deadlineMs(known)
    assert.ok(deadline > 2 * 3_110 && deadline < 12_000, `${deadline} ms`)
    assert.ok(deadlineMs({ ...known, overheads: [100, 2_000, 4_000] }) > deadline)
    assert.ok(deadlineMs({ ...known, speeds: [10, 20, 5] }) > deadline)
  })

  it('is longer while only one round or the calibration was measured', () => {
    assert.ok(deadlineMs({ ...known, speeds: [10] }) > deadlineMs(known) + 2_000)
  })

  it('allows for the step with a conversation that is far longer than the others', () => {
    assert.equal(deadlineMs({ ...known, longestStep: 170 }), deadlineMs(known) + 17_000)
  })

  it('is long before anything was measured', () => {
    assert.equal(deadlineMs({ ...known, speeds: [] }), 600_000)
  })

  it('allows for sending a large model at 10 Mbit/s until a transfer has been measured', () => {
    const gpt2 = 124_000_000
    const first = deadlineMs({ ...known, transferMs: firstTransferMs(gpt2) })
    // Half a gigabyte each way at 10 Mbit/s.
    assert.ok(first > 2 * ((8 * 4 * gpt2) / 10e6) * 1000, `${first} ms`)
    assert.equal(deadlineMs({ ...known, transferMs: firstTransferMs(370_000) }), deadlineMs(known))
  })

  it('doubles with every consecutive failed round, up to a limit', () => {
    assert.ok(Math.abs(deadlineMs({ ...known, failures: 2 }) - 4 * deadlineMs(known)) <= 4, 'up to rounding')
    assert.equal(deadlineMs({ ...known, failures: 60 }), deadlineMs({ ...known, failures: 6 }))
  })
})

describe('Waiting times', () => {
  it('double up to half a minute between offers, and up to a minute after failed rounds', () => {
    assert.deepEqual([0, 1, 2, 9].map(reofferMs), [3_000, 6_000, 12_000, 30_000])
    assert.deepEqual([0, 1, 2, 3, 4, 60].map(failureBackoffMs), [0, 0, 1_000, 2_000, 4_000, 60_000])
  })
})

describe('Median and spread', () => {
  it('are not affected by a single outlier', () => {
    assert.equal(median([3, 1, 2]), 2)
    assert.equal(median([4, 1, 2, 3]), 2.5)
    assert.equal(spread([10, 11, 12, 9_999]), 1)
    assert.deepEqual([median([]), spread([])], [0, 0])
  })
})

describe('The election timeout', () => {
  it('is five heartbeats, and longer if the leader is usually slower', () => {
    assert.equal(electionTimeoutMs([]), 2_500)
    assert.equal(electionTimeoutMs([500, 501, 499]), 2_505)
    assert.equal(electionTimeoutMs([900, 1_000, 1_100]), 5_500)
    assert.equal(electionTimeoutMs([60_000, 60_000]), 10_000, 'up to a limit')
  })

  it('is not extended by a single long pause', () => {
    assert.equal(electionTimeoutMs([500, 500, 500, 30_000]), 2_500)
  })

  it("is always longer than the leader's lease, so that two leaders never overlap", () => {
    for (const gaps of [[], [1], [500, 500], [9_999]]) assert.ok(electionTimeoutMs(gaps) > leaseMs)
  })
})
