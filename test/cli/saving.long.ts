// A peer's process that is asked to stop while saving is slow.
import assert from 'node:assert/strict'
import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { start, Workplace, withFakes } from './processes.js'

describe('A peer that is slow to save', () => {
  const place = new Workplace()
  after(() => place.remove())

  /** Sends a signal again and again until the peer has ended. */
  async function stoppedBy(signal: NodeJS.Signals) {
    const args = ['peer', place.swarm(['one']), '--name', 'one', '--out', signal]
    const running = start(withFakes, args, place.folder, { FAKE: 'slowToSave' })
    await running.shows('running')
    const repeating = setInterval(() => running.process.kill(signal), 100)
    const ended = await running.ended.finally(() => clearInterval(repeating))
    return { ...ended, isSaved: existsSync(join(place.folder, signal, 'saved')) }
  }

  it('finishes, however often a service manager asks it to stop', async () => {
    const { isSaved, stdout } = await stoppedBy('SIGTERM')
    assert.ok(isSaved, stdout)
    assert.doesNotMatch(stdout, /may not have finished saving/)
  })

  it('warns if a second Ctrl-C cuts it short', async () => {
    const { isSaved, stdout } = await stoppedBy('SIGINT')
    assert.ok(!isSaved)
    assert.match(stdout, /may not have finished saving/)
  })
})
