// A resumed run shows the loss curve of earlier sessions.
import assert from 'node:assert/strict'
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { withPreviousEvents } from '../../src/cli/supervisor/previous-events.js'
import { type TimeSpent, timeUses } from '../../src/protocol/wire/time-spent.js'
import { unseenSwarm } from '../../src/views/state/swarm-state.js'
import { at, runRecords } from '../views/records.js'

describe('Earlier events', () => {
  const folder = mkdtempSync(join(tmpdir(), 'skein-events-'))
  after(() => rmSync(folder, { recursive: true }))

  it('do not change the state if there are none', async () => {
    const state = unseenSwarm()
    assert.equal(await withPreviousEvents(state, folder), state)
  })

  it('restore the curve and counts of a resumed run, even if a line was cut short', async () => {
    const lines = runRecords(6).map((record) => JSON.stringify(record))
    const cut = '{"time":"2026-01-01T00:00:20.000Z","peer":"anser","type":"applied","vers'
    writeFileSync(join(folder, 'events.jsonl'), [...lines, cut].join('\n'))
    const state = await withPreviousEvents(unseenSwarm(), folder)
    assert.deepEqual([state.version, state.steps, state.training.length], [6, 60, 6])
    assert.deepEqual(state.validation, [
      { version: 0, loss: 5.5 },
      { version: 6, loss: 3.25 },
    ])
    assert.equal(state.startedMs, null)
  })

  it('keep the time that machines spent in earlier starts', async () => {
    const ms = Object.fromEntries(timeUses.map((use) => [use, 10])) as TimeSpent
    const machines = [{ name: 'anser', start: 1, ms }]
    writeFileSync(
      join(folder, 'events.jsonl'),
      JSON.stringify(at(1, 'anser', { type: 'time-spent', machines })),
    )
    assert.deepEqual((await withPreviousEvents(unseenSwarm(), folder)).timeSpent, machines)
  })
})
