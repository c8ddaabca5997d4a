// The blocks of a streamed dataset of conversations. Each holds the same number of packed rows, so a position means the
// same rows on every machine, and no conversation is cut by the end of a block.
//
// A block lists its rows: the number of conversations, and then the length and the tokens of each.

import { hash32, permute, stream, uniform } from '../../base/random.js'
import type { TokenArray } from '../../base/tokens.js'
import type { Packing } from '../swarmfile/genesis.js'
import { RowPacker, sequencesIn, tokensOfSequence } from './conversations.js'
import { commonIds, withDropout } from './prompt-dropout.js'
import { type Filling, StepBlocks, type TokenStream } from './token-stream.js'

type Row = readonly TokenArray[]

/** Fills a block with rows. Places in a passage count its conversations. */
export class RowFilling implements Filling {
  isFull = false
  taken = 0
  readonly #packer: RowPacker<TokenArray>

  /** @param blockTokens counts a context for each row */
  constructor(
    private readonly packing: Packing,
    blockTokens: number,
    private readonly onTooLong: (tokens: number) => void,
  ) {
    this.#packer = new RowPacker(packing.fill ?? packing.row, blockTokens / packing.context)
  }

  take(passage: TokenArray, from: number): number | null {
    for (const [at, sequence] of [...sequencesIn(passage, this.packing.context)].entries()) {
      if (sequence.untruncatedLength > sequence.length) this.onTooLong(sequence.untruncatedLength)
      if (at < from || sequence.targets === 0) continue
      const ids = tokensOfSequence(passage, sequence)
      this.isFull = !this.#packer.add(ids, ids, sequence.targets)
      if (this.isFull) return at
      this.taken++
    }
    return null
  }

  get tokens(): Int32Array {
    const listed = (row: Row) => [row.length, ...row.flatMap((ids) => [ids.length, ...ids])]
    return Int32Array.from(this.#packer.rows.flatMap(listed))
  }
}

/** The greatest length of a block. A row cannot have more conversations than targets. */
export const maxLengthOfRows = ({ context, row }: Packing, blockTokens: number): number =>
  (blockTokens / context) * (1 + (row?.targets ?? 1) * (context + 2))

/** @throws Error if the block does not have this many whole rows */
export function rowsOfBlock(block: TokenArray, count: number): readonly Row[] {
  let at = 0
  const next = (length: number): TokenArray => {
    if (length < 1 || at + length > block.length) throw new Error('a block of the dataset has a broken row')
    at += length
    return block.subarray(at - length, at)
  }
  return Array.from({ length: count }, () => {
    const row: TokenArray[] = []
    for (let [left] = next(1); left > 0; left--) row.push(next(next(1)[0]))
    return row
  })
}

/** Gives the rows of a stream, in random order within each block. */
export class StreamedRows {
  readonly #blocks: StepBlocks<{ readonly rows: readonly Row[]; readonly common: ReadonlySet<number> }>
  /** The rows that were read last, by their numbers; null while steps are only timed. */
  #current: ReadonlyMap<number, Row> | null = null

  constructor(
    source: TokenStream,
    private readonly packing: Packing,
    private readonly seed: number,
    private readonly dropout = 0,
  ) {
    const count = source.blockTokens / packing.context
    this.#blocks = new StepBlocks(count, async (shard, block) => {
      const rows = rowsOfBlock(await source.tokensOf(shard, block), count)
      return { rows, common: commonIds(dropout === 0 ? [] : rows.flat()) }
    })
  }

  /** Gets the rows with these numbers ready. @param next those of the following step */
  async read(shard: number, numbers: readonly number[], next = numbers): Promise<void> {
    const { seed, dropout } = this
    const found = (await this.#blocks.of(shard, numbers, next)).map(({ content, block, row }, i) => {
      const { rows, common } = content
      const own = rows[permute(row, rows.length, hash32(seed, stream.dataOrder, shard, block))]
      const isDropped = (...place: number[]) =>
        uniform(seed, stream.promptDropout, shard, numbers[i], ...place) < dropout
      return [numbers[i], dropout === 0 ? own : withDropout(own, common, isDropped)] as const
    })
    this.#current = new Map(found)
  }

  /** Until the next reading, all rows are made up, so that a step can be timed without waiting for data. */
  standIn(): void {
    this.#current = null
  }

  readonly row = (number: number): Row => {
    const row = this.#current === null ? fullRow(this.packing) : this.#current.get(number)
    if (row === undefined) throw new Error(`Row ${number} of the dataset has not been read.`)
    return row
  }
}

/** Conversations that fill a row. They begin differently, so that they share no slots. */
function fullRow({ context, row = { slots: context, targets: context }, fill }: Packing): Row {
  const { slots, targets } = fill ?? row
  const count = Math.ceil(slots / context)
  const [length, answer] = [slots, Math.min(slots, targets)].map((all) => Math.floor(all / count))
  return Array.from({ length: count }, (_, i) =>
    new Int32Array(length + 1).fill(-1 - (i % 2), 0, length + 1 - answer),
  )
}
