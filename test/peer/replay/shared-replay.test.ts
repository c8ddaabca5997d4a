import assert from 'node:assert/strict'
import { appendFileSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import type { PeerId } from '../../../src/base/ids.js'
import { generateUntilOvertaken } from '../../../src/peer/replay/prepare-replay.js'
import { expectedSteps } from '../../../src/peer/replay/replay-setup.js'
import { fetchFinishedReplay, fetchReplay, offeredReplay } from '../../../src/peer/replay/shared-replay.js'
import { loadReplay, saveReplay } from '../../../src/peer/replay/stored-replay.js'
import type { ReplaySample } from '../../../src/protocol/inner/packed-row.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'

describe('The conversations for replay', () => {
  const [founder, worker] = ['founder', 'worker'] as PeerId[]
  const genesisOf = (run = {}) => ({ founder, run: runSchema.parse(run) })
  const setup = {
    weight: 0.3,
    scripts: [{ count: 1, seed: 1, start: [0], length: 3, ends: [] }],
    row: { slots: 8, targets: 4, replay: { targets: 3, width: 2 } },
  }
  const written = { tokens: Int32Array.of(-1, -5, 7, 9), means: Float32Array.of(0.1, 0.2, 0.3, 0.4) }
  function fetched(conversation = written, peers = [worker, founder]) {
    const fetch = async () => offeredReplay(genesisOf(), [conversation]) ?? assert.fail()
    return fetchReplay(genesisOf(), { peers: () => peers, fetch }, setup, 10)
  }

  it('reach a joiner unchanged, if it is connected to the founder', async () => {
    assert.deepEqual(await fetched(), [written])
    const rounded = { ...written, int8: 'full' }
    assert.deepEqual(await fetched(rounded), [rounded])
    assert.equal(await fetched(written, [worker]), undefined)
  })

  it('cause no warning if the founder has generated none', async () => {
    const mesh = {
      peers: () => [founder],
      fetch: async () => offeredReplay(genesisOf(), []) ?? assert.fail(),
    }
    assert.equal(await fetchReplay(genesisOf(), mesh, setup, 10, assert.fail), undefined)
  })

  it('are as many for a run that ends at a time as for one with automatic epochs', () => {
    const { run } = genesisOf({ inner: { batch: 1 }, adapter: {} })
    const stepsWith = (stop: object) => expectedSteps({ ...run, stop }, 30_000, { rows: 29, answerTokens: 9 })
    assert.deepEqual([{ until: '2030-01-01T00:00:00Z' }, { steps: 30_000 }].map(stepsWith), [5 * 29, 30_000])
  })

  it('are not offered in a federated run', () => {
    assert.equal(offeredReplay(genesisOf({ data: { at: 'home' } }), [written]), null)
  })

  it('are not fetched at the start by peers that each generate a share', async () => {
    const mesh = { peers: () => [founder], fetch: () => assert.fail() }
    assert.equal(await fetchReplay(genesisOf({ startPeers: 2 }), mesh, setup, 10), undefined)
  })

  /** Generates in 100 forward passes, while the second of two other peers finishes after 10 of them. */
  async function race(msPerPass: number) {
    const own = { ...written, tokens: Int32Array.of(-1, -5, 7, 8) }
    let passes = 0
    let isCutShort = false
    let inUse: readonly ReplaySample[] = []
    const trainer = {
      cutShort: () => {
        isCutShort = true
      },
      prepareReplay: async (onShare: (done: number) => void, given?: readonly ReplaySample[]) => {
        while (given === undefined && passes < 100 && !isCutShort) await setImmediate(onShare(++passes / 100))
        inUse = given ?? [own]
        return inUse
      },
    }
    const fetch = async (_: unknown, [donor]: readonly PeerId[]) =>
      offeredReplay(genesisOf(), donor === worker && passes >= 10 ? [written, own] : []) ?? assert.fail()
    const ask = () => fetchFinishedReplay({ fetch }, [founder, worker], setup, 10)
    const result = await generateUntilOvertaken(
      trainer,
      () => {},
      ask,
      () => passes * msPerPass,
    )
    assert.deepEqual(result, inUse)
    return { passes, conversations: result.length }
  }

  it('come from the first machine to finish, unless this one is nearly done', async () => {
    assert.deepEqual(await race(10_000), { passes: 10, conversations: 2 })
    assert.deepEqual(await race(200), { passes: 100, conversations: 1 })
  })

  it('are stored for a resume, unless the run needs others or the file is damaged', async () => {
    const folder = mkdtempSync(join(tmpdir(), 'skein-replay-'))
    const path = join(folder, 'replay')
    assert.equal(await loadReplay(path, setup, 10), undefined)
    await saveReplay(path, setup, [written])
    assert.deepEqual(await loadReplay(path, setup, 10), [written])
    assert.equal(
      await loadReplay(path, { ...setup, scripts: [{ ...setup.scripts[0], count: 2 }] }, 10),
      undefined,
    )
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
