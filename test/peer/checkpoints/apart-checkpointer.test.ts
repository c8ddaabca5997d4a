// The checkpoint of a model that a peer trains without a leader.

import assert from 'node:assert/strict'
import { mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { ApartCheckpointer } from '../../../src/peer/checkpoints/apart-checkpointer.js'
import { apartPath } from '../../../src/peer/checkpoints/checkpoints.js'
import type { CheckpointedRun } from '../../../src/peer/checkpoints/run-checkpoints.js'
import { layOut } from '../../../src/protocol/vectors/layout.js'
import { runConfig } from '../../protocol/swarm/swarms.js'
import { withRoomFor } from '../store/folders.js'

const trained = { since: 4, ran: 900, steps: 60, rounds: 2 }
const model = { vocabulary: 256, layout: layOut([{ name: 'w', shape: [2], decayed: true }]) }

describe('The checkpointer for training without a leader', () => {
  let folder = ''
  let now = 0
  const warnings: string[] = []
  const checkpointerOf = (id = 'ab') => {
    const run = { id, genesis: { run: runConfig(), data: {} }, figures: { model }, tokenizer: null, folder }
    return new ApartCheckpointer(
      run as unknown as CheckpointedRun,
      'bob',
      (message) => warnings.push(message),
      () => now++,
    )
  }
  beforeEach(async () => {
    folder = await mkdtemp(join(tmpdir(), 'skein-'))
    warnings.length = 0
  })
  afterEach(() => rm(folder, { recursive: true, force: true }))

  it('restores the model after a restart, but not once the run has merged it', async () => {
    const checkpointer = checkpointerOf()
    await checkpointer.keep(Float32Array.of(1, 2), trained)
    await checkpointer.keep(Float32Array.of(3, 4), { ...trained, steps: 90, rounds: 3 })
    await checkpointer.close()
    const again = checkpointerOf()
    await again.restore()
    assert.deepEqual(again.trained, { ...trained, steps: 90, rounds: 3 })
    assert.deepEqual(await again.position(), Float32Array.of(3, 4))
    assert.match(
      again.unmergedWarning() ?? '',
      /the 90 steps that this peer trained without a leader.* is in .*apart-bob\.safetensors\.$/,
    )
    await again.forget()
    assert.equal(again.unmergedWarning(), null)
    const after = checkpointerOf()
    await after.restore()
    assert.equal(after.trained, null)
    await assert.rejects(after.position(), /has not trained without a leader/)
    assert.deepEqual(warnings, [])
  })

  it('retries a failed write when it is closed', async () => {
    const checkpointer = checkpointerOf()
    await withRoomFor(0, () => checkpointer.keep(Float32Array.of(1, 2), trained))
    assert.match(warnings.join(), /only in memory: .*the disk is full/)
    await checkpointer.close()
    const again = checkpointerOf()
    await again.restore()
    assert.deepEqual(again.trained, trained)
  })

  it('ignores a file that is damaged or belongs to a different run, with a warning', async () => {
    const checkpointer = checkpointerOf('other')
    await checkpointer.keep(Float32Array.of(1, 2), trained)
    const path = apartPath(folder, 'bob')
    const other = checkpointerOf()
    await other.restore()
    assert.equal(other.trained, null)
    await writeFile(path, (await readFile(path)).subarray(0, 40))
    await other.restore()
    assert.equal(other.trained, null)
    assert.equal(warnings.length, 2)
    assert.match(warnings[0], /belongs to a different run/)
    assert.match(warnings[1], /Could not restore/)
  })
})
