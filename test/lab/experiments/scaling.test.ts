// Power laws, and the scaling of a sweep over sizes and lengths, tested on data with known laws.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { fitPowerLaw, placeOf, valueAt } from '../../../src/lab/experiments/power-law.js'
import { type Point, scalingOf } from '../../../src/lab/experiments/scaling.js'

const near = (actual: number, expected: number, share = 1e-6) =>
  assert.ok(Math.abs(actual / expected - 1) < share, `${actual} is not about ${expected}`)

describe('The fit of a power law', () => {
  const xs = [1e4, 2e4, 5e4, 1e5, 3e5]

  it('recovers the law that generated the points, and extrapolates it', () =>
    fc.assert(
      fc.property(
        fc.double({ min: 0.1, max: 100, noNaN: true }),
        fc.double({ min: -0.5, max: -0.01, noNaN: true }),
        fc.constantFrom(0, 0.5),
        (factor, exponent, floor) => {
          const law = fitPowerLaw(
            xs.map((x) => ({ x, y: floor + factor * x ** exponent })),
            floor,
          )
          near(law.exponent, exponent)
          near(valueAt(law, 1e6), floor + factor * 1e6 ** exponent)
          near(placeOf(law, valueAt(law, 1e6)), 1e6)
        },
      ),
    ))

  it('is hardly affected by one bad run', () => {
    const samples = xs.map((x, at) => ({ x, y: 18 * x ** -0.1 * (at === 2 ? 1.5 : 1) }))
    near(fitPowerLaw(samples).exponent, -0.1, 0.05)
  })
})

describe('The scaling of a sweep', () => {
  /** Several clusters need twice as many tokens as one. */
  const lossOf = (clusters: number, size: number, tokens: number) =>
    20 * size ** -0.05 * (clusters === 1 ? tokens : tokens / 2) ** -0.1
  /** Points for 1 and 4 clusters; runs end with a round, and not at an exact number of tokens. */
  const madeOf = (loss: typeof lossOf): readonly Point[] =>
    [1, 4].flatMap((clusters) =>
      [1e4, 2e4, 4e4, 8e4].flatMap((size) =>
        [1e6, 2.01e6, 4.02e6].map((tokens) => {
          return {
            clusters,
            size,
            parameters: 2 * size,
            tokens,
            steps: 50,
            loss: loss(clusters, size, tokens),
          }
        }),
      ),
    )
  const points = madeOf(lossOf)

  it('keeps the laws of two methods apart, and compares clusters within a method', () => {
    const better = madeOf((...point) => 0.8 * lossOf(...point))
    const { laws, worths } = scalingOf([
      ...points.map((point) => ({ ...point, method: 'published' })),
      ...better.map((point) => ({ ...point, method: 'recipe' })),
    ])
    const factorOf = (method: string) => laws.filter((law) => law.method === method)[0].law.factor
    near(factorOf('recipe') / factorOf('published'), 0.8)
    assert.equal(worths.length, 24)
    for (const { efficiency } of worths) near(efficiency, 0.5)
  })

  it('fits laws over sizes for each length, over lengths for each size, and over compute', () => {
    const { floor, laws } = scalingOf(points)
    const own = laws.filter(({ clusters }) => clusters === 4)
    assert.deepEqual(
      own.map(({ by }) => by),
      [...Array(3).fill('size'), ...Array(4).fill('tokens'), 'compute'],
    )
    for (const { by, law, heldOut } of own.slice(0, -1)) {
      near(law.exponent, by === 'size' ? -0.05 : -0.1)
      assert.ok(heldOut)
      near(heldOut.predicted, heldOut.measured)
    }
    assert.equal(floor.value, 0)
  })

  it('has a floor if that improves predictions of unseen points', () => {
    const above = 1.2
    const { floor, laws } = scalingOf(madeOf((...run) => above + lossOf(...run)))
    near(floor.value, above, 0.1)
    assert.ok(floor.error !== null && floor.errorWithout !== null && floor.error < floor.errorWithout)
    for (const { law, heldOut } of laws.filter(({ by }) => by !== 'compute')) {
      assert.equal(law.floor, floor.value)
      assert.ok(heldOut)
      near(heldOut.predicted, heldOut.measured, 1e-3)
    }
  })

  it('has no floor if each law has only two points, which leaves none to test it with', () => {
    const few = points.filter(({ size, tokens }) => size < 3e4 && tokens < 3e6)
    assert.deepEqual(scalingOf(few).floor, { value: 0, error: null, errorWithout: null })
  })

  it('fits the law over compute only to runs that no cheaper run beats', () => {
    // Three budgets, each with an efficient size and a wasteful one.
    const made = [1, 2, 4].flatMap((times) =>
      [1, 1.3].map((waste, at) => {
        const [size, tokens] = [1e4 * 2 ** at, (1e6 * times) / 2 ** at]
        const loss = waste * (size * tokens) ** -0.1
        return { clusters: 1, size, parameters: size, tokens, steps: 50, loss }
      }),
    )
    const [{ law }] = scalingOf(made).laws.filter(({ by }) => by === 'compute')
    near(law.exponent, -0.1)
    near(valueAt(law, 6 * 1e10), 1e10 ** -0.1)
  })

  it('says what four clusters are worth, and how long an exchange may take for them to pay off', () => {
    const { worths } = scalingOf(points)
    assert.equal(worths.length, 12)
    for (const { efficiency, worth, exchangeSteps, bytesPerStep, parameters } of worths) {
      near(efficiency, 0.5)
      near(worth, 2)
      near(exchangeSteps, 50)
      near(bytesPerStep?.ring ?? 0, (2 * 4 * parameters * 0.75) / 50)
      near(bytesPerStep?.leader ?? 0, (2 * 4 * parameters * 3) / 50)
    }
  })

  it('says so if an additional cluster never pays off', () => {
    const worse = points.map((point) => (point.clusters === 4 ? { ...point, loss: 1.2 * point.loss } : point))
    for (const { worth, bytesPerStep } of scalingOf(worse).worths) {
      assert.ok(worth < 1)
      assert.equal(bytesPerStep, null)
    }
  })
})
