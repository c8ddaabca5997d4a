// Where a peer gets its blocks while it cannot read its own files.
import assert from 'node:assert/strict'
import { setImmediate } from 'node:timers/promises'
import type { PeerId } from '../../../src/base/ids.js'
import { Outage } from '../../../src/data/data-error.js'
import { DatasetStream, type StreamManifest } from '../../../src/peer/dataset/stream/dataset-stream.js'
import { OwnBlocks } from '../../../src/peer/dataset/stream/own-blocks.js'
import type { ReaderThreads } from '../../../src/peer/dataset/stream/reader-threads.js'
import { type Cursor, firstCursor } from '../../../src/protocol/inner/token-stream.js'
import type { BulkName } from '../../../src/protocol/ports/mesh.js'
import type { Genesis } from '../../../src/protocol/swarmfile/genesis.js'
import { runSchema } from '../../../src/protocol/swarmfile/run-schema.js'
import { datasetFolder } from '../../data/stream/streams.js'

/** Files whose blocks consist of their own numbers. */
function filesThat(areMissing: boolean) {
  const files = {
    areMissing,
    reads: 0,
    read: async (_: number, { block }: Cursor) => {
      files.reads++
      if (files.areMissing) throw new Outage('a.txt is missing', 'put it back')
      const next = { block: block + 1, places: [] }
      return { tokens: new Uint16Array(4).fill(block), next, hasRepeated: false }
    },
    prepare: () => {},
    close: async () => {},
  }
  return files
}

const data = { content: 'geese', stream: { blockTokens: 4 } } as StreamManifest
const streamOf = (areMissing: boolean) =>
  new DatasetStream(filesThat(areMissing) as unknown as ReaderThreads, data, new Uint8Array())

function connect(asking: DatasetStream, asked: DatasetStream): void {
  const fetch = async (name: BulkName) =>
    (name.kind === 'block' && (await asked.serve(name.shard, name.cursor))) || assert.fail('it has no block')
  asking.useMembers({ fetch }, () => ['member' as PeerId])
}

describe('A peer that cannot read its files', () => {
  const folder = datasetFolder()
  async function started(name: string, areMissing: boolean) {
    const stream = streamOf(areMissing)
    const paths = { blocks: `${folder()}/${name}`, cursors: '' }
    await stream.start(paths, { run: runSchema.parse({}), data } as Genesis)
    return stream
  }

  it('tries them again only after a pause, and goes back to them once they work', async () => {
    const files = filesThat(true)
    let now = 0
    const own = new OwnBlocks(files.read, () => now)
    for (now of [0, 1, 999, 1_000, 2_999]) {
      await assert.rejects(own.read(0, firstCursor), Outage)
      await setImmediate()
    }
    assert.equal(files.reads, 2)
    ;[files.areMissing, now] = [false, 3_000]
    await assert.rejects(own.read(0, firstCursor), Outage)
    await setImmediate()
    assert.equal((await own.read(0, firstCursor)).next.block, 1)
    assert.equal(own.outageOf(0), undefined)
  })

  it('gets its blocks from a member, and says the cause and the remedy at once', async () => {
    const [anser, branta] = [await started('anser', true), await started('branta', false)]
    connect(anser, branta)
    assert.deepEqual([...(await anser.feed.tokensOf(0, 3))], [3, 3, 3, 3])
    const said: string[] = []
    for (const _ of [1, 2]) anser.reportWaits({ warn: (message) => said.push(message), note: assert.fail })
    assert.equal(said.length, 1)
    assert.match(said[0], /a\.txt is missing.*from members.*put it back\.$/)
  })

  it('says no to a member while it waits for the same block itself', async () => {
    const peers = [await started('anser', true), await started('branta', true)]
    connect(peers[0], peers[1])
    connect(peers[1], peers[0])
    for (const { feed } of peers) feed.tokensOf(0, 0).catch(() => {})
    await setImmediate()
    for (const peer of peers) {
      assert.equal(await peer.serve(0, firstCursor), null)
      assert.equal(peer.feed.wait?.done, 0)
    }
    await Promise.all(peers.map((peer) => peer.close()))
  })
})
