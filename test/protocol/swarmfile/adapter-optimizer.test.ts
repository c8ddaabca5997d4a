// Which optimizer the recipe chooses for adapters, and the settings that follow from it.

import assert from 'node:assert/strict'
import { stepCost } from '../../../src/protocol/inner/muon-work.js'
import { epochPlanOf } from '../../../src/protocol/recipe/epochs.js'
import { batchShares } from '../../../src/protocol/recipe/global-batch.js'
import { chooseAdapterOptimizer } from '../../../src/protocol/recipe/optimizer.js'
import { innerRate } from '../../../src/protocol/recipe/plan.js'
import { defaultSteps } from '../../../src/protocol/recipe/round-length.js'
import { tuningFor } from '../../../src/protocol/recipe/tuning.js'
import { withValues } from '../../../src/protocol/swarmfile/fitted.js'
import type { Packing } from '../../../src/protocol/swarmfile/genesis.js'
import { parseSwarmFile } from '../../../src/protocol/swarmfile/parse.js'
import type { RunConfig } from '../../../src/protocol/swarmfile/run-schema.js'
import { small } from './swarm-files.js'

const fineTune = [
  'recipe=auto',
  'model={ kind: llama, preset: smol-135m }',
  'warmStart=x',
  'adapter={}',
  'startPeers=1',
]
const runWith = (...set: string[]) =>
  parseSwarmFile(
    small,
    'test.yaml',
    [...fineTune, ...set].map((one) => `run.${one}`),
  ).run

const facts: Packing = { context: 64, conversations: 240, heldOut: 15, answerTokens: 10, rows: 30 }
const labels: Packing = { ...facts, labels: true, rows: 100 }

function fitted(packing: Packing | undefined, ...set: string[]): RunConfig {
  const run = runWith(...set)
  return withValues(run, chooseAdapterOptimizer(run, packing, 1, 4.6))
}

describe('The optimizer of adapters', () => {
  const datasets: [string, Packing | undefined, string][] = [
    ['facts', facts, 'muon'],
    ['very few facts', { ...facts, rows: 3 }, 'muon'],
    ['labels', labels, 'muon'],
    ['thousands of short answers', { ...facts, rows: 300 }, 'adamw'],
    ['long answers', { ...facts, answerTokens: 100 }, 'adamw'],
    ['plain text', undefined, 'adamw'],
  ]
  for (const [what, packing, method] of datasets)
    it(`is ${method} for ${what}`, () => assert.equal(fitted(packing).inner.method, method))

  for (const set of [
    'inner.method=adamw',
    'inner.learningRate=1e-3',
    'inner.weightDecay=0.1',
    'inner.beta2=0.99',
    'outer.momentum=0.5',
    'adapter.rank=4',
    'adapter.rank=64',
    'stop.versions=10',
    'data.at=home',
  ])
    it(`stays AdamW with run.${set}`, () => assert.deepEqual(fitted(facts, set), runWith(set)))

  it('stays AdamW for labels if more than four machines start together', () =>
    assert.deepEqual(
      [fitted(facts, 'startPeers=5'), fitted(labels, 'startPeers=4'), fitted(labels, 'startPeers=5')].map(
        ({ inner }) => inner.method,
      ),
      ['muon', 'muon', 'adamw'],
    ))

  it('counts machines that the settings do not await, such as those of --hosts', () =>
    assert.deepEqual(chooseAdapterOptimizer(runWith(), labels, 1, 4.6, 5), {}))

  it('stays AdamW if the frozen weights are small, or were not measured', () => {
    for (const gain of [0.62, undefined])
      assert.deepEqual(chooseAdapterOptimizer(runWith(), facts, 1, gain), {})
  })
})

describe('Adapters with Muon', () => {
  const muon = 'inner.method=muon'
  const modelOf = (run: RunConfig) =>
    ({ run, parameters: 5e6, tokensPerStep: 200, newData: 'answers' }) as const
  const settingsOf = (run: RunConfig) => [run.inner.beta1, innerRate(modelOf(run), 40)]

  it('get less momentum and a higher learning rate than with AdamW, unless the user sets them', () => {
    assert.deepEqual(settingsOf(runWith()), [0.9, 1e-3])
    for (const run of [fitted(facts), fitted(undefined, muon)]) assert.deepEqual(settingsOf(run), [0.6, 5e-3])
    assert.deepEqual(
      settingsOf(fitted(facts, muon, 'inner.beta1=0.9', 'inner.learningRate=2e-3')),
      [0.9, 2e-3],
    )
  })

  it('get half the learning rate for four times the steps', () =>
    assert.equal(innerRate(modelOf(fitted(facts)), 240), 2.5e-3))

  it('get a learning rate in proportion to small frozen weights', () =>
    assert.equal(innerRate({ ...modelOf(fitted(facts)), weightGain: 0.8 }, 40), 1e-3))

  it('get three epochs (four for labels) or about 40 steps, but never more than with AdamW', () => {
    const epochsOf = (packing: Packing) =>
      [2, 10, 29, 100, 1_000].map((steps) => epochPlanOf(runWith(muon), steps, packing).auto)
    assert.deepEqual(epochsOf(facts), [8, 4, 3, 3, 1])
    assert.deepEqual(epochsOf(labels), [6, 4, 4, 4, 3])
  })

  it('make up for averaging a split batch by both learning rates, without momentum', () => {
    const tunings = [1, 2, 8].map((length) =>
      tuningFor({
        ...modelOf(fitted(facts, 'inner.split=true')),
        workers: Array.from({ length }, () => ({ speed: 1, overhead: 0, batch: 1 / length })),
        pause: 0,
        horizon: { by: 'epochs', done: 0, perRound: defaultSteps / 40 },
      }),
    )
    assert.deepEqual(
      tunings.map(({ outerRate, momentum, innerRate }) => [outerRate, momentum, innerRate]),
      [
        [1, 0, 5e-3],
        [1.6, 0, 6.2e-3],
        [1.6, 0, 9.3e-3],
      ],
    )
  })

  it('get as large a global batch as leaves 40 steps', () => {
    const splitting = { fixed: 0.2, conversations: 8, isWhitened: true }
    const shareOf = (batches: number) => batchShares([1, 1, 1, 1], batches, splitting)[0].share
    assert.deepEqual([80, 160].map(shareOf), [0.5, 1])
  })

  it('exchange a third as often as with AdamW in a short run on two machines, without more epochs', () => {
    const tunings = [muon, 'inner.method=adamw'].map((method) =>
      tuningFor({
        ...modelOf(runWith(method, 'inner.split=true', 'inner.overlap=true')),
        workers: Array.from({ length: 2 }, () => ({ speed: 1, overhead: 0, batch: 1 })),
        ...{ pause: 0, epochFactor: 1 },
        horizon: { by: 'epochs', done: 0, perRound: defaultSteps / 44 },
      }),
    )
    assert.deepEqual(
      tunings.map(({ localSteps, epochFactor = 1 }) => [localSteps, epochFactor]),
      [
        [6, 1],
        [2, 1],
      ],
    )
  })

  it('are validated less often than with AdamW', () => {
    const intervalOf = (run: RunConfig) =>
      tuningFor({
        ...modelOf(run),
        workers: [{ speed: 1, overhead: 0 }],
        pause: 0,
        horizon: { by: 'epochs', done: 0, perRound: defaultSteps / 360 },
      }).validateEvery
    assert.deepEqual(
      [runWith('inner.split=true'), fitted(labels, 'inner.split=true')].map(intervalOf),
      [1, 4],
    )
  })

  it('do not emulate the cost of orthogonalizing whole matrices', () =>
    assert.equal(stepCost(fitted(facts)), 1))
})
