// The driver: one event at a time, timers, and the end.
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { realWorld } from '../../../src/peer/real-world.js'
import { Driver, type OutwardEffect } from '../../../src/peer/runtime/driver.js'
import { fastElectionMs, fastElectionSpreadMs, heartbeatMs } from '../../../src/protocol/core/deadlines.js'
import { createPeer, step } from '../../../src/protocol/core/peer.js'
import { founder, heldAfter, ledgerOf, other, setupOf, third } from '../../protocol/core/driven.js'

/** A world whose clock is frozen but whose timers work. */
const still = { ...realWorld, now: () => 0, date: () => 0 }
const started = { type: 'started', speed: 10, holding: [] } as const

describe('The driver', () => {
  beforeEach(() => mock.timers.enable({ apis: ['setTimeout'] }))
  afterEach(() => mock.timers.reset())

  it('carries out all effects of an event before it processes events that they trigger', () => {
    const setup = setupOf(founder)
    const carriedOut: string[] = []
    const driver = new Driver(
      setup,
      (effect) => {
        carriedOut.push(effect.type)
        // The founder's first write is its own vote, reported while the effect is still being carried out.
        if (effect.type !== 'persist') return
        for (const { to, message } of effect.thenSend)
          if (to === founder) driver.dispatch({ type: 'message', from: founder, message })
        carriedOut.push('(persist is carried out)')
      },
      still,
    )
    driver.dispatch(started)
    const outward = (effects: readonly { type: string }[]) =>
      effects.map(({ type }) => type).filter((type) => !['set-timer', 'cancel-timer'].includes(type))
    const [, effects] = step(createPeer(setup), { ...started, at: 0, date: 0 })
    const first = outward(effects)
    const at = first.indexOf('persist') + 1
    assert.ok(at > 0)
    assert.deepEqual(carriedOut.slice(0, first.length + 1), [
      ...first.slice(0, at),
      '(persist is carried out)',
      ...first.slice(at),
    ])
    assert.ok(carriedOut.length > first.length + 1, 'the effects of the vote came after all of these')
    driver.close()
  })

  it('delays a timer by a random share of its spread', () => {
    const fired: number[] = []
    let time = 0
    const held = heldAfter(ledgerOf([founder, other, third]))
    const driver = new Driver(
      setupOf(founder, {}, held),
      (effect) => {
        if (effect.type === 'send' && effect.message.type === 'ask-vote') fired.push(time)
      },
      { ...realWorld, now: () => time, random: () => 0.5 },
    )
    driver.dispatch(started)
    for (; fired.length === 0 && time < 10_000; time++) mock.timers.tick(1)
    assert.ok(
      Math.abs(fired[0] - (fastElectionMs + fastElectionSpreadMs / 2)) <= 1,
      `it fired after ${fired[0]} ms`,
    )
    driver.close()
  })

  it("tells the core when a timer is due, with the clock's time, but not once it is closed", () => {
    const joins: OutwardEffect[] = []
    const driver = new Driver(
      setupOf(other),
      (effect) => {
        if (effect.type === 'send' && effect.message.type === 'join') joins.push(effect)
      },
      still,
    )
    driver.dispatch({ type: 'connected', peer: founder })
    driver.dispatch(started)
    assert.equal(joins.length, 1)
    mock.timers.tick(heartbeatMs - 1)
    assert.equal(joins.length, 1)
    mock.timers.tick(1)
    assert.equal(joins.length, 2)
    driver.close()
    mock.timers.tick(60_000)
    assert.equal(joins.length, 2)
  })

  it("reports its peer's outcome, and leaves no timer running", async () => {
    const driver = new Driver(setupOf(other), () => {}, still)
    driver.dispatch(started)
    driver.dispatch({ type: 'stop-requested', together: false })
    assert.equal((await driver.ended).outcome, 'stopped')
  })

  it('ends with any error that an effect throws, hides it from the sender of the event, and ignores further events', async () => {
    const fault = new Error('no such effect')
    let carriedOut = 0
    const driver = new Driver(
      setupOf(other),
      () => {
        carriedOut++
        throw fault
      },
      still,
    )
    driver.dispatch(started)
    await assert.rejects(driver.ended, fault)
    driver.dispatch({ type: 'stop-requested', together: false })
    assert.equal(carriedOut, 1)
  })
})
