// Reads the blocks of a shard. Each source fills its share of a block, with passages from several sections in turn.
//
// A source that has come to the end of the shard's sections goes on with those of the next shard. So a small source is
// read in full even if only some shards have a worker.

import { bytesOfToken, type TokenArray, tokensIn } from '../../base/tokens.js'
import { UserError } from '../../base/user-error.js'
import { RowFilling } from '../../protocol/inner/streamed-rows.js'
import type { Block, Cursor, Filling } from '../../protocol/inner/token-stream.js'
import type { BlockFormat } from '../../protocol/wire/block.js'
import { dataError, Outage } from '../data-error.js'
import type { Passage, Passages } from './passages.js'
import type { Section } from './sections.js'

/** The number of sections that take turns, and so the number of files that a block mixes. */
const openSections = 16

export interface StreamedSource {
  readonly share: number
  /** For each shard. */
  readonly sections: readonly (readonly Section[])[]
  readonly passagesOf: (section: Section) => Passages
  /** Called if the rest of a section is skipped. */
  readonly onDamage: (section: Section, error: UserError) => void
}

/** A section that is being read. It fetches its next passage while the others have their turns. */
class OpenSection {
  readonly #passages: Passages
  #next: Promise<Passage | null>
  /** The tokens of the next passage, once they were needed. */
  #tokens: TokenArray | undefined

  /** @param passage the number of passages that have been read already */
  constructor(
    private readonly source: StreamedSource,
    private readonly section: Section,
    readonly index: number,
    public passage = 0,
  ) {
    this.#passages = source.passagesOf(section)
    this.#next = this.#after(passage)
  }

  /** The tokens of the next passage; undefined at the end. */
  async tokens(): Promise<TokenArray | undefined> {
    this.#tokens ??= (await this.#next)?.()
    return this.#tokens
  }

  advance(): void {
    this.passage++
    this.#tokens = undefined
    this.#next = this.#after(0)
  }

  close(): void {
    this.#passages.return().catch(() => {})
  }

  #after(skipped: number): Promise<Passage | null> {
    const read = async () => {
      try {
        let next = await this.#passages.next()
        for (let i = 0; i < skipped && !next.done; i++) next = await this.#passages.next()
        return next.value ?? null
      } catch (error) {
        if (!(error instanceof UserError) || error instanceof Outage) throw error
        this.source.onDamage(this.section, error)
        return null
      }
    }
    const next = read()
    // Any other error is thrown when the section has its turn.
    next.catch(() => {})
    return next
  }
}

/** Where a source stands in a shard. */
interface SourcePosition {
  /** How often it has come to the end of a shard's sections. */
  readonly passes: number
  /** The index of the next section to open. */
  readonly unopened: number
  /** The place in the current passage up to which it is in earlier blocks. */
  readonly offset: number
  /** The open sections, each with its next passage. The first has its turn. */
  readonly open: readonly Pick<OpenSection, 'index' | 'passage'>[]
}

/** The position of each source, from the `places` of their readers. One that is missing stands at its beginning. */
function positionsIn({ places }: Cursor, sources: number): readonly SourcePosition[] {
  // Each destructuring takes the next numbers from this iterator.
  const numbers = places.values()
  return Array.from({ length: sources }, () => {
    const [passes = 0, unopened = 0, offset = 0, count = 0] = numbers
    const open = Array.from({ length: Math.min(count, openSections) }).flatMap(() => {
      const [index, passage] = numbers
      return index === undefined ? [] : { index, passage }
    })
    return { passes, unopened, offset, open }
  })
}

class SourceReader {
  passes: number
  #unopened: number
  #offset: number
  readonly #open: OpenSection[] = []

  constructor(
    private readonly source: StreamedSource,
    private readonly shard: number,
    { passes, unopened, offset, open }: SourcePosition,
  ) {
    ;[this.passes, this.#unopened, this.#offset] = [passes, unopened, offset]
    for (const { index, passage } of open)
      if (index < this.#sections.length)
        this.#open.push(new OpenSection(source, this.#sections[index], index, passage))
  }

  /** Its position as numbers, the form in which a cursor is stored and sent. */
  get places(): readonly number[] {
    const open = this.#open.flatMap(({ index, passage }) => [index, passage])
    return [this.passes, this.#unopened, this.#offset, this.#open.length, ...open]
  }

  /** @throws UserError if none of the files gives any tokens */
  async fill(filling: Filling): Promise<void> {
    let passesAtLastToken = this.passes
    while (!filling.isFull) {
      if (this.passes - passesAtLastToken > this.source.sections.length) throw nothingReadable()
      const turn = this.#turn()
      const tokens = await turn?.tokens()
      const { taken } = filling
      const rest = tokens === undefined ? null : filling.take(tokens, this.#offset)
      if (filling.taken > taken) passesAtLastToken = this.passes
      this.#offset = rest ?? 0
      if (rest !== null) continue
      this.#open.shift()
      if (turn === undefined || tokens === undefined) continue
      turn.advance()
      this.#open.push(turn)
    }
  }

  close(): void {
    for (const section of this.#open) section.close()
  }

  get #sections(): readonly Section[] {
    const { sections } = this.source
    return sections[(this.shard + this.passes) % sections.length]
  }

  /** Opens further sections, and returns the one whose turn it is. If all have ended, it begins the next pass instead. */
  #turn(): OpenSection | undefined {
    for (; this.#open.length < openSections && this.#unopened < this.#sections.length; this.#unopened++)
      this.#open.push(new OpenSection(this.source, this.#sections[this.#unopened], this.#unopened))
    if (this.#open.length === 0) [this.passes, this.#unopened] = [this.passes + 1, 0]
    return this.#open.at(0)
  }
}

const nothingReadable = (): Error =>
  dataError(
    "none of the files of one of the dataset's sources can be read any more",
    'check that they are still in their place, then continue the run with --resume',
  )

/** Places in a passage of plain text count its tokens. */
class TextFilling implements Filling {
  taken = 0

  constructor(private readonly tokens: TokenArray) {}

  get isFull(): boolean {
    return this.taken === this.tokens.length
  }

  take(passage: TokenArray, from: number): number | null {
    const fitting = passage.subarray(from, from + this.tokens.length - this.taken)
    this.tokens.set(fitting, this.taken)
    this.taken += fitting.length
    return from + fitting.length < passage.length ? from + fitting.length : null
  }
}

export class ShardReader {
  /** The readers of the shards that were read lately, by the cursor at which they stand. The latest comes last. */
  readonly #standing = new Map<string, readonly SourceReader[]>()

  constructor(
    private readonly sources: readonly StreamedSource[],
    private readonly format: BlockFormat,
    private readonly onTooLong: (tokens: number) => void,
  ) {}

  /** @throws Outage if a file is needed that cannot be had at the moment, and UserError if all are damaged */
  async read(shard: number, cursor: Cursor): Promise<Block> {
    const keyOf = ({ places }: Cursor) => `${shard} ${places}`
    const readers =
      this.#standing.get(keyOf(cursor)) ??
      positionsIn(cursor, this.sources.length).map((at, i) => new SourceReader(this.sources[i], shard, at))
    this.#standing.delete(keyOf(cursor))
    const tokens = await this.#filled(readers).catch((error) => {
      for (const reader of readers) reader.close()
      throw error
    })
    const next = { block: cursor.block + 1, places: readers.flatMap((reader) => reader.places) }
    this.#standing.set(keyOf(next), readers)
    for (const [key, old] of [...this.#standing].slice(0, -maxStanding)) {
      for (const reader of old) reader.close()
      this.#standing.delete(key)
    }
    return { tokens, next, hasRepeated: readers.every(({ passes }) => passes > 0) }
  }

  async #filled(readers: readonly SourceReader[]): Promise<TokenArray> {
    const { blockTokens, isWide, packing } = this.format
    if (packing !== undefined) {
      // Conversations have only one source.
      const rows = new RowFilling(packing, blockTokens, this.onTooLong)
      await readers[0].fill(rows)
      return rows.tokens
    }
    const tokens = tokensIn(isWide, new ArrayBuffer(blockTokens * bytesOfToken(isWide)))
    let share = 0
    for (const [i, reader] of readers.entries()) {
      const begin = Math.round(share * tokens.length)
      share = i === readers.length - 1 ? 1 : share + this.sources[i].share
      await reader.fill(new TextFilling(tokens.subarray(begin, Math.round(share * tokens.length))))
    }
    return tokens
  }
}

/** A peer that reads for others keeps the files of this many shards open. */
const maxStanding = 8
