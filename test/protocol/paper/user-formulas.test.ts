// An outer optimizer that a swarm file defines by formulas.

import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { initialState, optimizerIn } from '../../../src/protocol/outer/optimizer.js'
import { parseSwarmFile } from '../../../src/protocol/swarmfile/parse.js'
import { type OuterConfig, runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import { configs, finite, vectorOf } from '../../peer/state/outer-cases.js'
import { anyFormulas, builtInFormulas } from './user-formulas.js'

const outerOf = (outer: object): OuterConfig =>
  parseSwarmFile(
    JSON.stringify({ name: 'x', run: { outer }, clusters: [{ name: 'a' }], devices: { count: 1 } }),
    'x.yaml',
  ).run.outer

function stateAfter(outer: OuterConfig, [theta, ...gs]: readonly Float32Array[], weight = 1) {
  const optimizer = optimizerIn(outer)
  const { phase: _, ...vectors } = gs.reduce(
    (state, g) => optimizer.apply(state, g, weight, outer),
    initialState(theta, optimizer),
  )
  return vectors
}

describe('Formulas in a swarm file', () => {
  for (const [method, written] of Object.entries(builtInFormulas))
    it(`can express ${method}, bit for bit`, async () => {
      const { formulas } = outerOf({ method: 'formulas', formulas: written })
      await fc.assert(
        fc.property(configs, fc.array(vectorOf(5, finite), { minLength: 12 }), (config, vectors) => {
          assert.deepEqual(
            stateAfter({ ...config, method: 'formulas', formulas }, vectors, 0.7),
            stateAfter({ ...config, method }, vectors, 0.7),
          )
        }),
      )
    })

  it("know a contribution's staleness and steps, unless the file has its own of these names", () => {
    const thetaAfter = (formulas: object) => {
      const outer = outerOf({ method: 'formulas', formulas })
      const [optimizer, contribution] = [optimizerIn(outer), { staleness: 3, steps: 20 }]
      const state = initialState(Float32Array.of(0), optimizer)
      return optimizer.apply(state, Float32Array.of(8), 1, { ...outer, contribution }).theta[0]
    }
    assert.equal(thetaAfter({ step: 'theta = g / (1 + staleness) + steps' }), 22)
    assert.equal(
      thetaAfter({ constants: { steps: 5 }, step: 'staleness = 2; theta = g / staleness + steps' }),
      9,
    )
  })

  it('have functions, negation and intermediate values', () => {
    for (const [step, expected] of [
      ['theta = sign(g) + abs(g) * 1e1', 19],
      ['theta = max(-1, min(g, 1)) - -theta', 7],
      ['x = N; x = x + t; y = x; x = x * g; theta = x + y', -5],
      ['theta = pow(N, 3) + max(t, 2) + sqrt(N)', 68],
    ] as const) {
      const outer = outerOf({ method: 'formulas', formulas: { step } })
      assert.equal(stateAfter(outer, [Float32Array.of(8), Float32Array.of(-2)]).theta[0], expected, step)
    }
  })

  it('are refused with the key and a remedy', () => {
    const step = 'theta = theta - g'
    const many = Object.fromEntries(Array.from({ length: 17 }, (_, i) => [`k${i}`, i]))
    for (const [formulas, problem] of [
      [undefined, /set run.outer.formulas.step, as in/],
      [{ step: 'm = m + g; theta = m' }, /formulas.step is invalid: m has no value; list it in slots/],
      [{ step, milestone: 'theta = exp(g)' }, /formulas.milestone .* calls exp, but the functions are sqrt/],
      [{ step: 'theta = process.exit(1)' }, /unexpected '\.' as word 4/],
      [{ step: 'theta = min(g)' }, /unexpected '\)' as word 6/],
      [{ step: 'theta = pow(g, 2)' }, /pow of a vector; multiply/],
      [{ step: 'theta = g * pow(2, 0.5)' }, /formula for theta is NaN at t = 1/],
      [{ step, milestone: 'theta = 1 / c * g' }, /is Infinity at t = 4/],
      [{ step: 'theta = 1e39 * g' }, /too large for fp32/],
      [{ step: `lr = 1; ${step}` }, /lr cannot be assigned to/],
      [{ step: 'thetta = theta - g' }, /no formula computes theta/],
      [{ step, slots: ['m'] }, /no formula computes m/],
      [{ step, constants: { k: 1 } }, /no formula uses k/],
      [{ step, slots: ['weight'] }, /weight is taken/],
      [{ step, slots: ['m'], constants: { m: 1 } }, /constants is invalid: the name m is taken/],
      [{ step, slots: ['a b'] }, /a name has up to 32 letters/],
      [{ step, slots: [...'vwxyz'] }, /slots.* at most 4/],
      [{ step, constants: many }, /at most 16/],
      [{ step: step.padEnd(2001) }, /step.* at most 2000 characters/],
      [{ step: `theta = ${'('.repeat(1000)}` }, /more than 64 names/],
    ] as const)
      assert.throws(() => outerOf({ method: 'formulas', formulas }), problem)
    assert.throws(() => outerOf({ formulas: { step } }), /set run.outer.method: formulas/)
    assert.throws(() => outerOf({ method: './mine.mjs' }), /write them in run.outer.formulas/)
  })

  it('with random edits are either rejected by the schema or run without an error', async () => {
    const damage = fc.oneof(fc.string({ maxLength: 3 }), fc.string({ unit: 'binary', maxLength: 2 }))
    const outcomes = new Set<boolean>()
    await fc.assert(
      fc.property(anyFormulas, fc.nat(), fc.nat(3), damage, (formulas, place, cut, inserted) => {
        const at = place % formulas.step.length
        const step = formulas.step.slice(0, at) + inserted + formulas.step.slice(at + cut)
        const { success, data } = runSchema.safeParse({
          outer: { method: 'formulas', formulas: { ...formulas, step } },
        })
        outcomes.add(success)
        if (success) stateAfter(data.outer, [Float32Array.of(1), Float32Array.of(2)])
      }),
      { numRuns: 1500 },
    )
    assert.equal(outcomes.size, 2)
  })
})
