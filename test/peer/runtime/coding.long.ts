// Encoding a pseudo-gradient in slices gives the same bytes as encoding it at once.
import assert from 'node:assert/strict'
import { sha256 } from '../../../src/base/node/sha256.js'
import { sliceValues } from '../../../src/base/slices.js'
import { realWorld } from '../../../src/peer/real-world.js'
import { encodeGradient } from '../../../src/peer/runtime/coding.js'
import { codecsOf } from '../../../src/protocol/vectors/codec.js'
import { fragmentAt } from '../../../src/protocol/vectors/fragments.js'
import { chunkLayoutOf } from '../../../src/protocol/wire/chunks.js'
import { compress } from '../../protocol/vectors/plain.js'

describe('Encoding in slices', () => {
  const length = 3 * sliceValues + 1001
  const gradient = Float32Array.from({ length }, (_, i) => Math.sin(i))
  const lost = gradient.map((value, i) => value / (3 + (i % 7)))
  const [density, feedback] = [0.05, 0.9]

  for (const codec of codecsOf({ codec: 'auto', density }).values())
    it(`matches whole-vector ${codec.name} in payload, hashes, norm and residual, and does not modify its inputs`, async () => {
      const untouched = [gradient.slice(), lost.slice()]
      for (const residual of [null, lost])
        for (const fragment of [undefined, fragmentAt(length, 3, 1)]) {
          const coded = await encodeGradient(
            { gradient, residual, codec: codec.name, fragment, density, feedback },
            realWorld,
          )
          const { payload, norm, residual: made } = compress(gradient, residual, codec, fragment, feedback)
          const expected = {
            payload,
            chunkLayout: chunkLayoutOf(payload, sha256),
            norm,
            residual: made?.after ?? null,
          }
          assert.deepEqual(coded, expected)
        }
      assert.deepEqual([gradient, lost], untouched)
    })

  it('rejects a value that is not finite, and reports its index', async () => {
    const lastIs = (value: number) => new Float32Array(sliceValues + 2).fill(value, -1)
    const nan = encodeGradient(
      { gradient: lastIs(Number.NaN), residual: null, codec: 'int8', density },
      realWorld,
    )
    await assert.rejects(nan, /is NaN at parameter 262145; it is not sent/)
    const overflow = encodeGradient(
      { gradient: lastIs(3e38), residual: lastIs(3e38), codec: 'int8', density },
      realWorld,
    )
    await assert.rejects(overflow, /together with the residual it is Infinity at parameter 262145/)
  })
})
