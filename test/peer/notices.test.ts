// What a peer says while it starts.
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { preparingEngine, withNotices } from '../../src/peer/notices.js'

describe('A part of the start', () => {
  beforeEach(() => {
    mock.timers.enable({ apis: ['setInterval', 'Date'] })
    mock.method(performance, 'now', () => Date.now())
  })
  afterEach(() => mock.reset())

  it('is named every ten seconds for as long as it takes', async () => {
    const said: string[] = []
    let finish = () => {}
    const work = new Promise<void>((resolve) => {
      finish = resolve
    })
    const done = withNotices({ warn: (text) => said.push(text) }, preparingEngine(123_900_000), work)
    for (const ms of [10_000, 10_000, 9_000]) mock.timers.tick(ms)
    finish()
    await done
    mock.timers.tick(60_000)
    assert.deepEqual(said, [
      'Still preparing the engine for 124M parameters (10 s so far).',
      'Still preparing the engine for 124M parameters (20 s so far).',
    ])
  })

  it('is named once a minute if it takes long', () => {
    const warn = mock.fn()
    void withNotices({ warn }, 'writing', new Promise(() => {}))
    for (let tick = 0; tick < 18; tick++) mock.timers.tick(10_000)
    assert.deepEqual(
      warn.mock.calls.map(({ arguments: [text] }) => Number(/\d+/.exec(text))),
      [10, 20, 30, 60, 120, 180],
    )
  })

  it('is no longer named once it has failed', async () => {
    const warn = mock.fn()
    await assert.rejects(
      withNotices({ warn }, 'writing', Promise.reject(new Error('the disk is full'))),
      /full/,
    )
    mock.timers.tick(60_000)
    assert.equal(warn.mock.callCount(), 0)
  })
})
