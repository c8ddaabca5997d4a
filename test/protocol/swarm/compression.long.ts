// Swarms with compressed contributions: replicas agree to the bit, and whatever encoding loses is sent later.
import assert from 'node:assert/strict'
import { outcomes, trio } from './swarms.js'
import { assertNothingIsLost, dimensions, type Trouble, type TroubledRun, troubled } from './troubled.js'

const finished = { alice: 'finished', bob: 'finished', carol: 'finished' }

const compressed = (compression: Trouble['compression'], roundsAhead = 2, disturb?: Trouble['disturb']) =>
  troubled({ compression, roundsAhead, fragments: 1, untilMs: 600_000, disturb })

describe('A swarm with four-bit contributions', () => {
  let twoAhead: TroubledRun
  before(async () => {
    twoAhead = await compressed({ codec: 'int4' })
  })

  for (const ahead of [0, 2]) {
    it(`ends with the same state everywhere and loses nothing to refusals, with ${ahead} rounds ahead`, async () => {
      const run = ahead === 2 ? twoAhead : await compressed({ codec: 'int4' }, ahead)
      assert.deepEqual(outcomes(run.swarm), finished)
      assert.ok(run.swarm.of('refused').length > 3)
      assert.equal(new Set(trio.map(({ name }) => run.swarm.state(name).replica?.stateDigest)).size, 1)
      assert.ok(run.sent.size > 60)
      assertNothingIsLost(run)
    })
  }

  it('sends an eighth of the bytes of fp32, and reaches the same loss within 2 %', async () => {
    const lossOf = ({ swarm, task }: TroubledRun) => {
      const theta = swarm.peers.get('alice')?.held(60)?.outer.theta ?? assert.fail()
      return task.evaluate(theta).loss
    }
    const [exact, coarse] = [await compressed({ codec: 'fp32' }), twoAhead]
    const bytes = coarse.swarm.of('contributed')[0].bytes
    assert.equal(bytes, dimensions / 2 + 3 * 4)
    assert.ok(Math.abs(lossOf(coarse) - lossOf(exact)) < 0.02 * lossOf(exact))
  })

  it('continues with the right residual when a worker dies and comes back', async () => {
    const run = await compressed({ codec: 'int4' }, 1, async (swarm) => {
      for (const atMs of [7_000, 13_300, 21_700]) {
        await swarm.run(atMs)
        swarm.crash('carol')
        await swarm.run(atMs + 400)
        swarm.start('carol')
      }
    })
    assert.deepEqual(outcomes(run.swarm), finished)
    assertNothingIsLost(run)
  })
})

describe('A swarm with top-k compression', () => {
  it('finishes on every peer, and keeps all unsent values in the residuals', async () => {
    const run = await compressed({ codec: 'topk', density: 0.1 })
    assert.deepEqual(outcomes(run.swarm), finished)
    assertNothingIsLost(run)
  })
})

describe('A worker that chooses its codec', () => {
  it('reports its first choice and the reason, and moves to an exact codec if its connection allows it', async () => {
    const { swarm } = await compressed({ codec: 'auto' }, 0)
    const chosen = swarm.of('codec-chosen').filter(({ peer }) => peer === 'bob')
    assert.deepEqual(chosen[0].reason, 'int8: no transfer measured yet')
    assert.match(chosen[1].reason, /^fp32: 0\.0 MB would take 0\.\d s of a 0\.\d s round at \d+\.\d Mbit\/s$/)
    const codecs = swarm.of('contributed').filter(({ peer }) => peer === 'bob')
    assert.deepEqual([codecs[0].codec, codecs.at(-1)?.codec], ['int8', 'fp32'])
    assert.deepEqual(outcomes(swarm), finished)
  })
})
