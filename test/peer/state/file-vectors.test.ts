// Outer states in a file, which are bit-identical to those in memory.
import assert from 'node:assert/strict'
import { join } from 'node:path'
import * as fc from 'fast-check'
import { OuterSteps } from '../../../src/peer/state/outer-steps.js'
import { VectorFiles } from '../../../src/peer/store/vector-files.js'
import { codecs, codecsOf } from '../../../src/protocol/vectors/codec.js'
import { fragmentAt } from '../../../src/protocol/vectors/fragments.js'
import { exact } from '../fakes.js'
import { withFolder } from '../store/folders.js'
import { anything, configs, finite, firstState, outcomeOf, vectorOf } from './outer-cases.js'

describe('Outer steps on a file', () => {
  it('lead to the same state as steps in memory, and fail in the same cases', () =>
    withFolder(async (folder) => {
      let files = 0
      const cases = fc
        .record({
          config: configs,
          length: fc.integer({ min: 9, max: 32 }),
          count: fc.integer({ min: 1, max: 3 }),
        })
        .chain(({ config, length, count }) =>
          fc.record({
            config: fc.constant(config),
            count: fc.constant(count),
            theta: vectorOf(length, finite),
            steps: fc.array(fc.tuple(vectorOf(length, finite, anything), fc.nat({ max: count - 1 })), {
              maxLength: 12,
            }),
          }),
        )
      const property = fc.property(cases, async ({ config, count, theta, steps }) => {
        const rules = { outer: config, ...(count > 1 && { fragments: { count, mixing: 0 } }) }
        const codecsKnown = codecsOf(exact)
        const inMemory = new OuterSteps(rules, codecsKnown)
        files += 1
        const file = await VectorFiles.create(join(folder, `${files}`), theta.length)
        const inFile = new OuterSteps(rules, codecsKnown, file)
        const { phases } = firstState(theta, config, count)
        const first = inMemory.install({ theta: theta.slice(), slots: {}, phases }, 0, null)
        const [place] = inFile.allocate(1)
        file.write(place, theta)
        const adopted = inFile.adopt({
          places: { theta: place, slots: {} },
          phases,
          version: 0,
          expected: null,
        })
        assert.equal(adopted.stateDigest, first.stateDigest)
        let version = 1
        for (const [g, fragment] of steps) {
          const { start, end } = fragmentAt(theta.length, count, fragment)
          const bytes = codecs.fp32.encode(g.subarray(start, end))
          const coded = { codec: 'fp32', bytes } as const
          const takes = { version, coded, fragment, weight: 1, spare: null }
          const [expected, actual] = [inMemory, inFile].map((one) => outcomeOf(() => one.apply(takes)))
          assert.equal(actual, expected)
          if (/^[0-9a-f]{64}$/.test(expected)) version += 1
        }
        file.close()
        assert.throws(() => file.write(0, theta), /was closed/)
        await assert.rejects(file.bytes(0, 0, 4), /was closed/)
      })
      await fc.assert(property, { numRuns: 150 })
    }))
})
