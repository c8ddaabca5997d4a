// `run.recipe` in a swarm file: what counts as set by the user, the inner optimizer, and what is refused.

import assert from 'node:assert/strict'
import { pacingOf } from '../../../src/protocol/outer/pacing.js'
import { canonicalJson } from '../../../src/protocol/swarmfile/canonical-json.js'
import { parseSwarmFile } from '../../../src/protocol/swarmfile/parse.js'
import { problemsWith, small } from './swarm-files.js'

const runWith = (...set: string[]) => parseSwarmFile(small, 'test.yaml', ['run.recipe=auto', ...set]).run

describe('A swarm file with a recipe', () => {
  it('lists what the user set, even if it equals a default', () => {
    assert.deepEqual(runWith().given, [])
    const { given } = runWith('run.localSteps=30', 'run.outer={ momentum: 0.9 }', 'run.inner.batch=4')
    assert.deepEqual(given, ['inner.batch', 'localSteps', 'outer.momentum'])
  })

  it('means the same when it is written out with all defaults and read again', () => {
    const file = parseSwarmFile(small, 'test.yaml', ['run.recipe=auto', 'run.localSteps=7', 'run.replicas=2'])
    const { density: _, ...compression } = file.run.compression
    const again = parseSwarmFile(JSON.stringify({ ...file, run: { ...file.run, compression } }), 'again.yaml')
    assert.deepEqual(again.run, file.run)
  })

  const methods: [string, string[], string][] = [
    ['a small model', [], 'muon'],
    ['a small trained model', ['run.warmStart=runs/trio'], 'muon'],
    ['a batch so small that its steps would take over twice as long', ['run.inner.batch=1'], 'adamw'],
    ['a large trained model', ['run.model={ kind: llama, preset: smol-135m }', 'run.warmStart=x'], 'adamw'],
    ['a model without blocks', ['run.model.kind=mlp'], 'adamw'],
    ['a user who asks for the default', ['run.inner.method=adamw'], 'adamw'],
  ]
  for (const [what, set, method] of methods)
    it(`takes ${method} for ${what}`, () => assert.equal(runWith(...set).inner.method, method))

  it('ends rounds at a time, unless the user asks for rounds of another kind', () => {
    assert.deepEqual([runWith(), runWith('run.align=true')].map(pacingOf), ['timed', 'timed'])
    for (const set of [
      'run.align=false',
      'run.dylu=false',
      'run.grace=all',
      'run.grace=2',
      'run.roundsAhead=1',
    ])
      assert.equal(pacingOf(runWith(set)), set === 'run.grace=all' ? 'synchronous' : 'counted', set)
  })

  it('needs no shard for each peer', () => {
    assert.equal(runWith('run.data.shards=1').data.shards, 1)
    assert.match(
      problemsWith(small, ['run.recipe=off', 'run.data.shards=1']),
      /each needs a shard of its own/,
    )
  })
})

describe('A swarm file without a recipe', () => {
  it('gets no new keys, which would change the id of its run', () => {
    const run = JSON.parse(canonicalJson(parseSwarmFile(small, 'test.yaml', ['run.recipe=off']).run))
    assert.deepEqual(['recipe' in run, 'given' in run, 'feedback' in run.compression], [false, false, false])
    assert.equal(run.inner.method, 'adamw')
  })

  it('is refused if its error feedback decays while workers continue from it', () => {
    for (const other of ['run.roundsAhead=1', 'run.apart=train', 'run.fragments.count=2'])
      assert.match(
        problemsWith(small, ['run.compression.feedback=0.95', other]),
        /feedback: 0.95 cannot be combined with run\./,
      )
  })
})
