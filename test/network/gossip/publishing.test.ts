// How many chunks a message of a contribution carries.
import assert from 'node:assert/strict'
import { CHUNK_BYTES } from '../../../src/base/content.js'
import { inflate } from '../../../src/network/compression.js'
import type { Gossip } from '../../../src/network/gossip/gossip.js'
import { Publisher } from '../../../src/network/gossip/publishing.js'
import { open } from '../../../src/protocol/wire/envelope.js'
import { FRAME_CAP_BYTES, gradientFrameSchema } from '../../../src/protocol/wire/frames.js'
import { contributionOf, payloadOf, RUN } from '../peers.js'

const payload = payloadOf(5.5 * CHUNK_BYTES)

/** The first chunk of each message, for subscribers with these budgets in chunks. */
async function messagesFor(...budgets: number[]): Promise<number[]> {
  const starts: number[] = []
  const parts: Uint8Array[] = []
  const gossip = {
    budget: { of: (peer: number) => budgets[peer] * CHUNK_BYTES },
    subscribers: () => [...budgets.keys()],
    reached: () => [],
    waitForRoom: async () => {},
    publish: async (_: string, bytes: Uint8Array) => {
      const frame = open(inflate(bytes), RUN, gradientFrameSchema, FRAME_CAP_BYTES)
      if (frame.type !== 'chunk') return budgets.length
      starts.push(frame.index)
      return parts.push(frame.bytes)
    },
  }
  await new Publisher(gossip as unknown as Gossip).publish(RUN, 'topic', contributionOf(payload), payload)
  assert(Buffer.concat(parts).equals(payload))
  return starts
}

describe('A message of a contribution', () => {
  it('carries up to 1 MiB, and half the budget of its slowest recipient', async () => {
    assert.deepEqual(await messagesFor(100), [0, 4])
    assert.deepEqual(await messagesFor(100, 5), [0, 2, 4])
  })

  it('carries one chunk on a slow path, or if others have to forward it', async () => {
    assert.deepEqual(await messagesFor(0.1), [0, 1, 2, 3, 4, 5])
    assert.deepEqual(await messagesFor(...new Array<number>(16).fill(100)), [0, 1, 2, 3, 4, 5])
  })
})
