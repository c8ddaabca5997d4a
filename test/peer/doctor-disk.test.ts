// The room that `skein doctor` asks for.
import assert from 'node:assert/strict'
import { storedBy } from '../../src/peer/doctor/disk.js'
import { minParametersOnDisk } from '../../src/protocol/outer/memory.js'
import { runConfig } from '../protocol/swarm/swarms.js'

describe('What a replica stores', () => {
  /** In copies of the parameters. */
  function copies(parameters: number, codec: string): Record<string, number> {
    const changes = { outer: { method: 'delayed-nesterov' }, checkpoints: { everyVersions: 12, keep: 3 } }
    const stored = storedBy(runConfig({ ...changes, compression: { codec } }), parameters)
    return Object.fromEntries(stored.map(({ what, bytes }) => [what, Math.round(bytes / 4 / parameters)]))
  }

  it('includes the contributions since the previous snapshot', () => {
    assert.deepEqual(copies(1000, 'fp32'), {
      '3 snapshots': 9,
      '13 checkpoints': 13,
      '26 contributions': 26,
      '2 rounds': 10,
    })
  })

  it('includes the temporary files of a large model, whose rounds are small', () => {
    assert.deepEqual(copies(minParametersOnDisk, 'int4'), {
      '3 snapshots': 9,
      '13 checkpoints': 13,
      '26 contributions': 3,
      '2 rounds': 0,
      "the optimizer's state": 4,
      '20 temporary copies of the model': 20,
    })
  })

  it('includes more contributions of a large model if they are smaller, as its snapshots are then rarer', () => {
    assert.equal(copies(minParametersOnDisk, 'int2')['50 contributions'], 4)
  })
})
