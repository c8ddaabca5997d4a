// Downlink compression: workers without the outer state follow the model by compressed deltas.
import assert from 'node:assert/strict'
import { sha256 } from '../../../src/base/node/sha256.js'
import { sum } from '../../../src/base/statistics.js'
import { quietNetwork } from '../../../src/lab/simulator/network.js'
import type { TraceLine } from '../../../src/lab/simulator/options.js'
import type { SimulatedSwarm } from '../../../src/lab/simulator/swarm.js'
import { digestVector } from '../../../src/protocol/vectors/digest.js'
import { equalDevices, outcomes, record, simulate, thetaAt } from './swarms.js'

const dimensions = 1024
const whole = 4 * dimensions
const worker = 'peer-3'
const devices = equalDevices(4).map((device) =>
  device.name === worker ? { ...device, role: 'worker' as const } : device,
)

function swarmWith(changes: Record<string, unknown>, network = quietNetwork) {
  const lines: TraceLine[] = []
  const all = { startPeers: 4, grace: 'all', stop: { versions: 80 }, ...changes }
  const swarm = simulate({ devices, dimensions, network, changes: all, trace: record(lines) }).startAll()
  const effects = (peer: string) => lines.filter((line) => line.peer === peer).flatMap((line) => line.effects)
  const rounds = () =>
    effects(worker).flatMap((effect) => (effect.type === 'train' ? [effect.assignment] : []))
  const codecs = () =>
    effects('peer-0').flatMap((effect) => (effect.type === 'make-broadcast' ? [effect.codec] : []))
  return { swarm, rounds, codecs }
}

const downloaded = (swarm: SimulatedSwarm) => swarm.peer(worker).meter.until(swarm.clock.now).received.bulk
const lossOf = (swarm: SimulatedSwarm) => swarm.of('run-finished')[0].loss ?? assert.fail('no loss')
const int4 = { compression: { downlink: 'int4' } }

describe('Downlink compression', () => {
  it('costs a worker two whole models plus 4 bits per value and round, and raises the loss by under 1 %', async () => {
    const [exact, coded] = [swarmWith({}), swarmWith(int4)]
    await exact.swarm.run()
    await coded.swarm.run()
    const count = coded.rounds().length
    assert.equal(downloaded(exact.swarm), (count + 1) * whole)
    assert.equal(downloaded(coded.swarm), 2 * whole + (count - 1) * (dimensions / 128) * 68)
    assert.ok(lossOf(coded.swarm) < 1.01 * lossOf(exact.swarm))
  })

  it('leaves the worker with the exact final model', async () => {
    const { swarm } = swarmWith(int4)
    await swarm.run()
    const [{ versions }] = swarm.of('run-finished')
    const final = swarm.peer(worker).held(versions) ?? assert.fail('it lacks the last version')
    assert.equal(
      digestVector(final.outer.theta, sha256),
      digestVector(thetaAt(swarm, 'peer-0', versions), sha256),
    )
  })

  it('goes on under a new leader, which begins with theta itself', async () => {
    const { swarm, rounds } = swarmWith(int4)
    await swarm.run(12_000)
    const before = rounds().length
    swarm.crash('peer-0')
    await swarm.run()
    assert.equal(outcomes(swarm)[worker], 'finished')
    const exact = rounds().flatMap(({ broadcast }, at) => (broadcast === undefined ? [at] : []))
    assert.deepEqual(exact, [0, before])
    assert.ok(rounds().length > before + 5)
  })

  it('lets a worker that was restarted fetch the whole broadcast once, and then deltas again', async () => {
    const { swarm, rounds } = swarmWith(int4)
    await swarm.run(8_500)
    swarm.start(worker)
    await swarm.run()
    assert.ok(rounds().length > 15)
    assert.ok(downloaded(swarm) < 3 * whole + rounds().length * (whole / 7))
    assert.deepEqual(swarm.of('warning'), [])
  })

  it('sends a slow worker the deltas that it missed, or the whole broadcast if that is smaller', async () => {
    const deltasAt = async (slower: number) => {
      const lines: TraceLine[] = []
      const unequal = [
        ...equalDevices(2).map((device, at) => ({ ...device, ...(at > 0 && { role: 'worker' as const }) })),
        { name: 'slow', cluster: 'lake', role: 'worker' as const, secondsPerStep: 0.1 * slower },
      ]
      const changes = { ...int4, dylu: false, grace: 0.2, stop: { versions: 100 } }
      await simulate({ devices: unequal, dimensions, changes, trace: record(lines) })
        .startAll()
        .run()
      const effects = lines.filter(({ peer }) => peer === 'slow').flatMap((line) => line.effects)
      const fetches = effects.flatMap((effect) => (effect.type === 'fetch-theta' && effect.broadcast) || [])
      assert.ok(fetches.length > 1)
      return fetches.map(({ since }) => since?.deltas.length ?? 0)
    }
    assert.ok((await deltasAt(3)).every((count) => count >= 3))
    assert.equal(sum(await deltasAt(12)), 0)
  })

  it('is not used if all peers are replicas', async () => {
    const lines: TraceLine[] = []
    await simulate({ changes: int4, trace: record(lines) })
      .startAll()
      .run()
    assert.ok(!lines.some(({ effects }) => effects.some(({ type }) => type === 'make-broadcast')))
  })

  describe('with a recipe', () => {
    const recipe = { recipe: 'auto', given: ['inner.learningRate', 'localSteps'] }
    const lastCodec = async (changes: Record<string, unknown>, network = quietNetwork) => {
      const { swarm, codecs } = swarmWith({ ...recipe, ...changes }, network)
      await swarm.run()
      return codecs().at(-1)
    }

    it('uses the codec of the contributions, but never top-k', async () => {
      assert.equal(await lastCodec({}), undefined)
      assert.equal(await lastCodec({ compression: { codec: 'int8' } }), 'int8')
      assert.equal(await lastCodec({ compression: { codec: 'topk' } }), 'int4')
    })

    it('adapts to the measured link speed with the codec auto', async () => {
      const changes = { compression: { codec: 'auto' } }
      assert.equal(await lastCodec(changes, { ...quietNetwork, bytesPerSecond: 1_500 }), 'int4')
      const { swarm, rounds } = swarmWith({ ...recipe, ...changes })
      await swarm.run()
      assert.equal(rounds().at(-1)?.broadcast, undefined)
    })

    it('is off if rounds are assigned in advance', async () => {
      const changes = { compression: { codec: 'int4' }, grace: 'auto', roundsAhead: 1 }
      assert.equal(await lastCodec(changes), undefined)
    })
  })
})
