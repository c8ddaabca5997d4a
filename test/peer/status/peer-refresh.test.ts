// Which peers are asked for others, with a mocked clock.
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import type { PeerId } from '../../../src/base/ids.js'
import { PeerRefresh } from '../../../src/peer/status/peer-refresh.js'
import type { Mesh } from '../../../src/protocol/ports/mesh.js'
import { founder, other, third, voter } from '../../protocol/core/driven.js'

describe('A peer looking for others', () => {
  before(() => mock.timers.enable({ apis: ['setInterval'] }))
  after(() => mock.timers.reset())

  /** The peers that it asks within half a minute, with the second. */
  function askedBy(driven: ReturnType<typeof voter>, peers: readonly PeerId[]) {
    const asked: { second: number; peer: PeerId }[] = []
    let second = 0
    const mesh: Pick<Mesh, 'peers' | 'tellPeers' | 'askForPeers'> = {
      peers: () => peers,
      tellPeers: () => {},
      askForPeers: async (peer) => {
        asked.push({ second, peer })
        return []
      },
    }
    const acquaintances = new PeerRefresh(mesh as Mesh, () => [driven.state])
    for (second = 1; second <= 30; second++) mock.timers.tick(1_000)
    acquaintances.close()
    return asked
  }

  it('asks one of a few every 15 seconds, in turn, and none if it knows enough', () => {
    const driven = voter(other, [founder, third], { learners: [other] })
    assert.deepEqual(askedBy(driven, [founder, third]), [
      { second: 0, peer: founder },
      { second: 15, peer: third },
      { second: 30, peer: founder },
    ])
    const many = ['a', 'b', 'c', 'd'] as unknown as PeerId[]
    assert.deepEqual(askedBy(driven, many), [])
  })

  it('asks all of them every three seconds while there is no quorum', () => {
    const driven = voter(other, [founder, third], { learners: [other] })
    driven.event({ type: 'disconnected', peer: founder })
    const here = ['a', 'b'] as unknown as PeerId[]
    const asked = askedBy(driven, here).filter(({ second }) => second > 0)
    assert.deepEqual(
      asked,
      [3, 6, 9, 12, 15, 18, 21, 24, 27, 30].flatMap((second) => [
        { second, peer: here[(2 * (second / 3) - 1) % 2] },
        { second, peer: here[(2 * (second / 3)) % 2] },
      ]),
    )
  })
})
