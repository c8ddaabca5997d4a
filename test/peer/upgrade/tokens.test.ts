// Which stored runs have their tokens compared when they are resumed.
import assert from 'node:assert/strict'
import { readSwarmFile } from '../../../src/peer/options/swarm-source.js'
import { mayBeReadDifferently } from '../../../src/peer/upgrade/tokens.js'
import type { Genesis } from '../../../src/protocol/swarmfile/genesis.js'

describe('A stored run on the built-in text', () => {
  it('is checked only if it has its own tokenizer, whose end token may be another now', () => {
    const { run } = readSwarmFile('solo', [])
    const isChecked = (data: object) => mayBeReadDifferently('no-folder', { run, data } as Genesis)
    assert.deepEqual([isChecked({}), isChecked({ tokenizer: 'a'.repeat(64) })], [false, true])
  })
})
