// The compression of control messages and ledger entries.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import { CompressedStream, deflate, inflate } from '../../src/network/compression.js'
import { CONTROL_CAP_BYTES, encode } from '../../src/protocol/wire/codec.js'
import { seal } from '../../src/protocol/wire/envelope.js'
import { numbered, RUN } from './peers.js'

describe('Compression', () => {
  it('gives back every message of a stream, and makes none longer', () => {
    const repetitive = fc.tuple(fc.uint8Array({ maxLength: 300 }), fc.nat(60))
    fc.assert(
      fc.property(fc.array(repetitive), (parts) => {
        const [sender, receiver] = [new CompressedStream(), new CompressedStream()]
        for (const [part, times] of parts) {
          const message = encode(new Array(times).fill(part))
          const frame = sender.deflate(message)
          assert.ok(frame.length <= message.length)
          assert.deepEqual(receiver.inflate(frame), message)
        }
      }),
      { seed: 1, numRuns: 30 },
    )
  })

  it('shrinks a message that resembles earlier ones to a fifth', () => {
    const stream = new CompressedStream()
    const [first, second] = [1, 2].map((number) => seal(RUN, numbered(number)))
    stream.deflate(first)
    assert.ok(stream.deflate(second).length < second.length / 5)
  })

  it('inflates no more than it takes to see that a message is too large', () => {
    assert.equal(inflate(deflate(new Uint8Array(2 ** 22))).length, CONTROL_CAP_BYTES + 1)
    const long = new Uint8Array(2 ** 20).fill(deflate(new Uint8Array(100))[0])
    assert.equal(inflate(long), long)
  })

  it('throws or returns a bounded result for any corrupt frame', () => {
    const frame = deflate(encode(Array.from({ length: 20 }, (_, i) => numbered(i))))
    fc.assert(
      fc.property(fc.integer({ min: 1, max: frame.length - 1 }), fc.nat(255), fc.nat(3), (at, byte, cut) => {
        let length = 0
        try {
          length = inflate(frame.with(at, byte).subarray(0, frame.length - cut)).length
        } catch (error) {
          assert.ok(error instanceof Error)
        }
        assert.ok(length <= CONTROL_CAP_BYTES + 1)
      }),
      { seed: 1, numRuns: 500 },
    )
  })
})
