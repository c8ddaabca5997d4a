// Resuming a run whose swarm file has changed.
import assert from 'node:assert/strict'
import { peerId } from '../../../src/base/ids.js'
import { foundRun } from '../../../src/peer/join/founding.js'
import { withOriginalConfig } from '../../../src/peer/join/resuming.js'
import { parseSwarmFile } from '../../../src/protocol/swarmfile/parse.js'

const file = (run: string, set: readonly string[] = []) =>
  parseSwarmFile(
    `name: x\nclusters: [{ name: a }]\npeers: [{ name: one, cluster: a }]\nrun: ${run}\n`,
    'x.yaml',
    set,
  )
const genesis = foundRun(
  file('{ localSteps: 5, stop: { versions: 9 }, data: { corpus: book.txt } }'),
  { vocabulary: 256 } as never,
  {},
  peerId('id-one'),
)

describe('A resumed run', () => {
  it('keeps its original configuration, and reports what has changed in its file', () => {
    const { swarm, note } = withOriginalConfig(
      genesis,
      file('{ localSteps: 7, stop: { versions: 20 }, data: { corpus: /there/book.txt } }'),
      [],
    )
    assert.match(
      note ?? '',
      /changed since the run was founded.*localSteps is 5 in the run and 7 in the file/,
    )
    assert.deepEqual([swarm.run.localSteps, swarm.run.stop], [5, { versions: 9 }])
    assert.equal(swarm.run.data.corpus, '/there/book.txt')
    assert.equal(
      withOriginalConfig(genesis, file('{ localSteps: 5, data: { corpus: book.txt } }'), []).note,
      null,
    )
  })

  it('accepts a different stop rule, and settings that are not part of the run', () => {
    const set = ['run.stop.versions=30', 'run.localSteps=5', 'peers.0.slowdown=2']
    const { swarm } = withOriginalConfig(
      genesis,
      file('{ localSteps: 7, data: { corpus: book.txt } }', set),
      set,
    )
    assert.deepEqual([swarm.run.stop, swarm.peers[0].slowdown], [{ versions: 30 }, 2])
  })

  it('rejects options that would change the run, and gives the alternative', () => {
    const set = ['run.inner.batch=3']
    assert.throws(
      () => withOriginalConfig(genesis, file('{ localSteps: 5 }', set), set, () => 'start anew'),
      {
        message: /--set run\.inner\.batch=3: the run in this folder leaves that to the recipe/,
        remedy: 'start anew',
      },
    )
  })
})
