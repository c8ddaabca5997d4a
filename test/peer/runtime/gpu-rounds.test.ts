// A GPU keeps training while its host encodes and saves a round, which must not change what is saved.
import assert from 'node:assert/strict'
import { setImmediate as turn } from 'node:timers/promises'
import { assignmentId } from '../../../src/base/ids.js'
import { realWorld } from '../../../src/peer/real-world.js'
import { encodeGradient } from '../../../src/peer/runtime/coding.js'
import { maxSteps, positionAt } from '../../../src/protocol/inner/round-plan.js'
import type { Trainer } from '../../../src/protocol/ports/trainer.js'
import { assignment, from, noRecords, resultOf, roundsOf, theta } from './worker-rounds.js'

/** Takes rounds on the positions 0 to 9 and 10 to 19. Each step lasts one turn of the event loop, and subtracts its position. */
async function twoRounds({ encodingTurns = 3, needsInner = false, restarts = false } = {}) {
  const calls: number[] = []
  const saved: { norm: number; hasInner: boolean; callsBegun: number }[] = []
  let isCutShort = false
  const train: Trainer['train'] = async (round, onStep) => {
    const call = calls.push(0) - 1
    const report = (step: number) => onStep({ step, loss: 1, learningRate: 1, ms: 1 })
    let moved = 0
    isCutShort = false
    if (restarts) report(1)
    while (calls[call] < maxSteps(round) && !isCutShort) {
      await turn()
      moved += positionAt(round, ++calls[call])
      report(calls[call])
    }
    return { ...resultOf([moved, 0]), steps: calls[call] }
  }
  const cutShort = () => {
    isCutShort = true
  }
  const { rounds, events } = roundsOf({ train, cutShort } as Trainer, {
    hasSlowHost: true,
    encode: async (uncoded) => {
      for (let i = 0; i < encodingTurns; i++) await turn()
      return encodeGradient(uncoded, realWorld)
    },
    records: {
      ...noRecords,
      needsInner,
      save: async ({ contribution, inner }) => {
        saved.push({ norm: contribution.manifest.norm, hasInner: inner !== null, callsBegun: calls.length })
      },
    },
  })
  for (const position of [0, 10]) {
    const plan = {
      intervals: [{ position, steps: 19 }],
      rates: { from: 1, to: 1, warmed: 0 },
      share: 1,
      ahead: 9,
    }
    rounds.train({ ...assignment, id: assignmentId(position), position, plan }, from(theta), [], 'fp32')
    events.all.length = 0
    await events.next('trained')
  }
  await rounds.waitForTrainer()
  assert.deepEqual(
    saved.map(({ norm }) => norm),
    [45, 145],
    'every step counts once',
  )
  return { calls: calls.slice(0, 3), first: saved[0] }
}

describe('A worker with a GPU', () => {
  it('keeps training during encoding, in one call that the next round cuts short', async () => {
    const { calls, first } = await twoRounds()
    assert.deepEqual([first.callsBegun, first.hasInner], [2, false])
    assert.ok(calls[1] > 1 && calls[1] < 9)
    assert.equal(calls[1] + calls[2], 10)
  })

  it('keeps the pseudo-gradient if the steps ahead end before it is encoded', async () => {
    assert.deepEqual((await twoRounds({ encodingTurns: 20 })).calls, [10, 9, 1])
  })

  it("waits while the optimizer's state is saved", async () => {
    const { first } = await twoRounds({ needsInner: true })
    assert.deepEqual([first.callsBegun, first.hasInner], [1, true])
  })

  it('does not count the steps ahead of an engine that failed', async () => {
    const { calls } = await twoRounds({ restarts: true })
    assert.equal(calls[1] + calls[2], 10)
  })
})
