// Swarms that are drawn from a seed.
import assert from 'node:assert/strict'
import { parseSwarmFile } from '../../../src/protocol/swarmfile/parse.js'

const drawn = (seed: number | string, ...assignments: string[]) =>
  parseSwarmFile(
    `name: drawn\ndevices: { draw: { seed: ${seed}, bytesPerSecond: [1e4, 1e6] } }\n`,
    'drawn.yaml',
    assignments,
  )
const distinct = (values: readonly number[]) => [...new Set(values)].sort((a, b) => a - b)
const upTo12 = (first: number) => Array.from({ length: 13 - first }, (_, i) => first + i)

describe('Drawn swarms', () => {
  let swarms: ReturnType<typeof drawn>[]
  before(() => {
    swarms = Array.from({ length: 200 }, (_, seed) => drawn(seed))
  })

  it('have 2 to 12 machines in 1 to 12 clusters, none of which is empty', () => {
    assert.deepEqual(distinct(swarms.map(({ peers }) => peers.length)), upTo12(2))
    assert.deepEqual(distinct(swarms.map(({ clusters }) => clusters.length)), upTo12(1))
    for (const { peers, clusters } of swarms)
      assert.equal(new Set(peers.map(({ cluster }) => cluster)).size, clusters.length)
  })

  it('have a machine of the given speed, which need not be the founder, and none over four times as slow', () => {
    const slowdowns = swarms.map(({ peers }) => peers.map(({ slowdown }) => slowdown))
    for (const ofSwarm of slowdowns) assert.ok(Math.min(...ofSwarm) === 1 && Math.max(...ofSwarm) <= 4)
    assert.ok(slowdowns.some(([founder]) => founder > 3))
  })

  it('have as many lines in each decade of the range', () => {
    const rates = swarms.map(({ links }) => links[0].bytesPerSecond)
    const slow = rates.filter((rate) => rate < 1e5).length
    assert.ok(Math.min(...rates) >= 1e4 && Math.max(...rates) <= 1e6 && slow > 80 && slow < 120, `${slow}`)
  })

  it('wait for all their machines, unless the file says otherwise', () => {
    for (const { run, peers } of swarms) assert.equal(run.startPeers, peers.length)
    assert.equal(drawn(1, 'run.startPeers=1').run.startPeers, 1)
  })

  it('depend only on their own seed', () => {
    const { peers, links } = drawn(7, 'run.seed=99')
    assert.deepEqual([peers, links], [swarms[7].peers, swarms[7].links])
  })

  it('name a seed that is wrong', () => assert.throws(() => drawn('first'), /devices\.draw\.seed must be/))
})
