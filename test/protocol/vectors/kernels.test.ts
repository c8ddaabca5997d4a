// The kernels give the bits of plain loops, wherever a vector ends within their SIMD vectors, blocks and tiles.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { noise } from '../../../src/lab/experiments/virtual/noise.js'
import { optimizerIn } from '../../../src/protocol/outer/optimizer.js'
import { Checksum } from '../../../src/protocol/vectors/checksum.js'
import { codecs } from '../../../src/protocol/vectors/codec.js'
import { compute } from '../../../src/protocol/vectors/elementwise.js'
import { tileValues } from '../../../src/protocol/vectors/workspace.js'
import { configs, finite, huge, vectorOf } from '../../peer/state/outer-cases.js'
import { outerOptions } from '../paper/made.js'
import { anyFormulas } from '../paper/user-formulas.js'
import { plainCoded, plainlyEvaluated } from './plain.js'

const long = noise(1, tileValues + 301)

describe('The kernels of a codec', () => {
  const vectors = fc.integer({ min: 1, max: 300 }).chain((length) => vectorOf(length, finite, huge))
  /** As after Adam's first step, which puts every value on the threshold of int2. */
  const signs = long.subarray(0, 256).map((value) => Math.sign(value) / 1024)

  for (const name of ['bf16', 'int8', 'int4', 'int2'] as const)
    it(`encode and decode ${name} like plain loops`, async () => {
      const agrees = (values: Float32Array) => {
        const payload = codecs[name].encode(values)
        assert.deepEqual(
          { payload, decoded: codecs[name].decode(payload, values.length) },
          plainCoded(name, values),
        )
      }
      await fc.assert(fc.property(vectors, agrees), { examples: [[long], [signs]], numRuns: 40 })
    })
})

describe('The kernel of formulas', () => {
  it("evaluates the rule of any method like a plain loop, also if it is a user's", async () => {
    const users = anyFormulas.map((formulas) => outerOptions({ method: 'formulas', formulas, bufferSize: 2 }))
    const vectors = fc
      .integer({ min: 1, max: 9 })
      .chain((length) => fc.array(vectorOf(length, finite, huge), { minLength: 6, maxLength: 6 }))
    await fc.assert(
      fc.property(fc.oneof(configs, users), vectors, fc.nat(1), (config, values, phase) => {
        const { rule, scalars } = optimizerIn(config).step(phase, config)
        const numbers = { ...scalars, weight: 0.3 }
        const named = <Value>(names: readonly string[], value: (index: number) => Value) =>
          Object.fromEntries(names.map((name, i) => [name, value(i)]))
        const outputs = named(rule.writes, () => new Float32Array(values[0].length))
        const areFinite = compute(
          rule.formulas,
          { ...numbers, ...named(rule.reads, (i) => values[i]) },
          outputs,
        )
        const expected = Array.from(values[0], (_, at) =>
          plainlyEvaluated(rule.formulas, { ...numbers, ...named(rule.reads, (i) => values[i][at]) }),
        )
        for (const name of rule.writes)
          assert.deepEqual(
            [...outputs[name]],
            expected.map((element) => element[name]),
          )
        assert.equal(
          areFinite,
          Object.values(outputs).every((output) => output.every(Number.isFinite)),
        )
      }),
    )
  })

  it('works in place across tiles, and touches nothing beside its output', () => {
    const all = long.slice()
    const x = all.subarray(1, -2)
    assert.ok(compute('x = 1 / x', { x }, { x }))
    assert.deepEqual(
      all,
      long.map((value, i) => (i < 1 || i >= long.length - 2 ? value : 1 / value)),
    )
  })
})

describe('A checksum', () => {
  const of = (values: Float32Array) => new Checksum().add(values).value

  it('is the same on every machine, however the vector is divided', () => {
    const values = Float32Array.from(long, (_, i) => i / 8)
    assert.equal(of(values), '0088ac60acafcb5a00f2eb5cac45cc5e22a1a575739a8a555ab24e59aac2b979')
    assert.equal(new Checksum().add(values.subarray(0, 100)).add(values.subarray(100)).value, of(values))
  })

  it('changes with any bit, and if two values change places', async () => {
    const place = fc.nat(long.length - 1)
    await fc.assert(
      fc.property(place, place, fc.nat(31), (a, b, bit) => {
        const [flipped, swapped] = [long.slice(), long.slice()]
        new Uint32Array(flipped.buffer)[a] ^= 1 << bit
        ;[swapped[a], swapped[b]] = [long[b], long[a]]
        assert.notEqual(of(flipped), of(long))
        assert.equal(of(swapped) === of(long), long[a] === long[b])
      }),
    )
  })
})
