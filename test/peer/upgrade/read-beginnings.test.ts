// A stored stream goes on behind what it has read of its compressed files.
import assert from 'node:assert/strict'
import { fileListBytes } from '../../../src/data/stream/file-list.js'
import { type Section, sectionsOf } from '../../../src/data/stream/sections.js'
import { ShardReader } from '../../../src/data/stream/shard-reader.js'
import { afterReadBeginnings } from '../../../src/peer/upgrade/read-beginnings.js'

describe('The next stage of a stored stream', () => {
  /** The sections that its first block opens, if a tenth of the dataset's billion tokens has been read. */
  async function firstSections(access: 'compressed' | 'bytes'): Promise<Section[]> {
    const files = Array.from({ length: 200 }, (_, i) => ({ path: `${i}`, bytes: 1e8, access }))
    const source = { files, share: 1, growth: 1, grain: 1, heldOut: [] }
    const list = { seed: 1, shards: 4, sources: [source] }
    const opened: Section[] = []
    const streamed = {
      share: 1,
      sections: sectionsOf(source, list),
      async *passagesOf(section: Section) {
        opened.push(section)
        yield []
      },
      tokenize: async () => new Uint16Array(8),
      onDamage: () => {},
    }
    const places = afterReadBeginnings(fileListBytes(list), 1e9, 2.5e7)[2]
    await new ShardReader([streamed], { blockTokens: 8, isWide: false }, () => {}).read(2, {
      block: 9,
      places,
    })
    return opened
  }

  it('begins right behind the share of each compressed file that has been read', async () => {
    const starts = (await firstSections('compressed')).map(({ from }) => from)
    assert.ok(starts.length >= 23 && starts.every((from) => from >= 1e7 && from < 3e7), String(starts))
  })

  it('skips nothing of files that are read in random order', async () => {
    assert.ok((await firstSections('bytes')).some(({ from }) => from < 1e7))
  })
})
