// Tests a series of storms: no invariant is violated, and every kind of fault occurs.

import assert from 'node:assert/strict'
import { coverageLines } from '../../../src/cli/commands/storm.js'
import { added, type Coverage } from '../../../src/lab/simulator/storms/coverage.js'
import { faultKinds, slowdownFault } from '../../../src/lab/simulator/storms/faults.js'
import { lieKinds } from '../../../src/lab/simulator/storms/lies.js'
import { replay } from '../../../src/lab/simulator/storms/replay.js'
import { roles } from '../../../src/lab/simulator/storms/role-changes.js'
import { firstSeedWithTeams } from '../../../src/lab/simulator/storms/scenario.js'
import { hangingFault } from '../../../src/lab/simulator/storms/storm.js'
import { type StormsResult, storms } from '../../../src/lab/simulator/storms/storm-pool.js'
import type { Entry } from '../../../src/protocol/core/ledger/entries.js'
import type { TicketVerdict } from '../../../src/protocol/ports/admission.js'

/** All kinds of entries, each of which must occur in some storm. */
const entryKinds: readonly Entry['kind'][] = [
  'no-op',
  'configure',
  'redeem',
  'admit',
  'evict',
  'revoke',
  'assign',
  'apply',
  'refuse',
  'expire',
  'validate',
  'limit',
  'tune',
  'split',
  'finish',
]

const happenings = [
  'snapshot installed',
  'new leader met a round in progress',
  'trained while nobody led',
  'trained apart',
  'averaged within a branch',
  'returned from training apart',
  'lost as it ended the run',
] as const

const roleChanges: readonly string[] = [...roles, ...happenings]

const verdictKinds: readonly TicketVerdict[] = ['confirmed', 'unconfirmed', 'used-up', 'revoked']

/**
 * Call this in a `describe`.
 *
 * @param count the storms without teams, and likewise those with teams
 * @param skipped the seeds to leave out at the start of each half
 */
export function testStorms(count: number, skipped = 0): void {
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

/** The kinds of a group that no storm has reached. */
export const missing = (coverage: Coverage, group: string, kinds: readonly string[]): readonly string[] =>
  kinds.filter((kind) => (coverage[`${group}: ${kind}`] ?? 0) === 0)
