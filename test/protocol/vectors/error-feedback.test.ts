// Whatever encoding loses is sent later, whatever the verdicts on the rounds.

import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { realWorld } from '../../../src/peer/real-world.js'
import { encodeGradient } from '../../../src/peer/runtime/coding.js'
import type { Codec } from '../../../src/protocol/vectors/codec.js'
import { codecs, codecsOf } from '../../../src/protocol/vectors/codec.js'
import { compute } from '../../../src/protocol/vectors/elementwise.js'
import { positionAfter, type Residual, withoutRound } from '../../../src/protocol/vectors/error-feedback.js'
import { norm } from '../../../src/protocol/vectors/vector.js'

const length = 12
const all = [...codecsOf({ codec: 'auto', density: 0.25 }).values()]
const vector = fc
  .array(fc.integer({ min: -1000, max: 1000 }), { minLength: length, maxLength: length })
  .map((values) => Float32Array.from(values, (value) => value / 64))

async function compress(
  gradient: Float32Array,
  before: Float32Array | null,
  { name: codec }: Codec,
  feedback = 1,
) {
  const coded = await encodeGradient(
    { gradient, residual: before, codec, density: 0.25, feedback },
    realWorld,
  )
  const after = coded.residual as Float32Array | null
  const residual: Residual | null = after && { before: before ?? new Float32Array(gradient.length), after }
  return { ...coded, residual }
}

interface Round {
  readonly g: Float32Array
  readonly sent: Float32Array
  readonly residual: Residual | null
}

/** Rounds of a worker and when their verdicts arrive: this many rounds later, applied or not. */
const program = fc.array(
  fc.record({
    g: vector,
    codec: fc.constantFrom(...all),
    after: fc.nat(4),
    applied: fc.boolean(),
  }),
  { minLength: 1, maxLength: 12 },
)

const zeros: readonly number[] = new Array<number>(length).fill(0)
const plus = (sum: readonly number[], values: Float32Array) => sum.map((value, i) => value + values[i])

describe('Error feedback', () => {
  it('keeps the sum of applied contributions and residual equal to the applied pseudo-gradients, for any order of verdicts', async () => {
    await fc.assert(
      fc.property(program, async (rounds) => {
        let residual: Float32Array | null = null
        const open: { round: Round; due: number; applied: boolean }[] = []
        let sent = zeros
        let truth = zeros
        const settle = (now: number) => {
          for (const one of open.filter(({ due }) => due <= now)) {
            open.splice(open.indexOf(one), 1)
            const { round, applied } = one
            if (applied) {
              sent = plus(sent, round.sent)
              truth = plus(truth, round.g)
            } else if (residual !== null && round.residual !== null)
              residual = withoutRound(residual, round.residual)
          }
        }
        for (const [i, { g, codec, after, applied }] of rounds.entries()) {
          const { payload, residual: made }: Awaited<ReturnType<typeof compress>> = await compress(
            g,
            residual,
            codec,
          )
          residual = made?.after ?? null
          const round = { g, sent: codec.decode(payload, length), residual: made }
          open.push({ round, due: i + after, applied })
          settle(i)
        }
        settle(Number.POSITIVE_INFINITY)
        const total = residual === null ? sent : plus(sent, residual)
        for (const [i, value] of truth.entries())
          assert.ok(Math.abs(total[i] - value) < 1e-3, `at ${i}: ${total[i]} instead of ${value}`)
      }),
      { numRuns: 300 },
    )
  })

  it('restores exactly the previous residual if the newest round is refused', async () => {
    const before = Float32Array.of(0.1, 0.2, 0.3)
    const { residual } = await compress(Float32Array.of(1, 2, 3), before, codecs.int4)
    assert.ok(residual !== null)
    assert.equal(withoutRound(residual.after, residual), before)
  })

  it('keeps nothing if nothing is lost', async () => {
    const g = Float32Array.of(3, 4)
    const { payload, residual, norm: length } = await compress(g, null, codecs.fp32)
    assert.deepEqual(codecs.fp32.decode(payload, 2), g)
    assert.deepEqual([residual, length], [null, 5])
  })

  it('sends everything that is owed when an exact codec replaces a coarse one', async () => {
    const lost =
      (await compress(Float32Array.of(1, 0.03, -0.02), null, codecs.int4)).residual?.after ?? assert.fail()
    assert.ok(norm(lost) > 0)
    const { residual } = await compress(Float32Array.of(1, 1, 1), lost, codecs.fp32)
    assert.deepEqual(residual?.after, new Float32Array(3))
  })

  it('reports the norm of the decoded values', async () => {
    const g = Float32Array.from({ length: 300 }, (_, i) => Math.cos(i))
    for (const codec of all) {
      const { payload, norm: said } = await compress(g, null, codec)
      assert.equal(said, norm(codec.decode(payload, g.length)))
    }
  })
})

describe("A worker's position after a round", () => {
  const end = async (codec: Codec) => {
    const start = Float32Array.of(1, 2, 3, 4)
    const g = Float32Array.of(0.5, -0.25, 0.125, 1)
    const owed = Float32Array.of(8, -8, 4, 2)
    const { payload, residual } = await compress(g, owed, codec)
    compute(positionAfter, { start, sent: codec.decode(payload, 4), ...residual }, { end: start })
    return start
  }

  it('is its start minus its own progress, whatever was sent of that or owed before', async () => {
    for (const codec of all)
      for (const [i, value] of (await end(codec)).entries())
        assert.ok(Math.abs(value - [0.5, 2.25, 2.875, 3][i]) < 1e-5, `${codec.name}: ${value}`)
  })
})

describe('Error feedback that decays (SparseLoCo)', () => {
  it('is e <- beta e + g; sent = top(e); e <- e - sent', async () => {
    const before = Float32Array.from({ length: 64 }, (_, i) => Math.sin(i))
    const g = Float32Array.from({ length: 64 }, (_, i) => Math.cos(3 * i))
    const { payload, residual } = await compress(g, before, codecs.int4, 0.95)
    const e = g.map((value, i) => value + Math.fround(Math.fround(0.95) * before[i]))
    assert.deepEqual(payload, codecs.int4.encode(e))
    const sent = codecs.int4.decode(payload, e.length)
    assert.deepEqual(
      residual?.after,
      e.map((value, i) => value - sent[i]),
    )
  })
})
