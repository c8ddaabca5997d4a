// The codec and the envelope: valid messages survive a round trip, and invalid ones
// are rejected with a reason.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import type { z } from 'zod'
import { runId } from '../../../src/base/ids.js'
import { CONTROL_CAP_BYTES, decode, encode, MalformedMessage } from '../../../src/protocol/wire/codec.js'
import { ForeignMessage, open, PROTOCOL_VERSION, seal } from '../../../src/protocol/wire/envelope.js'
import { gradientFrameSchema } from '../../../src/protocol/wire/frames.js'
import {
  bulkNameSchema,
  helloAnswerSchema,
  helloSchema,
  messageSchema,
} from '../../../src/protocol/wire/schemas.js'
import { bulkNames, helloAnswers, hellos, messages, runs } from './samples.js'

const RUN = runId('c'.repeat(64))

function malformed(bytes: Uint8Array, schema: z.ZodType = messageSchema): string {
  try {
    decode(bytes, schema, CONTROL_CAP_BYTES)
  } catch (error) {
    assert(error instanceof MalformedMessage, String(error))
    return error.reason
  }
  return assert.fail('it was accepted')
}

describe('The codec', () => {
  it('preserves every message', async () => {
    await fc.assert(
      fc.property(messages, (message) => {
        assert.deepEqual(decode(encode(message), messageSchema, CONTROL_CAP_BYTES), message)
      }),
    )
  })

  it('preserves hellos, their answers and bulk names', async () => {
    const survives = <T>(values: fc.Arbitrary<T>, schema: z.ZodType<T>) =>
      fc.assert(
        fc.property(values, (value) => {
          assert.deepEqual(decode(encode(value), schema, CONTROL_CAP_BYTES), value)
        }),
      )
    await survives(hellos, helloSchema)
    await survives(helloAnswers, helloAnswerSchema)
    await survives(bulkNames, bulkNameSchema)
  })

  it('reports surplus bytes without printing the data before them', () => {
    const bytes = Uint8Array.of(...encode([{ secret: 1 }, 'secret']), ...encode('rest'))
    assert.equal(malformed(bytes), 'not msgpack: Data read, but end of buffer not reached')
  })

  it('rejects arbitrary bytes as malformed and never fails in any other way', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 2000 }), (bytes) => {
        malformed(bytes)
      }),
      { numRuns: 2000 },
    )
  })

  it('either rejects a message with a changed byte or returns a valid message', async () => {
    await fc.assert(
      fc.property(messages, fc.nat(), fc.integer({ min: 1, max: 255 }), (message, at, change) => {
        const bytes = encode(message)
        bytes[at % bytes.byteLength] ^= change
        try {
          decode(bytes, messageSchema, CONTROL_CAP_BYTES)
        } catch (error) {
          assert(error instanceof MalformedMessage, String(error))
        }
      }),
      { numRuns: 1000 },
    )
  })

  it('rejects an incomplete message', async () => {
    await fc.assert(
      fc.property(messages, fc.nat(), (message, at) => {
        const bytes = encode(message)
        malformed(bytes.subarray(0, at % bytes.byteLength))
      }),
    )
  })

  it('rejects 64 KiB of empty maps', () => {
    const bomb = new Uint8Array(CONTROL_CAP_BYTES).fill(0x80)
    bomb.set([0xdc, 0xff, 0xfd])
    malformed(bomb)
  })

  it('rejects arrays nested 64 Ki deep without exhausting the stack', () => {
    assert.match(malformed(new Uint8Array(CONTROL_CAP_BYTES).fill(0x91)), /not msgpack/)
  })

  it('rejects a header that announces too much data before allocating memory', () => {
    for (const header of [0xdd, 0xdf, 0xdb, 0xc6]) {
      assert.match(malformed(Uint8Array.of(header, 0x7f, 0xff, 0xff, 0xff)), /not msgpack/)
    }
  })

  it('checks the size before decoding', () => {
    const bytes = new Uint8Array(CONTROL_CAP_BYTES + 1)
    assert.match(malformed(bytes), /65537 bytes, but at most 65536 are allowed/)
  })

  it('rejects unknown keys, wrong types and non-finite numbers, and says where they are', () => {
    const wanted = { type: 'want-digest', epoch: 0, term: 1, version: 3 }
    const farewell = { type: 'farewell', utilisation: 1, emulated: 0, bytesSent: {}, interClusterBytes: 0 }
    for (const wrong of [
      { ...wanted, extra: 1 },
      { ...wanted, term: '1' },
      { ...wanted, term: -1 },
      { ...wanted, term: 1.5 },
      { ...wanted, type: 'want digest' },
      { type: 'validated', version: 1, loss: Number.NaN },
      { type: 'validated', version: 1, loss: Number.POSITIVE_INFINITY },
      { ...farewell, bytesSent: { gossip: Number.NaN } },
      { type: 'leave', reason: 'x'.repeat(3000) },
      { type: 'give-up', assignment: '7', reason: '' },
      { ...wanted, version: 2 ** 60 },
      { type: 'redirect', epoch: 0, term: 1, leader: null, replicas: new Array(65).fill({}) },
    ]) {
      malformed(encode(wrong))
    }
    assert.match(malformed(encode({ name: 'x', run: 'zz', config: null }), helloSchema), /^run: not a run id/)
  })

  it('does not let a key named __proto__ modify a prototype', () => {
    const bytes = encode(JSON.parse('{"type":"leave","reason":"x","__proto__":{"polluted":true}}'))
    malformed(bytes)
    assert.equal(({} as { polluted?: boolean }).polluted, undefined)
  })

  it('preserves chunk frames with their bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 1000 }), fc.nat({ max: 700 }), (bytes, index) => {
        const frame = { type: 'chunk' as const, payload: 'd'.repeat(64), index, bytes, reached: [] }
        const back = decode(encode(frame), gradientFrameSchema, CONTROL_CAP_BYTES)
        assert(back.type === 'chunk')
        assert.deepEqual([...back.bytes], [...bytes])
        assert.equal(back.index, index)
      }),
    )
  })
})

describe('An envelope', () => {
  it('can be opened in its own run', async () => {
    await fc.assert(
      fc.property(runs, messages, (run, message) => {
        assert.deepEqual(open(seal(run, message), run, messageSchema, CONTROL_CAP_BYTES), message)
      }),
    )
  })

  it('is rejected in another run, naming both', () => {
    const bytes = seal(runId('d'.repeat(64)), { type: 'leave', reason: 'x' })
    assert.throws(
      () => open(bytes, RUN, messageSchema, CONTROL_CAP_BYTES),
      (error) => error instanceof ForeignMessage && error.reason === `run ${'d'.repeat(64)}, ours is ${RUN}`,
    )
  })

  it('is rejected by another protocol version before its message is read', () => {
    const bytes = encode({ skein: PROTOCOL_VERSION + 1, run: RUN, message: 'of the future' })
    assert.throws(
      () => open(bytes, RUN, messageSchema, CONTROL_CAP_BYTES),
      (error) =>
        error instanceof ForeignMessage &&
        error.reason ===
          `it uses protocol version ${PROTOCOL_VERSION + 1}, and this machine version ${PROTOCOL_VERSION}; upgrade this machine to skein 0.${PROTOCOL_VERSION + 1}`,
    )
  })

  it('is always either valid, malformed or foreign, whatever the bytes', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 500 }), (bytes) => {
        assert.throws(() => open(bytes, RUN, messageSchema, CONTROL_CAP_BYTES), MalformedMessage)
      }),
    )
  })
})
