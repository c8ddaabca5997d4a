// How a worker chooses its codec from the speed of its connection.
import assert from 'node:assert/strict'
import type { CodecName } from '../../../src/base/codec-names.js'
import { type CompressionFacts, chooseCodec } from '../../../src/protocol/outer/compression.js'

const bytes = new Map<CodecName, number>([
  ['fp32', 124e6],
  ['bf16', 62e6],
  ['int8', 31e6],
  ['int4', 16e6],
  ['topk', 1.4e6],
])
/** A round of 20 s, and a connection with this rate in megabytes per second. */
const facts = (rate: number, current: CodecName = 'int8'): CompressionFacts => ({
  bytes,
  roundMs: 20_000,
  transfers: [{ bytes: rate * 1e6, ms: 1_000 }],
  current,
})
const choice = (rate: number, current?: CodecName) => chooseCodec(facts(rate, current)).codec

describe('A worker that chooses its codec', () => {
  it('starts with eight bits, and says that nothing was measured', () => {
    const first = chooseCodec({ ...facts(1), current: null, transfers: [] })
    assert.deepEqual(first, { codec: 'int8', reason: 'int8: no transfer measured yet' })
    assert.equal(chooseCodec({ ...facts(1), roundMs: null }).codec, 'int8')
  })

  it('picks the most exact codec whose transfer is short enough for the round', () => {
    assert.deepEqual(
      [30, 14, 7, 3.2, 1.7, 0.2].map((rate) => choice(rate)),
      ['fp32', 'bf16', 'int8', 'int8', 'int4', 'topk'],
    )
  })

  it('picks the most compact codec if none fits', () => {
    assert.equal(choice(0.01), 'topk')
  })

  it('reports how much of the round the transfer would take, and at what rate', () => {
    assert.equal(
      chooseCodec(facts(7.5)).reason,
      'int8: 31.0 MB would take 4.1 s of a 20.0 s round at 60.0 Mbit/s',
    )
  })

  it('keeps a codec that still fits, and only moves to a more exact one with room to spare', () => {
    // fp32 would take 45 % of the round.
    assert.equal(choice(13.8, 'fp32'), 'fp32')
    assert.equal(choice(13.8, 'bf16'), 'bf16')
    assert.equal(choice(19, 'bf16'), 'fp32')
  })

  it('uses the fastest recent transfer, as other delays of a verdict say nothing about the connection', () => {
    const transfers = [
      { bytes: 31e6, ms: 1_000 },
      { bytes: 31e6, ms: 60_000 },
    ]
    assert.equal(chooseCodec({ ...facts(1), transfers }).codec, 'fp32')
  })
})
