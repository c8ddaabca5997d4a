// The final best version must be exact, although a worker may hold only its approximate broadcast.
import assert from 'node:assert/strict'
import { peerId } from '../../../src/base/ids.js'
import { sha256 } from '../../../src/base/node/sha256.js'
import { type Vector, wholeOf } from '../../../src/base/vectors.js'
import { realWorld } from '../../../src/peer/real-world.js'
import { BestVersion } from '../../../src/peer/runtime/best-version.js'
import { digestOf } from '../../../src/peer/runtime/contents.js'
import { digestVector } from '../../../src/protocol/vectors/digest.js'
import { bytesUnder } from '../../../src/protocol/vectors/vector.js'

const exact = Float32Array.of(1, 2)
const approximate = Float32Array.of(1, 2.25)

async function keptWith(held: Vector | undefined, onDisk: Float32Array | undefined) {
  let stored = onDisk
  let fetches = 0
  await new Promise((dispatch) =>
    new BestVersion({
      ...{ parameters: 2, dispatch, warn: assert.fail },
      held: async () => held,
      digestOf: (theta) => digestOf(theta, realWorld),
      mesh: {
        fetch: async () => {
          fetches++
          return bytesUnder(exact)
        },
      },
      store: {
        open: async () => (stored === undefined ? null : bytesUnder(stored)),
        keepBest: async (_, theta) => {
          const values = await theta()
          if (values !== undefined) stored = await wholeOf(values)
          return stored !== undefined
        },
      },
    }).keep({
      ...{ type: 'keep-best', firstLoss: null, donors: [peerId('leader')] },
      best: { version: 3, loss: 1, digest: digestVector(exact, sha256) },
    }),
  )
  return { stored, fetches }
}

describe('The best version at the end of a run', () => {
  it('is fetched if only its broadcast is in memory or on disk', async () => {
    assert.deepEqual(await keptWith(approximate, undefined), { stored: exact, fetches: 1 })
    assert.deepEqual(await keptWith(undefined, approximate), { stored: exact, fetches: 1 })
  })

  it('is not fetched if the exact parameters are in memory or on disk', async () => {
    assert.deepEqual(await keptWith(exact, approximate), { stored: exact, fetches: 0 })
    assert.deepEqual(await keptWith(undefined, exact), { stored: exact, fetches: 0 })
  })
})
