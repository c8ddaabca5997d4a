// Peers with a model so large that the run's state is kept in files: joining, leaving and resuming.

import assert from 'node:assert/strict'
import { realpath, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { wholeOf } from '../../src/base/vectors.js'
import { checkpointVector } from '../../src/peer/checkpoints/checkpoint-file.js'
import { roundFiles } from '../../src/peer/store/round-files.js'
import { peerPaths, runPaths } from '../../src/peer/store/run-paths.js'
import { readSafetensors } from '../../src/peer/store/safetensors-file.js'
import { versionPath } from '../../src/peer/store/versioned-files.js'
import { minParametersOnDisk, thetasKept } from '../../src/protocol/outer/memory.js'
import { endless, Nest, ticketOf, tinySwarm } from './peers.js'
import { openFiles } from './store/folders.js'

describe('A run with a large model', () => {
  const nest = new Nest()
  beforeEach(() => nest.open())
  afterEach(() => nest.close())
  // Just above minParametersOnDisk.
  const model = { preset: 'nano', width: 608, heads: 16, layers: 1 }

  it('keeps no earlier versions on a peer that is alone', async function () {
    if (process.platform !== 'linux') this.skip()
    const changes = { model, compression: { codec: 'int4' }, outer: { bufferSize: 1 }, ...endless }
    const anser = nest.start({ name: 'anser', founder: true, swarm: tinySwarm(changes, ['anser']) })
    await anser.next('digest', ({ version }) => version === 1)
    const { vectors } = peerPaths(await realpath(nest.folder('anser')), 'anser')
    await anser.next('digest', ({ version }) => version === thetasKept)
    const { length } = openFiles().filter((path) => path.startsWith(vectors))
    // Theta and momentum before and after the step, and thetas that are being validated and saved.
    assert.ok(length >= 2 && length <= 6, `${length} files`)
  })

  it('provides its state to a replica that joins, and continues with it after a stop', async () => {
    const swarm = tinySwarm({ model, compression: { codec: 'int4' }, ...endless }, ['anser', 'branta'])
    const anser = nest.start({ name: 'anser', founder: true, swarm })
    const branta = nest.start({ name: 'branta', cluster: 'south', ...(await ticketOf(anser)) })
    const { parameters } = await anser.next('run-started')
    assert.ok(parameters >= minParametersOnDisk)
    const { version, stateDigest } = await branta.next('digest', (told) => told.version > 0)
    const same = await anser.next('digest', (told) => told.version === version)
    assert.equal(stateDigest, same.stateDigest)
    await branta.stop()
    await anser.stop()
    const last = anser.of('digest').at(-1)
    const again = nest.start({ name: 'anser', founder: true, swarm, resume: true })
    const { version: next } = await again.next('applied')
    assert.equal(next, (last?.version ?? 0) + 1)
  })

  it('reaches a worker as deltas, and ends on its disk with the bits that the leader has', async () => {
    const compression = { codec: 'int4', downlink: 'int4' }
    const rounds = { localSteps: 1, grace: 'all', startPeers: 2, stop: { versions: 12 } }
    const swarm = tinySwarm({ model: { ...model, context: 8 }, compression, ...rounds }, ['anser', 'branta'])
    const anser = nest.start({ name: 'anser', founder: true, swarm })
    const branta = nest.start({
      name: 'branta',
      cluster: 'south',
      role: 'worker',
      ...(await ticketOf(anser)),
    })
    await Promise.all([anser.ended, branta.ended])
    const [{ parameters }, { bytes }] = [await anser.next('run-started'), await anser.next('run-finished')]
    // At most the first and the last version, and six contributions and five deltas of 0.53 bytes per value.
    assert.ok(bytes.bulk < (2 * 4 + 11 * 0.54) * parameters, `${bytes.bulk / parameters} bytes per value`)
    const finalOf = async (name: string) =>
      wholeOf(
        (await checkpointVector(versionPath(runPaths(nest.folder(name)).checkpoints, 12))) ??
          assert.fail(name),
      )
    assert.deepEqual(await finalOf('branta'), await finalOf('anser'))
    assert.ok(!anser.of('warning').some(({ message }) => /Could not compress/.test(message)))
  })

  it("is trained by a worker from fetched files, which writes small rounds and keeps its optimizer's state over a stop", async () => {
    const changes = {
      model: { ...model, context: 8 },
      compression: { codec: 'int4' },
      localSteps: 1,
      ...endless,
    }
    const swarm = tinySwarm(changes, ['anser', 'branta'])
    const anser = nest.start({ name: 'anser', founder: true, swarm, engine: 'onnx-cpu' })
    const worker = {
      name: 'branta',
      cluster: 'south',
      role: 'worker',
      engine: 'onnx-cpu',
      ...(await ticketOf(anser)),
    } as const
    const { worker: folder } = peerPaths(nest.folder('branta'), 'branta')
    const ofWorker = () => anser.of('applied').filter((told) => told.worker === 'branta').length
    const updatesAfter = async (rounds: number, resume: boolean) => {
      const enough = ofWorker() + rounds
      const branta = nest.start({ ...worker, resume })
      await anser.next('applied', () => ofWorker() >= enough)
      await branta.stop()
      return Number(
        (await readSafetensors(join(folder, 'optimizer.safetensors'), false)).metadata.get('updates'),
      )
    }
    const first = await updatesAfter(4, false)
    assert.ok(first >= 4)
    const { parameters } = await anser.next('run-started')
    for (const { path } of await roundFiles(folder)) assert.ok((await stat(path)).size < parameters)
    // The first may be one from before the stop.
    assert.ok((await updatesAfter(2, true)) > first)
  })
})
