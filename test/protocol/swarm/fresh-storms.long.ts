// Storms whose seeds CI derives from the code, so that each change meets new ones.
import assert from 'node:assert/strict'
import { firstSeedWithTeams } from '../../../src/lab/simulator/storms/scenario.js'
import { storms } from '../../../src/lab/simulator/storms/storm-pool.js'

const from = Number(process.env.SKEIN_STORMS_FROM ?? 1_000)
const count = 20

describe('Fresh storms', () => {
  for (const first of [from % firstSeedWithTeams, from + firstSeedWithTeams])
    it(`violate no invariant: skein storm --from ${first} --seeds ${count}`, async () => {
      const { seeds, broken } = await storms({ first, count, threads: 2 })
      assert.deepEqual({ seeds, broken }, { seeds: count, broken: [] })
    })
})
