// `run.recipe` in a swarm file: what counts as set by the user, the inner optimizer, and what is refused.

import assert from 'node:assert/strict'
import { stepCost } from '../../../src/protocol/inner/muon-work.js'
import { planEpochs, withWhitening } from '../../../src/protocol/recipe/epochs.js'
import { pacingOf } from '../../../src/protocol/recipe/pacing.js'
import { innerRate } from '../../../src/protocol/recipe/tuning.js'
import { parseSwarmFile } from '../../../src/protocol/swarmfile/parse.js'
import type { RunConfig } from '../../../src/protocol/swarmfile/run-schema.js'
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

  describe('and Muon for adapters', () => {
    const tuned = (...set: string[]) =>
      runWith('run.model={ kind: llama, preset: smol-135m }', 'run.warmStart=x', 'run.adapter={}', ...set)
    const muon = 'run.inner.method=muon'
    const settingsOf = (run: RunConfig) => [
      run.inner.beta1,
      innerRate({ run, parameters: 5e6, tokensPerStep: 200, newData: 'answers' }, 60),
    ]

    it('gets less momentum and a higher learning rate than with AdamW, unless the user sets them', () => {
      assert.deepEqual(settingsOf(tuned()), [0.9, 1e-3])
      assert.deepEqual(settingsOf(tuned(muon)), [0.6, 7e-3])
      assert.deepEqual(
        settingsOf(tuned(muon, 'run.inner.beta1=0.9', 'run.inner.learningRate=2e-3')),
        [0.9, 2e-3],
      )
    })

    it('gets three epochs or about 50 steps, but never more than with AdamW', () => {
      const epochs = [2, 10, 18, 29, 100, 1000].map(
        (steps) => withWhitening(planEpochs(steps, 10, true)).auto,
      )
      assert.deepEqual(epochs, [8, 5, 3, 3, 3, 1])
    })

    it('does not emulate the cost of orthogonalizing whole matrices', () =>
      assert.equal(stepCost(tuned(muon)), 1))
  })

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
    assert.match(problemsWith(small, ['run.data.shards=1']), /each needs a shard of its own/)
  })

  it('is refused with a hierarchy, with a remedy that works', () => {
    const set = ['run.recipe=auto', 'run.hierarchy.contributions=2']
    const [, remedy] = /needs one leader .* --set (\S+)/.exec(problemsWith(small, set)) ?? assert.fail()
    assert.equal(parseSwarmFile(small, 'test.yaml', [...set, remedy]).run.recipe, undefined)
  })
})

describe('A swarm file without a recipe', () => {
  it('gets no new keys, which would change the id of its run', () => {
    const { run } = parseSwarmFile(small, 'test.yaml')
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
