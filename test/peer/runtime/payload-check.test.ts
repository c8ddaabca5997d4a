// Payloads with every codec, checked in slices before any of their data is used.

import assert from 'node:assert/strict'
import { contentName } from '../../../src/base/node/content-name.js'
import { sliceValues } from '../../../src/base/slices.js'
import { realWorld } from '../../../src/peer/real-world.js'
import { checkPayload, type PayloadFormat } from '../../../src/peer/runtime/payload-check.js'
import type { Manifest } from '../../../src/protocol/core/messages.js'
import { type CodecName, codecsOf } from '../../../src/protocol/vectors/codec.js'
import { fragmentAt } from '../../../src/protocol/vectors/fragments.js'
import { compress } from '../../protocol/vectors/plain.js'
import { contributionOf } from '../fakes.js'

const parameters = sliceValues + 5_000
const codecs = codecsOf({ codec: 'auto', density: 0.05 })
const format: PayloadFormat = { parameters, fragments: 1, density: 0.05, codecs }
const g = Float32Array.from({ length: parameters }, (_, i) => Math.sin(i * i))
const { manifest: template } = contributionOf([1])

const payloadProblem = async (...args: Parameters<typeof checkPayload>) =>
  (await checkPayload(...args)).problem

function sentBy(codec: CodecName): { manifest: Manifest; payload: Uint8Array } {
  const { payload, norm } = compress(g, null, codecs.get(codec) ?? assert.fail())
  const named = { payload: contentName(payload), bytes: payload.length }
  return { manifest: { ...template, ...named, codec, norm }, payload }
}

describe('An arriving payload', () => {
  for (const codec of codecs.keys()) {
    it(`is valid as ${codec} over several slices`, async () => {
      const { manifest, payload } = sentBy(codec)
      assert.equal(await payloadProblem(manifest, payload, format, realWorld), null)
    })

    it(`is refused as ${codec} if its norm does not match the decoded values`, async () => {
      const { manifest, payload } = sentBy(codec)
      const wrongNorm = { ...manifest, norm: 1.01 * manifest.norm }
      assert.match(
        (await payloadProblem(wrongNorm, payload, format, realWorld)) ?? '',
        /has norm .*, but its manifest says/,
      )
    })
  }

  it('is refused if the run does not use its codec', async () => {
    const { manifest, payload } = sentBy('int4')
    const strict = { ...format, codecs: codecsOf({ codec: 'int8', density: 1 }) }
    assert.equal(
      await payloadProblem(manifest, payload, strict, realWorld),
      'its codec is int4, but this run uses int8',
    )
  })

  it('with a fragment is valid if the run has that fragment, and if the size matches', async () => {
    const { start, end } = fragmentAt(parameters, 3, 2)
    const { payload, norm } = compress(g, null, codecs.get('int4') ?? assert.fail(), { start, end })
    const named = { payload: contentName(payload), bytes: payload.length, norm }
    const manifest: Manifest = { ...template, ...named, codec: 'int4', fragment: 2 }
    const problem = (changes: object, fragments = 3) =>
      payloadProblem({ ...manifest, ...changes }, payload, { ...format, fragments }, realWorld)
    assert.equal(await problem({}), null)
    assert.equal(await problem({}, 1), 'its fragment is 2, but this run does not use fragments')
    assert.equal(await problem({ fragment: undefined }), 'its fragment is missing, but this run has 3')
    assert.equal(await problem({ fragment: 3 }), 'its fragment is 3, but this run has 3')
    assert.match((await problem({}, 4)) ?? '', /its payload is \d+ bytes long, not \d+/)
  })

  it('is refused if its length does not match its codec', async () => {
    const { manifest, payload } = sentBy('int8')
    const expected = new RegExp(`is ${payload.length - 1} bytes long, not ${payload.length}`)
    assert.match((await payloadProblem(manifest, payload.subarray(1), format, realWorld)) ?? '', expected)
  })

  it('is refused with an explanation if it cannot be decoded', async () => {
    const { manifest, payload } = sentBy('int8')
    new DataView(payload.buffer).setFloat32(0, Number.NaN, true)
    const hostile = { ...manifest, payload: contentName(payload) }
    assert.match(
      (await payloadProblem(hostile, payload, format, realWorld)) ?? '',
      /^its payload is not valid int8: the scale of the block starting at value 0 is NaN/,
    )
  })
})
