// A real peer continues a finished run, whose model has to outlast the later checkpoints.
import assert from 'node:assert/strict'
import { markedBest } from '../../../src/peer/checkpoints/best-checkpoint.js'
import { loadTrainedModel } from '../../../src/peer/checkpoints/trained-model.js'
import { runPaths } from '../../../src/peer/store/run-paths.js'
import { listVersions } from '../../../src/peer/store/versioned-files.js'
import type { OpenTrainer } from '../../../src/training/engine/threads/thread-trainer.js'
import { openFakeTrainer } from '../fake-trainer.js'
import { Nest, tinySwarm } from '../peers.js'

describe('A finished run that is extended', () => {
  const nest = new Nest()
  beforeEach(() => nest.open())
  afterEach(() => nest.close())

  const checkpoints = () => runPaths(nest.folder('anser')).checkpoints
  const stored = async () => (await listVersions(checkpoints())).map(({ version }) => version)

  /**
   * Trains up to a version.
   *
   * @param losses of the validations in turn, of which the last is repeated
   * @param slowUntil no validation ends before this version exists
   */
  async function trainTo(versions: number, resume: boolean, losses: readonly number[], slowUntil = 0) {
    const open: OpenTrainer = async (...asked) => {
      let validations = 0
      return {
        ...(await openFakeTrainer(...asked)),
        evaluate: async () => {
          if (slowUntil > 0) await peer.next('digest', ({ version }) => version >= slowUntil)
          return { loss: losses[validations++] ?? losses.at(-1), tokens: 1 }
        },
      }
    }
    const run = {
      stop: { versions: 7 },
      checkpoints: { keep: 1, older: 0 },
      validation: { everyVersions: 4 },
    }
    const options = { name: 'anser', founder: true, swarm: tinySwarm(run, ['anser']) }
    const peer = nest.start({ ...options, resume, stopAfter: versions }, undefined, open)
    assert.equal((await peer.ended).kind, 'finished')
    return peer
  }

  it('keeps the model of each end, although a later one is better', async () => {
    await trainTo(7, false, [3, 2, 1])
    const { theta } = await loadTrainedModel(nest.folder('anser'))
    await trainTo(15, true, [0.5])
    await trainTo(25, true, [0.25])
    assert.deepEqual(await stored(), [25, 15, 7])
    assert.deepEqual((await loadTrainedModel(nest.folder('anser'), 7)).theta, theta)
  })

  it('takes its finished model for the best even if training is ahead of that validation', async () => {
    await trainTo(7, false, [3, 2, 1])
    const peer = await trainTo(21, true, [1, 1.5], 9)
    assert.equal((await markedBest(checkpoints()))?.version, 7)
    assert.doesNotMatch(
      peer
        .of('warning')
        .map(({ message }) => message)
        .join('\n'),
      /Could not/,
    )
  })

  it('still has its finished model as the best if the loss rises', async () => {
    await trainTo(7, false, [3, 2, 1])
    const peer = await trainTo(21, true, [1, 1.5])
    const warnings = peer.of('warning').map(({ message }) => message)
    assert.equal((await markedBest(checkpoints()))?.version, 7, warnings.join('\n'))
    assert.deepEqual(await stored(), [21, 7])
    assert.match(warnings.join('\n'), /has risen from 1\.000 at version 7 .*Version 7 is kept/)
    assert.doesNotMatch(warnings.join('\n'), /Could not/)
  })
})
