// Which parts of a run's text a tab downloads, and when.
import assert from 'node:assert/strict'
import { CHUNK_BYTES } from '../../../src/base/content.js'
import { peerId } from '../../../src/base/ids.js'
import { initialBytes, textFor } from '../../../src/peer/tab/peer/tab-text.js'
import type { BulkName, FetchOptions } from '../../../src/protocol/ports/mesh.js'
import type { Genesis } from '../../../src/protocol/swarmfile/genesis.js'

const [member, replica] = ['a', 'b'].map((letter) => peerId(`12D3KooW${letter.repeat(44)}`))
const tokens = Uint16Array.from({ length: CHUNK_BYTES }, (_, i) => i % 1000)
const [trainTokens, heldOutTokens, shards] = [tokens.length - 100, 100, 4]
const data = { trainTokens, heldOutTokens, vocabulary: 1000, content: 'a'.repeat(64) }
const genesisWith = (more: object) =>
  ({ data: { ...data, ...more }, run: { data: { shards } } }) as unknown as Genesis

describe("A tab's text", () => {
  const asked: { name: BulkName; donors: readonly string[]; only?: FetchOptions['only'] }[] = []
  beforeEach(() => {
    asked.length = 0
  })

  function source(more: object = {}) {
    const fetch = async (
      name: BulkName,
      donors: readonly string[],
      _: unknown,
      { only }: FetchOptions = {},
    ): Promise<Uint8Array> => {
      asked.push({ name, donors, only })
      // Parts that were not requested may be missing.
      const { from, to } = only ?? { from: 0, to: tokens.byteLength }
      const bytes = new Uint8Array(tokens.byteLength)
      bytes.set(new Uint8Array(tokens.buffer, from, to - from), from)
      return bytes
    }
    return { mesh: { fetch }, member, genesis: genesisWith(more) }
  }

  it('is downloaded shard by shard as rounds need it, from replicas if it knows any', async () => {
    const { tokens: split, ensureShard } = await textFor(source(), true)
    assert.equal(asked.length, 0)
    await Promise.all([ensureShard(1, [replica]), ensureShard(1, [])])
    const [begin, end] = [trainTokens / shards, (2 * trainTokens) / shards]
    assert.deepEqual(asked, [
      { name: { kind: 'corpus' }, donors: [replica], only: { from: 2 * begin, to: 2 * end } },
    ])
    const train = split.train as Uint16Array
    assert.deepEqual(train.slice(begin, end), tokens.slice(begin, end))
    assert.equal(train[begin - 1], 0)
    await ensureShard(0, [])
    assert.deepEqual(train.slice(0, end), tokens.slice(0, end))
    assert.deepEqual(asked[1].donors, [member])
  })

  it('has its first shard at once if it consists of conversations, to measure the speed on', async () => {
    const { tokens: split } = await textFor(source({ packing: { context: 16 } }), true)
    const end = trainTokens / shards
    assert.deepEqual((split.train as Uint16Array).slice(0, end), tokens.slice(0, end))
  })

  it('is downloaded at once if threads cannot share memory', async () => {
    const { tokens: split } = await textFor(source(), false)
    assert.deepEqual(split.train, tokens.slice(0, trainTokens))
    assert.deepEqual(split.heldOut, tokens.slice(trainTokens))
  })

  it('has a size that counts what is downloaded before the first round', () => {
    const genesis = genesisWith({})
    assert.equal(initialBytes(genesis, true), Math.ceil((2 * trainTokens) / shards))
    assert.equal(initialBytes(genesis, false), tokens.byteLength)
  })
})
