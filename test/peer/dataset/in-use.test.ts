// A stored run goes on with a dataset that a new run would be refused for.

import assert from 'node:assert/strict'
import { loadDataset } from '../../../src/peer/dataset/load-dataset.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import { withFiles } from '../../data/files.js'

describe('A dataset of which half cannot be read', () => {
  const files = {
    'notes.txt': 'One goose follows another.\n'.repeat(400),
    'old.doc': Buffer.from('\xd0\xcf\x11\xe0'.padEnd(10_000, '\0'), 'latin1'),
  }
  const run = runSchema.parse({ data: { shards: 1 }, model: { context: 16 } })

  it('is refused, unless a run has begun on it', () =>
    withFiles(files, async (folder) => {
      await assert.rejects(loadDataset(run, folder), /1 of the 2 files .* cannot be read/)
      assert.ok((await loadDataset(run, folder, undefined, { isInUse: true })).tokens.train.length > 9_000)
    }))
})
