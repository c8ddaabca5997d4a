// Gets the blocks of a streamed dataset from members that have its files.

import type { PeerId } from '../../base/ids.js'
import type { Mesh } from '../ports/mesh.js'
import { type BlockFormat, decodeBlock, maxBlockBytes } from '../wire/block.js'
import type { ReadBlock } from './token-feed.js'

const retryMs = 2_000

export class MemberBlocks {
  /** Why no block arrives; null while they do. */
  outage: string | null = null
  /** There is no hash to check a block against, so only replicas are asked, which are trusted. */
  replicas: () => readonly PeerId[] = () => []
  /** The member that gave the last block has the shard's files open, so it is asked first. */
  #donor: PeerId | null = null
  #isClosed = false

  constructor(
    private readonly mesh: Pick<Mesh, 'fetch'>,
    private readonly format: BlockFormat,
    private readonly sleep: (ms: number) => Promise<unknown>,
  ) {}

  /** Waits for as long as no replica has the files. */
  readonly read: ReadBlock = async (shard, cursor) => {
    for (; !this.#isClosed; await this.sleep(retryMs)) {
      const donors = this.replicas().toSorted((a, b) => Number(b === this.#donor) - Number(a === this.#donor))
      for (const donor of donors)
        try {
          const bytes = await this.mesh.fetch({ kind: 'block', shard, cursor }, [donor], null, {
            atMost: maxBlockBytes(this.format),
          })
          const block = decodeBlock(bytes, this.format)
          if (block.next.block !== cursor.block + 1) continue
          ;[this.#donor, this.outage] = [donor, null]
          return block
        } catch {
          // Most members have no files.
        }
      this.outage =
        'no member that has its files answers; start such a peer, or give this one a copy with --corpus'
    }
    throw new Error('the dataset is closed')
  }

  async close(): Promise<void> {
    this.#isClosed = true
  }
}
