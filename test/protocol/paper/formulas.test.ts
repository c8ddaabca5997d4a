// The formulas that define a method, and the rule generated from them.
import assert from 'node:assert/strict'
import { ruleOf } from '../../../src/protocol/outer/rule.js'
import { compute } from '../../../src/protocol/vectors/elementwise.js'

/** The new value of `theta` after one formula, with theta = 8, g = 2, m = 3 and the scalar a = 0.5. */
function thetaOf(formula: string): number {
  const vectors = { theta: Float32Array.of(8), g: Float32Array.of(2), m: Float32Array.of(3) }
  compute(
    ruleOf(['m'], `theta = ${formula}`).formulas,
    { ...vectors, weight: 1, a: 0.5 },
    { theta: vectors.theta },
  )
  return vectors.theta[0]
}

describe('A formula', () => {
  it('evaluates brackets first, then products, then sums, each from left to right', () => {
    assert.equal(thetaOf('theta - g - m'), 3)
    assert.equal(thetaOf('theta / g / a'), 8)
    assert.equal(thetaOf('theta - a * g + m'), 10)
    assert.equal(thetaOf('(theta - a) * (g + m)'), 37.5)
    assert.equal(thetaOf('sqrt(theta * g) / 1.6'), 2.5)
  })

  it('that cannot be parsed is refused, naming the word where it goes wrong', () => {
    for (const [formula, problem] of [
      ['theta = g +', /'theta = g \+' ends too early/],
      ['theta = (g', /ends too early/],
      ['theta = g m', /has an unexpected 'm' as word 4/],
      ['theta = g ^ 2', /has an unexpected '\^' as word 4/],
      ['theta == g', /has an unexpected '=' as word 3/],
      ['2 = g', /has an unexpected '2' as word 1/],
      ['theta = 1.2.3', /has an unexpected '1\.2\.3' as word 3/],
    ] as const)
      assert.throws(() => ruleOf([], formula), problem)
  })
})

describe('A rule', () => {
  it('knows what it reads, writes and clears, and which names are scalars', () => {
    const rule = ruleOf(['m', 'buffer', 'unused'], 'mean = buffer / N\nm = mean + g\nbuffer = 0')
    assert.deepEqual(new Set(rule.reads), new Set(['g', 'buffer']))
    assert.deepEqual([rule.writes, rule.clears, rule.scalars], [['m'], ['buffer'], ['weight', 'N']])
  })

  it('is refused if one of its scalars has no value', () => {
    const theta = Float32Array.of(1)
    const rule = ruleOf([], 'theta = theta - eps * g')
    assert.throws(
      () => compute(rule.formulas, { theta, g: theta, weight: 1 }, { theta }),
      /need eps, which has no value/,
    )
  })
})
