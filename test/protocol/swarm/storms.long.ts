// Hundreds of swarms under faults drawn from a seed: no invariant is violated, and every kind of fault occurs.

import assert from 'node:assert/strict'
import { firstSeedWithTeams } from '../../../src/lab/simulator/storms/scenario.js'
import { firstSeedWithPauses, storm } from '../../../src/lab/simulator/storms/storm.js'
import { storms } from '../../../src/lab/simulator/storms/storm-pool.js'
import { missing, testStorms } from './storm-series.js'

describe('600 storms, in half of which each cluster is one worker', () => testStorms(300))

describe('Storms in which users pause their peers', () => {
  for (const first of [firstSeedWithPauses, firstSeedWithTeams + firstSeedWithPauses])
    it(`violate no invariant from seed ${first}`, async () => {
      const { broken, coverage } = await storms({ first, count: 15, threads: 2 })
      assert.deepEqual(broken, [])
      assert.deepEqual(missing(coverage, 'entry', ['pause']), [])
    })
})

describe('Storms that reach rare states of clusters and sites', () => {
  const seeds = [
    1_001_037, 1_001_145, 1_001_473, 1_001_676, 20_818_000_233, 20_818_001_326, 20_818_002_897,
    20_819_001_692, 27_182_812_628, 27_182_817_629, 95_993_396,
  ]
  for (const seed of seeds)
    it(`violate no invariant with seed ${seed}`, async () => assert.equal((await storm(seed)).broken, null))
})
