// Reads the blocks of a shard. Each source fills its share of a block, with equally much text from each of its lanes.
//
// A source that has come to the end of the shard's sections goes on with those of the next shard. So a small source is
// read in full even if only some shards have a worker.

import { bytesOfToken, type TokenArray, tokensIn } from '../../base/tokens.js'
import type { UserError } from '../../base/user-error.js'
import { RowFilling } from '../../protocol/inner/streamed-rows.js'
import type { Block, Cursor, Filling } from '../../protocol/inner/token-stream.js'
import type { BlockFormat } from '../../protocol/wire/block.js'
import { dataError, isDamage } from '../data-error.js'
import type { Passage, Passages } from './passages.js'
import { lanes, type Section } from './sections.js'
import { bytesIn } from './windows.js'

export interface StreamedSource {
  readonly share: number
  /** The largest offset that goes on into later passages. Workers make cursors too, and must not cause endless reading. */
  readonly mostSkipped?: number
  /** For each shard and lane. */
  readonly sections: readonly (readonly (readonly Section[])[])[]
  readonly passagesOf: (section: Section) => Passages
  readonly tokenize: (passage: Passage) => Promise<TokenArray>
  /** Called if the rest of a section is skipped. */
  readonly onDamage: (section: Section, error: UserError) => void
}

/** A section of a lane, and the number of its passages that have been read. */
type LanePlace = readonly [section: number, passages: number]

interface Turn {
  readonly tokens: TokenArray
  readonly bytes: number
  readonly after: LanePlace
}

/** Reads the sections of a lane in order. It prepares its next passage while the others have their turns. */
class Lane {
  readonly #turns: AsyncGenerator<Turn, void>
  #next: Promise<IteratorResult<Turn, void>>

  /** @param lead the bytes by which it is ahead of the lane that is furthest behind */
  constructor(
    private readonly source: StreamedSource,
    private readonly sections: readonly Section[],
    public place: LanePlace,
    public lead: number,
  ) {
    this.#turns = this.#turnsFrom(place)
    this.#next = this.#prepared()
  }

  get hasEnded(): boolean {
    return this.place[0] >= this.sections.length
  }

  /** Undefined at its end. */
  async turn(): Promise<Turn | undefined> {
    return (await this.#next).value ?? undefined
  }

  advance(turn: Turn | undefined): void {
    this.place = turn?.after ?? [this.sections.length, 0]
    this.lead += turn?.bytes ?? 0
    this.#next = this.#prepared()
  }

  close(): void {
    this.#turns.return().catch(() => {})
  }

  #prepared(): Promise<IteratorResult<Turn, void>> {
    const next = this.#turns.next()
    // An error is thrown when the lane has its turn.
    next.catch(() => {})
    return next
  }

  async *#turnsFrom([first, skipped]: LanePlace): AsyncGenerator<Turn, void> {
    const { source, sections } = this
    for (let at = first; at < sections.length; at++)
      try {
        let count = 0
        for await (const passage of source.passagesOf(sections[at]))
          if (++count > skipped || at > first)
            yield { tokens: await source.tokenize(passage), bytes: bytesIn(passage), after: [at, count] }
      } catch (error) {
        if (!isDamage(error)) throw error
        source.onDamage(sections[at], error)
      }
  }
}

/** A source's part of a cursor has `passes` and the offset, and then the place and the lead of each lane. */
const placesOfSource = 2 + 3 * lanes
/** Lanes with the same lead take their turns this far apart, so that even the first few are spread over the source. */
const stride = 9
const inTurns = <Item>(all: readonly Item[]): Item[] => all.map((_, i) => all[(i * stride) % lanes])

/** A source's part of a cursor that stands before the first unread section of each lane. */
export const placesAfter = (all: readonly (readonly Section[])[], wasRead: (section: Section) => boolean) => [
  ...[0, 0],
  ...inTurns(all).flatMap((lane) => [
    (lane.findIndex((one) => !wasRead(one)) + 1 || lane.length + 1) - 1,
    0,
    0,
  ]),
]

/** Where the part of each source ends in a block of plain text. */
function endsInBlock(sources: readonly { readonly share: number }[], blockTokens: number): number[] {
  let share = 0
  return sources.map((source, i) => {
    share = i === sources.length - 1 ? 1 : share + source.share
    return Math.round(share * blockTokens)
  })
}

/** No passage of plain text has more tokens. */
const longestPassage = 2 ** 16

/** Each source's part of the cursor that lies some blocks of plain text after this one. No file has to be read for that. */
export function placesOfSources(
  sources: readonly Pick<StreamedSource, 'share' | 'mostSkipped'>[],
  places: readonly number[],
  blockTokens: number,
  blocks: number,
): number[][] {
  return endsInBlock(sources, blockTokens).map((end, i, ends) => {
    const own = Array.from({ length: placesOfSource }, (_, at) => places[i * placesOfSource + at] ?? 0)
    const offset = Math.min(own[1], Math.max(longestPassage, sources[i].mostSkipped ?? 0))
    return own.with(1, offset + blocks * (end - (ends[i - 1] ?? 0)))
  })
}

export const offsetIn = (places: readonly number[]): number => places[1]

/** A source's part of the cursor at the start of a shard. */
export const firstPlaces: readonly number[] = new Array<number>(placesOfSource).fill(0)

class SourceReader {
  /** How often it has come to the end of a shard's sections. */
  passes: number
  /** The place in the current passage up to which it is in earlier blocks. At the start of a stage, it may lie beyond that passage. */
  #offset: number
  #lanes: readonly Lane[]

  /** @param places those that are missing stand for the beginning */
  constructor(
    private readonly source: StreamedSource,
    private readonly shard: number,
    [passes = 0, offset = 0, ...places]: readonly number[],
  ) {
    ;[this.passes, this.#offset] = [passes, offset]
    this.#lanes = this.#lanesAt(places)
  }

  /** Its position as numbers, the form in which a cursor is stored and sent. */
  get places(): readonly number[] {
    const least = this.#behind()?.lead ?? 0
    const ofLanes = this.#lanes.flatMap(({ place, lead, hasEnded }) => [
      ...place,
      hasEnded ? 0 : lead - least,
    ])
    return [this.passes, this.#offset, ...ofLanes]
  }

  /** @throws UserError if none of the files gives any tokens */
  async fill(filling: Filling): Promise<void> {
    let passesAtLastToken = this.passes
    while (!filling.isFull) {
      if (this.passes - passesAtLastToken > this.source.sections.length) throw nothingReadable()
      const lane = this.#behind()
      const turn = await lane?.turn()
      const { taken } = filling
      const length = turn?.tokens.length ?? 0
      const beyond = this.#offset <= (this.source.mostSkipped ?? 0) ? Math.max(0, this.#offset - length) : 0
      const rest = turn === undefined ? null : filling.take(turn.tokens, this.#offset)
      if (filling.taken > taken || (this.#offset > 0 && length > 0)) passesAtLastToken = this.passes
      this.#offset = rest ?? beyond
      if (rest === null) lane?.advance(turn)
      if (lane !== undefined) continue
      this.passes++
      this.#lanes = this.#lanesAt([])
    }
  }

  close(): void {
    for (const lane of this.#lanes) lane.close()
  }

  #lanesAt(places: readonly number[]): Lane[] {
    const { sections } = this.source
    return inTurns(sections[(this.shard + this.passes) % sections.length]).map((own, i) => {
      const [section = 0, passages = 0, lead = 0] = places.slice(3 * i)
      return new Lane(this.source, own, [section, passages], lead)
    })
  }

  /** The lane whose turn it is; undefined if all have ended. */
  #behind(): Lane | undefined {
    const open = this.#lanes.filter(({ hasEnded }) => !hasEnded)
    return open.reduce((a, b) => (b.lead < a!.lead ? b : a), open.at(0))
  }
}

const nothingReadable = (): Error =>
  dataError(
    "none of the files of one of the dataset's sources can be read any more",
    'repair the files that the warnings name, then go on with --resume --new-data',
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
      this.sources.map(
        (source, i) => new SourceReader(source, shard, cursor.places.slice(i * placesOfSource)),
      )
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
    const ends = endsInBlock(this.sources, blockTokens)
    for (const [i, reader] of readers.entries())
      await reader.fill(new TextFilling(tokens.subarray(ends[i - 1] ?? 0, ends[i])))
    return tokens
  }
}

/** A peer that reads for others keeps the files of this many shards open. */
const maxStanding = 8
