// Counts the bytes on a login node's outside link. Heartbeats make them depend on how long a round takes, so it needs an
// idle machine.
import assert from 'node:assert/strict'
import { statSync } from 'node:fs'
import { sum } from '../../../src/base/statistics.js'
import { basePathIn } from '../../../src/peer/checkpoints/frozen-base.js'
import { runPaths } from '../../../src/peer/store/run-paths.js'
import type { Bed } from './bed.js'
import type { Flock } from './flock.js'
import { founder } from './labs.js'
import { LoginNodes } from './login-nodes.js'
import { baseline, flockOn, onBed } from './on-bed.js'

const VERSIONS = 20
const LINK_MBIT = 50
const megabytes = (bytes: number): string => `${(bytes / 1e6).toFixed(2)} MB`

describe("The bytes on a login node's outside link during a whole run", () => {
  const bed = onBed()
  const flock = flockOn(bed)
  const ofOne = baseline((bed, flock) => measure(bed, flock, 1))

  /** @param waves how many nodes start together; each wave waits until the one before has the base model */
  async function measure(bed: Bed, flock: Flock, ...waves: number[]): Promise<number> {
    const sites = new LoginNodes(bed, flock, 1)
    const login = sites.publicHost('login')
    sites.addCluster('hpc', login)
    bed.rate(login, LINK_MBIT)
    const sizes = { width: 512, layers: 2, heads: 8, keyHeads: 2, hidden: 1536 }
    const settings = ['run.localSteps=3', `run.startPeers=${1 + sum(waves)}`, `run.stop.versions=${VERSIONS}`]
    const peers = [
      await sites.found(sites.publicHost(founder), 'home', sizes, ...settings),
      await sites.join(login, 'hpc', founder, '--role', 'holder'),
    ]
    for (const count of waves) {
      for (let i = 0; i < count; i++)
        peers.push(await sites.join(sites.computeNode('hpc', `node-${peers.length - 1}`), 'hpc', login.name))
      await Promise.all(peers.map(({ name }) => flock.ticketOf(name)))
    }
    const joined = bed.carried(login)
    for (const { name, ended } of peers) assert.equal((await ended).code, 0, name)
    const bytes = bed.carried(login)
    const base = statSync(basePathIn(runPaths(flock.folder(founder)).checkpoints)).size
    const rounds = flock.of('contributed').filter(({ peer }) => peer !== founder).length
    console.log(
      `      ${megabytes(bytes)} for ${rounds} rounds of nodes; ${megabytes(joined)} until all had the base model of ${megabytes(base)}`,
    )
    return bytes
  }

  it('with three nodes that start together are at most 1.3 times those with one node', async () => {
    assert.ok((await measure(bed(), flock(), 3)) <= 1.3 * ofOne())
  })

  it('with three nodes, of which two come later, are at most 1.3 times those with one node', async () => {
    assert.ok((await measure(bed(), flock(), 1, 2)) <= 1.3 * ofOne())
  })
})
