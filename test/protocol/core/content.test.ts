// Tests content names, the hashes that identify bulk data, and the chunks from which they are computed.
import assert from 'node:assert/strict'
import * as fc from 'fast-check'
import {
  CHUNK_BYTES,
  chunkBytesOf,
  chunkCountOf,
  MAX_CHUNKS,
  nameOf,
  nameOfChunks,
  splitIntoChunks,
} from '../../../src/base/content.js'
import { ContentHasher, chunkHashesInSlices, contentName } from '../../../src/base/node/content-name.js'
import { sha256 } from '../../../src/base/node/sha256.js'

const content = (bytes: number) => Uint8Array.from({ length: bytes }, (_, i) => (i * 2654435761) >>> 24)

describe('A content name', () => {
  it('is the hash of its size and of the hashes of its chunks', () => {
    const bytes = content(CHUNK_BYTES + 10)
    const chunks = [bytes.subarray(0, CHUNK_BYTES), bytes.subarray(CHUNK_BYTES)].map(sha256)
    assert.equal(nameOf(bytes, sha256), sha256(Buffer.from(`${bytes.length}\n${chunks.join('\n')}`)))
  })

  it('does not depend on the pieces in which its bytes arrive', async () => {
    const bytes = content(2 * CHUNK_BYTES + 5)
    await fc.assert(
      fc.property(fc.array(fc.integer({ min: 1, max: 300_000 }), { minLength: 1 }), (lengths) => {
        const hasher = new ContentHasher(bytes.length)
        for (let at = 0, i = 0; at < bytes.length; i++) {
          const length = lengths[i % lengths.length]
          hasher.update(bytes.subarray(at, at + length))
          at += length
        }
        assert.equal(hasher.name(), contentName(bytes))
      }),
      { numRuns: 20 },
    )
    assert.equal(nameOfChunks(bytes.length, await chunkHashesInSlices(bytes), sha256), contentName(bytes))
  })

  it('differs for other bytes, another size and empty content', () => {
    const bytes = content(100)
    const names = [bytes, bytes.subarray(1), new Uint8Array(100), new Uint8Array(0)].map(contentName)
    assert.equal(new Set(names).size, 4)
  })
})

describe('Chunks', () => {
  it('grow with the content, so that their hashes always fit in a control message', async () => {
    assert.equal(chunkBytesOf(30e6), CHUNK_BYTES)
    await fc.assert(
      fc.property(fc.integer({ min: 0, max: 2 ** 40 }), (bytes) => {
        assert(chunkCountOf(bytes) <= MAX_CHUNKS)
      }),
    )
  })

  it('contain the content in order', async () => {
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), fc.integer({ min: 1, max: 64 }), (bytes, chunkBytes) => {
        assert.deepEqual(Buffer.concat(splitIntoChunks(bytes, chunkBytes)), Buffer.from(bytes))
      }),
    )
  })
})
