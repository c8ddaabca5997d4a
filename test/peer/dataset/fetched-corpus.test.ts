// How a joiner goes on when the members it knows lack what it needs, with a mocked clock.
import assert from 'node:assert/strict'
import { mock } from 'node:test'
import { askMembers, type CorpusFetch } from '../../../src/peer/dataset/fetched-corpus.js'
import { founder, other } from '../../protocol/core/driven.js'

describe('A joiner whose only contact lacks the base', () => {
  before(() => mock.timers.enable({ apis: ['setTimeout'] }))
  after(() => mock.timers.reset())

  it('asks it for other members, and fetches from those even if it takes a while to reach them', async () => {
    const peers = [founder]
    let asked = 0
    const askForPeers = async () => {
      if (++asked === 20) peers.push(other)
      setImmediate(() => mock.timers.runAll())
      return [other]
    }
    const wanted = { mesh: { peers: () => [...peers], askForPeers }, stop: new AbortController().signal }
    const got = await askMembers(wanted as unknown as CorpusFetch, { kind: 'base' }, async (donors) => {
      if (!donors.includes(other)) throw new Error('it does not hold this content')
      return donors
    })
    assert.deepEqual(got, [founder, other])
  })
})
