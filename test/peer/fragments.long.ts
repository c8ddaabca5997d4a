// Whole peers that send their contributions in fragments.
import assert from 'node:assert/strict'
import { Nest, ticketOf, tinySwarm } from './peers.js'

const nest = new Nest()

describe('A peer that joins by ticket without a file', () => {
  beforeEach(() => nest.open())
  afterEach(() => nest.close())

  it('sends fragments in turn if the run uses them, and has the same digests', async () => {
    const changes = {
      fragments: { count: 3, mixing: 0.25 },
      compression: { codec: 'int8' },
      stop: { versions: 10 },
    }
    const anser = nest.start({
      name: 'anser',
      founder: true,
      swarm: tinySwarm(changes, ['anser', 'branta']),
    })
    const branta = nest.start({ name: 'branta', cluster: 'south', ...(await ticketOf(anser)) })
    await Promise.all([anser.ended, branta.ended])
    const applied = anser.of('applied')
    assert.deepEqual([...new Set(applied.map(({ fragment }) => fragment))].sort(), [0, 1, 2])
    assert.deepEqual([anser.of('refused'), branta.of('refused')], [[], []])
    const theirs = new Map(branta.of('digest').map(({ version, stateDigest }) => [version, stateDigest]))
    assert.equal(theirs.get(10), anser.of('digest').find(({ version }) => version === 10)?.stateDigest)
  })
})
