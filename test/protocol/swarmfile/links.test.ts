// Finding the link that joins two peers.
import assert from 'node:assert/strict'
import { LinkQueues } from '../../../src/protocol/swarmfile/link-queues.js'
import { linkBetween } from '../../../src/protocol/swarmfile/links.js'
import { parseSwarmFile } from '../../../src/protocol/swarmfile/parse.js'

describe('The links of a swarm file', () => {
  const { links } = parseSwarmFile(
    `name: links
clusters: [{ name: a }, { name: b }, { name: all }]
links:
  - { between: all, bytesPerSecond: 1 }
  - { between: [a, b], bytesPerSecond: 2 }
  - { within: a, bytesPerSecond: 3 }
peers: [{ name: anser, cluster: a }]`,
    'links.yaml',
  )
  const rate = (here: string, there: string) => linkBetween(links, here, there)?.bytesPerSecond ?? null

  it('join the two clusters that they name, in both directions', () =>
    assert.deepEqual([rate('a', 'b'), rate('b', 'a')], [2, 2]))

  it('join all other pairs with the link between all', () =>
    assert.deepEqual([rate('a', 'all'), rate('all', 'b')], [1, 1]))

  it('join peers in the same cluster only if they are within it', () =>
    assert.deepEqual([rate('a', 'a'), rate('b', 'b')], [3, null]))
})

describe('A link between all clusters', () => {
  /** When transfers of one second each arrive, if they begin together. */
  function arrivals(perCluster: boolean, ...ways: string[]): number[] {
    const lines = new LinkQueues([{ between: 'all', perCluster, bytesPerSecond: 1_000, latencyMs: 0 }])
    const peerIn = (cluster: string) => ({ name: `${cluster}-1`, cluster })
    return ways.map(([from, to]) => lines.carryMs(peerIn(from), peerIn(to), 1_000, 0) / 1_000)
  }

  it('is a line of its own for each pair', () =>
    assert.deepEqual(arrivals(false, 'ab', 'ac', 'db'), [1, 1, 1]))

  it('can be one line for each cluster, which carries all that it sends, and all that it receives', () =>
    assert.deepEqual(arrivals(true, 'ab', 'ac', 'db', 'ba'), [1, 2, 2, 1]))
})
