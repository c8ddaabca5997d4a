// Which parts a team head fetches, and what it makes of them.
import assert from 'node:assert/strict'
import { assignmentId, peerId } from '../../../src/base/ids.js'
import { noise } from '../../../src/lab/experiments/virtual/noise.js'
import { realWorld } from '../../../src/peer/real-world.js'
import { Aggregates } from '../../../src/peer/runtime/aggregates.js'
import { type EncodeRequest, encodeGradient } from '../../../src/peer/runtime/coding.js'
import type { ReadyPart } from '../../../src/protocol/core/events.js'
import { codecs } from '../../../src/protocol/vectors/codec.js'
import { runConfig } from '../../protocol/swarm/swarms.js'
import { contributionOf, Events, format } from '../fakes.js'

const parameters = 5_000
const [moved, other, third] = [1, 2, 3].map((seed) => noise(seed, parameters))
const plus = (share: number, added: Float32Array) => moved.map((value, i) => value + share * added[i])
const encode = (request: EncodeRequest) => encodeGradient(request, realWorld)

/** The first gradient is the head's. Returns the places of the parts that it has fetched, and what it publishes. */
async function averaged(gradients: readonly Float32Array[], haveShared = true) {
  const made = await Promise.all(
    gradients.map(async (gradient, i) => {
      const { signs } = await encode({
        gradient,
        residual: null,
        codec: 'fp32',
        density: 1,
        needsSigns: haveShared,
      })
      return contributionOf([...gradient], { assignment: assignmentId(i + 1), signs })
    }),
  )
  const [events, fetched] = [new Events(), [] as number[]]
  const aggregates = new Aggregates({
    mesh: {
      fetch: async (_, [donor]) => {
        fetched.push(Number(donor))
        return made[Number(donor)].payload
      },
    },
    format: { ...format, parameters },
    compression: runConfig({}).compression,
    rounds: {
      payload: (manifest) => (manifest === made[0].manifest ? made[0].payload : null),
      coding: { encode },
    },
    world: realWorld,
    warn: assert.fail,
    dispatch: events.dispatch,
  })
  const parts = made.map(
    ({ manifest }, i) => ({ manifest, worker: peerId(`${i}`), weight: 1, waitedMs: 0 }) as ReadyPart,
  )
  aggregates.make({ type: 'aggregate', parts })
  const { manifest } = await events.next('aggregated')
  assert.equal(manifest.parts?.length, gradients.length)
  assert.equal(manifest.signs, undefined)
  return {
    fetched,
    mean: codecs.fp32.decode(aggregates.held(manifest.payload) ?? made[0].payload, parameters),
  }
}

describe('A team head', () => {
  it('fetches nothing from members that have shared its steps and moved like itself', async () => {
    assert.deepEqual(await averaged([moved, plus(0.05, other), plus(0.05, third)]), {
      fetched: [],
      mean: moved,
    })
  })

  it('counts its own part for those, beside the part of a member that has moved elsewhere', async () => {
    const { fetched, mean } = await averaged([moved, plus(0.05, third), other])
    assert.deepEqual(fetched, [2])
    for (const [i, value] of mean.entries()) assert.ok(Math.abs(value - (2 * moved[i] + other[i]) / 3) < 1e-6)
  })

  it('fetches a part that points the same way but is longer, and one that is as long but negated', async () => {
    assert.deepEqual((await averaged([moved, plus(0.2, moved), plus(-2, moved)])).fetched, [1, 2])
  })

  it('fetches parts whose samples agree only in their zeros', async () => {
    const sparse = (values: Float32Array) => values.map((value, i) => (i < parameters / 20 ? value : 0))
    assert.deepEqual((await averaged([sparse(moved), sparse(plus(0.05, other))])).fetched, [1])
  })

  it('fetches all parts if the steps were not shared', async () => {
    assert.deepEqual((await averaged([moved, plus(0.05, other)], false)).fetched, [1])
  })
})
