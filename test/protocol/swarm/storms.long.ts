// Thousands of swarms under faults drawn from a seed: no invariant is violated, and every kind of fault occurs.

import assert from 'node:assert/strict'
import { coverageLines } from '../../../src/cli/commands/storm.js'
import { added, type Coverage, entryKinds, roleChanges } from '../../../src/lab/simulator/storms/coverage.js'
import { faultKinds, slowdownFault } from '../../../src/lab/simulator/storms/faults.js'
import { lieKinds } from '../../../src/lab/simulator/storms/lies.js'
import { replay } from '../../../src/lab/simulator/storms/replay.js'
import { firstSeedWithTeams } from '../../../src/lab/simulator/storms/scenario.js'
import { firstSeedWithPauses, hangingFault, storm } from '../../../src/lab/simulator/storms/storm.js'
import { type StormsResult, storms } from '../../../src/lab/simulator/storms/storm-pool.js'
import { verdictKinds } from '../../../src/lab/simulator/storms/visitors.js'

describe('600 storms, in half of which each cluster is one worker', () => testStorms(300))
describe('1,200 further storms, in half of which each cluster is one worker (extended)', () =>
  testStorms(600, 300))

/** @param count the storms in each half */
function testStorms(count: number, skipped = 0): void {
  const halves: StormsResult[] = []
  const coverage = () => halves.map((half) => half.coverage).reduce(added)
  before(async () => {
    for (const first of [1 + skipped, firstSeedWithTeams + skipped]) {
      const began = performance.now()
      const half = await storms({ first, count, threads: 2 })
      const seconds = (performance.now() - began) / 1000
      console.log(`from seed ${first}: ${half.events} events in ${seconds.toFixed(0)} s on 2 threads`)
      halves.push(half)
    }
    console.log(coverageLines(coverage()).join('\n'))
  })

  it('violate no invariant', async () => {
    const broken = halves.flatMap((half) => half.broken)
    if (broken.length === 0) return
    const all = broken.map(({ seed, what }) => `seed ${seed}: ${what}`).join('\n')
    const again = `npx skein storm --seeds 1 --from ${broken[0].seed} --transcript`
    assert.fail(`${all}\nto replay the first: ${again}\n${(await replay(broken[0].seed)).end}`)
  })

  it('are severe: each has at least 5 peers, 1,000 events, 20 versions and 5 faults', () => {
    for (const { least } of halves) {
      const { peers, events, versions, faults } = least
      assert.ok(peers >= 5 && events >= 1_000 && versions >= 20 && faults >= 5, JSON.stringify(least))
    }
  })

  const all: readonly [string, readonly string[]][] = [
    ['entry', entryKinds],
    ['fault', [...faultKinds, slowdownFault, hangingFault]],
    ['lie', lieKinds],
    ['ticket', verdictKinds],
    ['role', roleChanges],
    ['applied', ['all at once', 'fragment 0', 'fragment 1', 'as an average', 'without its head']],
  ]
  for (const [group, kinds] of all)
    it(`exercise every kind of ${group}`, () => assert.deepEqual(missing(coverage(), group, kinds), []))
}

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
    20_819_001_692, 27_182_812_628, 27_182_817_629,
  ]
  for (const seed of seeds)
    it(`violate no invariant with seed ${seed}`, async () => assert.equal((await storm(seed)).broken, null))
})

const missing = (coverage: Coverage, group: string, kinds: readonly string[]): readonly string[] =>
  kinds.filter((kind) => (coverage[`${group}: ${kind}`] ?? 0) === 0)
