// Thousands of swarms under faults drawn from a seed: no promise is broken, and everything is exercised.

import assert from 'node:assert/strict'
import { coverageLines } from '../../../src/cli/commands/storm.js'
import { type Coverage, entryKinds, roleChanges } from '../../../src/lab/simulator/storms/coverage.js'
import { faultKinds, slowdownFault } from '../../../src/lab/simulator/storms/faults.js'
import { lieKinds } from '../../../src/lab/simulator/storms/lies.js'
import { replay } from '../../../src/lab/simulator/storms/replay.js'
import { firstSeedWithTeams } from '../../../src/lab/simulator/storms/scenario.js'
import { firstSeedWithPauses } from '../../../src/lab/simulator/storms/storm.js'
import { type StormsResult, storms } from '../../../src/lab/simulator/storms/storm-pool.js'

/** Storms in each half. */
const count = 900

const halves = [
  { what: 'each machine is one worker', first: 1, applied: ['all at once', 'fragment 0', 'fragment 1'] },
  {
    what: 'each cluster is one worker',
    first: firstSeedWithTeams,
    applied: ['as an average', 'without its head'],
  },
]

for (const { what, first, applied } of halves)
  describe(`${count} storms in which ${what}`, function () {
    // Five times what a storm takes on a slow machine.
    this.timeout(count * 2_000)
    let result: StormsResult
    before(async () => {
      const began = performance.now()
      result = await storms({ first, count, threads: 2 })
      const seconds = (performance.now() - began) / 1000
      const { events, coverage, least } = result
      console.log(coverageLines(coverage).join('\n'))
      console.log(
        `${events} events in ${seconds.toFixed(0)} s, ${(events / seconds).toFixed(0)} events/s on 2 threads;`,
        `at least ${least.peers} peers, ${least.events} events, ${least.versions} versions and ${least.faults} faults each`,
      )
    })

    it('break no promise', async () => {
      const [worst] = result.broken
      if (worst === undefined) return
      const again = `npx skein storm --seeds 1 --from ${worst.seed} --transcript`
      const others = `broken: ${result.broken.length} of ${count}`
      assert.fail(
        `${worst.what}\n${others}; the first again with: ${again}\n${(await replay(worst.seed)).end}`,
      )
    })

    it('are severe: each has at least 5 peers, 1,000 events, 20 versions and 5 faults', () => {
      const { peers, events, versions, faults } = result.least
      assert.ok(peers >= 5 && events >= 1_000 && versions >= 20 && faults >= 5, JSON.stringify(result.least))
    })

    const all: readonly [string, readonly string[]][] = [
      ['entry', entryKinds],
      ['fault', [...faultKinds, slowdownFault]],
      ['lie', lieKinds],
      ['role', roleChanges],
      ['applied', applied],
    ]
    for (const [group, kinds] of all)
      it(`exercise every kind of ${group}`, () =>
        assert.deepEqual(missing(result.coverage, group, kinds), []))
  })

describe('Storms in which users pause their peers', () => {
  for (const first of [firstSeedWithPauses, firstSeedWithTeams + firstSeedWithPauses])
    it(`break no promise from seed ${first}`, async () => {
      const { broken, coverage } = await storms({ first, count: 15, threads: 2 })
      assert.deepEqual(broken, [])
      assert.deepEqual(missing(coverage, 'entry', ['pause']), [])
    })
})

const missing = (coverage: Coverage, group: string, kinds: readonly string[]): readonly string[] =>
  kinds.filter((kind) => (coverage[`${group}: ${kind}`] ?? 0) === 0)
