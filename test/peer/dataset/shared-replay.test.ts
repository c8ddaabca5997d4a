import assert from 'node:assert/strict'
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { PeerId } from '../../../src/base/ids.js'
import { fetchReplay, offeredReplay } from '../../../src/peer/dataset/shared-replay.js'
import { loadReplay, saveReplay } from '../../../src/peer/dataset/stored-replay.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'

describe("The founder's conversations for replay", () => {
  const [founder, worker] = ['founder', 'worker'] as PeerId[]
  const genesisOf = (run = {}) => ({ founder, run: runSchema.parse(run) })
  const setup = {
    weight: 0.3,
    script: { count: 1, seed: 1, start: [0], length: 3, ends: [] },
    row: { slots: 8, targets: 4, replay: { targets: 3, width: 2 } },
  }
  const written = { tokens: Int32Array.of(-1, -5, 7, 9), means: Float32Array.of(0.1, 0.2, 0.3, 0.4) }
  function fetched(conversation = written, peers = [worker, founder]) {
    const fetch = async (_: unknown, donors: readonly PeerId[]) =>
      offeredReplay(genesisOf(), { self: donors[0] }, [conversation]) ?? assert.fail()
    return fetchReplay(genesisOf(), { peers: () => peers, fetch }, setup, 10)
  }

  it('reach a joiner unchanged, if it is connected to the founder', async () => {
    assert.deepEqual(await fetched(), [written])
    assert.equal(await fetched(written, [worker]), undefined)
  })

  it('are not offered in a private run, or if they are only a share', () => {
    for (const run of [{ data: { at: 'home' } }, { startPeers: 2 }])
      assert.equal(offeredReplay(genesisOf(run), { self: founder }, [written]), null)
  })

  it('are stored for a resume, unless the run needs others or the file is damaged', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'skein-replay-'))
    const path = join(folder, 'replay')
    assert.equal(await loadReplay(path, setup, 10), undefined)
    await saveReplay(path, setup, [written])
    assert.deepEqual(await loadReplay(path, setup, 10), [written])
    assert.equal(await loadReplay(path, { ...setup, script: { ...setup.script, count: 2 } }, 10), undefined)
    appendFileSync(path, '!')
    assert.equal(await loadReplay(path, setup, 10), undefined)
    rmSync(folder, { recursive: true })
  })

  it('are not taken if they do not fit the model', async () => {
    for (const wrong of [
      { tokens: Int32Array.of(-1, -5, 7, 10) },
      { tokens: Int32Array.of(-1, -1, -5, 7, 9) },
      { means: Float32Array.of(0.1, 0.2) },
      { means: Float32Array.of(0.1, 0.2, 0.3, Number.NaN) },
    ])
      assert.equal(await fetched({ ...written, ...wrong }), undefined)
  })
})
