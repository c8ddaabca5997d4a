// The grace window, in which the leader collects contributions before it assigns new rounds.
import assert from 'node:assert/strict'
import { arrive, digestOf, founder, join, leading, other, third } from './driven.js'

describe('The grace window', () => {
  const grace = { grace: 2 }

  it('opens with the first contribution, and those arriving in it are applied one by one', () => {
    const driven = leading(grace, [other, third])
    driven.at = 1_000
    driven.clear()
    arrive(driven, other)
    assert.deepEqual(
      driven
        .of('set-timer')
        .filter(({ name }) => name === 'grace')
        .map(({ afterMs }) => afterMs),
      [2_000],
    )
    assert.deepEqual(driven.kinds(), ['apply'])
    driven.at = 1_500
    arrive(driven, third)
    assert.equal(
      driven.of('set-timer').filter(({ name }) => name === 'grace').length,
      1,
      'a later arrival does not extend it',
    )
    assert.deepEqual(driven.kinds(), ['apply', 'apply'])
    assert.equal(driven.state.replica?.applied, 2)
  })

  it('gives all workers in it new rounds from the same version when it closes', () => {
    const driven = leading(grace, [other, third])
    driven.at = 1_000
    arrive(driven, other)
    arrive(driven, third)
    driven.at = 3_000
    driven.clear().timer('grace')
    const given = driven.entries().flatMap((entry) => (entry.kind === 'assign' ? [entry.assignment] : []))
    assert.deepEqual(
      given.map(({ worker, base }) => [worker, base]),
      [
        [other, 2],
        [third, 2],
      ],
    )
  })

  it('closes as soon as no one else can arrive', () => {
    const driven = leading(grace, [other])
    driven.at = 1_000
    arrive(driven, other)
    driven.clear()
    arrive(driven, founder)
    assert.deepEqual(driven.kinds(), ['apply', 'assign', 'assign'])
    assert.equal(driven.lead.rounds.window, null)
    assert.ok(driven.of('cancel-timer').some(({ name }) => name === 'grace'))
  })

  it('waits for the outer steps of applied contributions before rounds are assigned', () => {
    const driven = leading(grace)
    driven.at = 1_000
    driven.completesAtOnce = false
    driven.clear()
    arrive(driven, founder)
    driven.flush()
    assert.deepEqual(driven.kinds(), ['apply'])
    driven.event({ type: 'outer-applied', version: 1, digest: digestOf(1), stateDigest: digestOf(1) })
    assert.deepEqual(driven.kinds(), ['apply', 'assign'])
  })

  it('ends if its last waiting worker leaves, and the next contribution opens another', () => {
    const driven = leading(grace, [other, third])
    driven.at = 1_000
    arrive(driven, other)
    driven.from(other, { type: 'leave', reason: 'stopped by its user' })
    assert.equal(driven.lead.rounds.window, null)
    driven.timer('grace')
    driven.clear()
    arrive(driven, third)
    assert.deepEqual(driven.kinds(), ['apply'], 'the founder may still arrive')
    assert.equal(driven.of('set-timer').filter(({ name }) => name === 'grace').length, 1)
  })
})

describe('Workers whose rounds end at different times', () => {
  it('get step counts that make their rounds end together, if the run aligns rounds', () => {
    const stepsOf = (align: boolean) => {
      const driven = leading({ grace: 0, localSteps: 20, align }, [other, third])
      driven.at = 2_000
      arrive(driven, other)
      driven.at = 2_600
      arrive(driven, third)
      return [other, third].map((worker) => driven.openOf(worker)?.steps)
    }
    assert.deepEqual(stepsOf(false), [20, 20])
    // The other worker's rounds end in 1.4 s, and 2 s after that. At ten steps per second, this one would
    // take 2.6 s, transfers included.
    assert.deepEqual(stepsOf(true), [20, 28])
  })
})

describe('The grace window of a synchronous run', () => {
  const all = { grace: 'all' }
  const restarted = (driven: ReturnType<typeof leading>) =>
    driven.entries().flatMap((entry) => (entry.kind === 'assign' ? [entry.assignment.worker] : []))

  it('has no time limit and closes when the last worker arrives', () => {
    const driven = leading(all, [other, third])
    driven.at = 1_000
    arrive(driven, other)
    driven.clear()
    assert.deepEqual(driven.timers(), [])
    driven.advanceTime(5_000, [other, third])
    arrive(driven, founder)
    assert.deepEqual(restarted(driven), [])
    arrive(driven, third)
    assert.deepEqual(restarted(driven), [other, founder, third])
  })

  it('closes without a lost worker once its round is overdue', () => {
    const driven = leading(all, [other, third])
    arrive(driven, other)
    arrive(driven, founder)
    driven.clear().advanceTime(11_000, [other])
    assert.deepEqual(driven.kinds(), ['expire', 'assign', 'assign', 'evict'])
    assert.deepEqual(restarted(driven), [other, founder])
  })

  it('closes when an overdue round is settled, and includes its worker in the next one', () => {
    const driven = leading(all, [other])
    arrive(driven, founder)
    driven.clear().advanceTime(9_000, [other])
    assert.deepEqual(driven.kinds(), ['expire', 'assign', 'assign'])
    assert.deepEqual(restarted(driven), [founder, other])
  })

  it('makes peers that join in the middle of a round start with the next one', () => {
    const driven = leading(all, [other])
    driven.clear()
    join(driven, third)
    assert.deepEqual(restarted(driven), [])
    arrive(driven, other)
    arrive(driven, founder)
    assert.deepEqual(restarted(driven), [third, other, founder])
  })

  it('only ends the run after the whole round in which a limit was reached', () => {
    const driven = leading({ ...all, stop: { steps: 1 } }, [other, third])
    driven.clear()
    arrive(driven, other)
    arrive(driven, third)
    assert.deepEqual(driven.kinds(), ['apply', 'apply'])
    arrive(driven, founder)
    assert.deepEqual(driven.kinds(), ['apply', 'apply', 'apply', 'finish'])
  })

  it('ends the run without a worker that was lost in the last round', () => {
    const driven = leading({ ...all, stop: { steps: 1 } }, [other, third])
    arrive(driven, other)
    arrive(driven, founder)
    driven.clear().advanceTime(11_000, [other])
    assert.deepEqual(driven.kinds(), ['expire', 'finish'])
  })
})
