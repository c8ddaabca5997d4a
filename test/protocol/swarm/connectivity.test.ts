// Voters when not all peers can talk to each other.
import assert from 'node:assert/strict'
import { simulate, votersOf } from './swarms.js'

describe('Replicas that are only connected through the leader', () => {
  it('become voters only once they are connected to each other', async () => {
    const swarm = simulate({ changes: { stop: { versions: 100_000 } } }).startAll()
    const pair = ['bob', 'carol'].map((name) => swarm.peer(name))
    const tell = (type: 'connected' | 'disconnected') => {
      for (const [one, other] of [pair, [...pair].reverse()]) swarm.handle(one, { type, peer: other.id })
    }
    await swarm.run(500)
    tell('disconnected')
    await swarm.run(30_000)
    assert.deepEqual(votersOf(swarm), ['alice'])
    tell('connected')
    await swarm.run(40_000)
    assert.deepEqual([...votersOf(swarm)].sort(), ['alice', 'bob', 'carol'])
  })
})
