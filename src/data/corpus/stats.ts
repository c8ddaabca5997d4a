// Records what a corpus turns out to contain, so that users can check that it was read as intended.

import type {
  ColumnPair,
  CorpusSummary,
  Dropped,
  IdleKey,
  LeftOut,
  Noise,
  UnusedPart,
} from '../../protocol/ports/corpus-summary.js'
import { columnKeys, type DataLayout } from '../../protocol/swarmfile/data-layout.js'
import { ChatStats } from '../chat/chat-stats.js'
import { UnusableConversation, type Unused } from '../chat/conversation.js'
import { quoted } from '../chat/values.js'
import { asOptions } from '../formats/pairs.js'

/** How a file is read. */
export interface ReadAs {
  /** For example `CSV` or `plain text`. */
  readonly form: string
  /** The column or field with the text, for tables and records. */
  readonly column?: string
  /** The file's encoding, for formats that are text. */
  readonly encoding?: string
}

/** Limits the distinct reasons for dropping rows. They quote the data, so there could be one for every row. */
const maxReasons = 12
const maxUnused = 100

export class CorpusStats {
  readonly #files = new Map<string, ReadAs>()

  readonly #dropped = new Map<string, Dropped & { readonly remedy: string }>()
  readonly #unused = new Map<string, UnusedPart>()
  readonly #noise = new Map<string, Noise>()
  readonly #skipped = new Map<string, LeftOut>()
  readonly #warnings = new Map<string, string>()
  #special: { readonly token: string; readonly count: number } | null = null

  /**
   * @param asked what the user asked for
   * @param whole if this is about a part of a corpus: also learns what is left out
   */
  constructor(
    private readonly asked: DataLayout = {},
    private readonly whole?: CorpusStats,
  ) {}

  /** Number of texts: table rows, JSON records, or whole files. */
  documents = 0
  /** Rows without text. */
  blank = 0
  /** How often the chat template has been stopped. */
  overLimit = 0

  readonly chats = new ChatStats()

  /** Columns that look like inputs and labels, in a table that is read as plain text. */
  suggested: ColumnPair | undefined

  /** Files that grew while they were being read. */
  readonly grown: string[] = []

  /** May be called repeatedly as more becomes known about a file. */
  readsAs(path: string, facts: Partial<ReadAs>): void {
    this.#files.set(path, { form: 'plain text', ...this.#files.get(path), ...facts })
  }

  row(hasText: boolean): void {
    if (hasText) this.documents += 1
    else this.blank += 1
    if (!hasText) this.whole?.row(false)
  }

  leaveOut(unfit: UnusableConversation): void {
    const isListed = this.#dropped.has(unfit.message) || this.#dropped.size < maxReasons
    const { message: why, remedy } = isListed ? unfit : new UnusableConversation('other reasons')
    this.#dropped.set(why, { why, remedy, count: (this.#dropped.get(why)?.count ?? 0) + 1 })
    this.whole?.leaveOut(unfit)
  }

  leaveUnused(unused: Unused, rows = 1): void {
    const isListed = this.#unused.has(unused.what + unused.why) || this.#unused.size < maxUnused
    const { what, why } = isListed ? unused : { what: 'other fields', why: 'too many to name' }
    this.#unused.set(what + why, { what, why, count: (this.#unused.get(what + why)?.count ?? 0) + rows })
    this.whole?.leaveUnused(unused, rows)
  }

  dropNoise(what: string, more: number): void {
    const { count = 0, bytes = 0 } = this.#noise.get(what) ?? {}
    this.#noise.set(what, { what, count: count + 1, bytes: bytes + more })
    this.whole?.dropNoise(what, more)
  }

  /** Records that a file turned out to be unreadable and is skipped. */
  skip(file: LeftOut): void {
    this.#files.delete(file.path)
    this.#skipped.set(file.path, file)
    this.whole?.skip(file)
  }

  get skipped(): readonly LeftOut[] {
    return [...this.#skipped.values()]
  }

  /** Records a warning, unless there is already one on this topic. */
  warn(warning: string, topic = warning): void {
    if (!this.#warnings.has(topic)) this.#warnings.set(topic, warning)
    this.whole?.warn(warning, topic)
  }

  /** Counts a conversation whose messages contain a special token. */
  withSpecialToken(token: string): void {
    this.#special = { token: this.#special?.token ?? token, count: (this.#special?.count ?? 0) + 1 }
    this.whole?.withSpecialToken(token)
  }

  /** The conversations that are left out, the most frequent reason first. */
  get dropped(): readonly (Dropped & { readonly remedy: string })[] {
    return [...this.#dropped.values()].sort((a, b) => b.count - a.count)
  }

  /** Lists the content that was read but is excluded from training. */
  get account(): Pick<CorpusSummary, 'blank' | 'dropped' | 'unused' | 'noise'> {
    const dropped = this.dropped.map(({ why, count }) => ({ why, count }))
    const unused = [...this.#unused.values()]
    return {
      blank: this.blank,
      ...(dropped.length > 0 && { dropped }),
      ...(unused.length > 0 && { unused }),
      ...(this.#noise.size > 0 && { noise: [...this.#noise.values()] }),
    }
  }

  get warnings(): readonly string[] {
    const special = this.#special
    const { suggested } = this
    const column = this.asked.column ?? this.asked.answerColumn
    return [
      ...this.#warnings.values(),
      ...(suggested === undefined
        ? []
        : [
            `${quoted(suggested.answerColumn)} is not learned, but looks like the answer to ${quoted(suggested.promptColumn)}. If it is, use ${asOptions(suggested)}${column === undefined ? '' : ' instead of --column'}`,
          ]),
      ...(special === null
        ? []
        : [
            `Messages contain a special token, such as ${special.token}, in ${special.count} of the conversations. The model takes it for a control token, not for text, and may stop there. Remove it from the messages; the chat template adds these tokens.`,
          ]),
      ...this.grown.map((path) => `${path} grew while it was being read; the added text is left out.`),
      ...this.idle.map(
        ({ key, why }) => `${asOptions({ [key]: this.asked[key] })} has no effect, because ${why}.`,
      ),
    ]
  }

  /** What was asked for, but applies to none of the files. */
  get idle(): readonly IdleKey[] {
    const files = [...this.#files.values()]
    const lacksColumns = files.every(({ column }) => column === undefined)
    const lacksChats = files.every(({ form }) => form !== 'WhatsApp')
    return [
      ...(lacksColumns ? columnKeys.map((key) => ({ key, why: 'the dataset has no columns' })) : []),
      ...(lacksChats
        ? [{ key: 'speaker' as const, why: 'the dataset has no WhatsApp chat with that person' }]
        : []),
    ].filter(({ key }) => this.asked[key] !== undefined)
  }

  get files(): ReadonlyMap<string, ReadAs> {
    return this.#files
  }
}
