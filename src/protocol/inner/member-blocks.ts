// Gets the blocks of a streamed dataset from members that have its files.

import type { PeerId } from '../../base/ids.js'
import type { Mesh } from '../ports/mesh.js'
import { type BlockFormat, decodeBlock, maxBlockBytes } from '../wire/block.js'
import type { Block, Cursor } from './token-stream.js'

const retryMs = 2_000

export class MemberBlocks {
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

  /** Waits for as long as nobody has the block. @param own is tried first each time; null if it has no block */
  readonly read = async (
    shard: number,
    cursor: Cursor,
    own?: () => Promise<Block | null>,
  ): Promise<Block> => {
    for (; !this.#isClosed; await this.sleep(retryMs)) {
      const block = (await own?.()) ?? (await this.#ask(shard, cursor))
      if (block !== null) return block
    }
    throw new Error('the dataset is closed')
  }

  async #ask(shard: number, cursor: Cursor): Promise<Block | null> {
    const donors = this.replicas().toSorted((a, b) => Number(b === this.#donor) - Number(a === this.#donor))
    for (const donor of donors)
      try {
        const bytes = await this.mesh.fetch({ kind: 'block', shard, cursor }, [donor], null, {
          atMost: maxBlockBytes(this.format),
        })
        const block = decodeBlock(bytes, this.format)
        if (block.next.block !== cursor.block + 1) continue
        this.#donor = donor
        return block
      } catch {
        // Most members have no files.
      }
    return null
  }

  async close(): Promise<void> {
    this.#isClosed = true
  }
}
