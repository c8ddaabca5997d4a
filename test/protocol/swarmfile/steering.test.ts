import assert from 'node:assert/strict'
import { withValues } from '../../../src/protocol/swarmfile/fitted.js'
import type { Genesis } from '../../../src/protocol/swarmfile/genesis.js'
import { parseSwarmFile } from '../../../src/protocol/swarmfile/parse.js'
import { changedKeys, withSettings } from '../../../src/protocol/swarmfile/steering.js'

const file = 'name: x\nrun: { checkpoints: { keep: 5 } }\nclusters: [{ name: a }]\ndevices: { count: 1 }'
const runWith = (set: readonly string[]) => parseSwarmFile(file, 'x.yaml', set).run

describe('The settings of a run that has begun', () => {
  /** The recipe has raised its batch size. */
  const genesis = {
    run: withValues(runWith([]), { 'inner.batch': 24 }),
    written: { 'inner.batch': 8 },
    data: {},
  } as Genesis
  const changed = (founded: Genesis, ...typed: string[]) => changedKeys(founded, runWith(typed), typed)

  it('do not change if the first command is given again, or if only the file has changed', () => {
    assert.deepEqual(changed(genesis, 'run.checkpoints.keep=5'), [])
    assert.deepEqual(changedKeys(genesis, runWith(['run.checkpoints.keep=9']), ['run.stop.versions=9']), [])
  })

  it('change with a value that equals a default which the recipe had replaced', () => {
    const typed = ['run.inner={learningRate: 0.003, batch: 8}']
    const keys = changed(genesis, ...typed)
    assert.deepEqual(keys, ['inner.learningRate', 'inner.batch'])
    const next = withSettings(genesis, runWith(typed), keys)
    assert.deepEqual(
      [next.run.inner.batch, next.written, next.run.given],
      [8, {}, ['inner.batch', 'inner.learningRate']],
    )
    assert.deepEqual(changed(next, ...typed), [])
    assert.deepEqual(changed(next, 'run.inner.learningRate=null'), ['inner.learningRate'])
  })

  it('keep the batch size that rows of conversations were fitted to', () => {
    assert.deepEqual(changed({ ...genesis, data: { packing: {} } } as Genesis, 'run.inner.batch=2'), [])
  })
})
