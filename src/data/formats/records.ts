// Decides what the records of a file hold, a text or a conversation, in the same way for every format.
import type { ColumnPair } from '../../protocol/ports/corpus-summary.js'
import { type Conversation, type Fields, UnusableConversation } from '../chat/conversation.js'
import * as before from '../chat/legacy-record.js'
import { chatColumns, conversationIn, conversationOfPair, pairColumns, unusedField } from '../chat/record.js'
import { isBookkeeping, isEmpty, plainRow, quoted } from '../chat/values.js'
import type { CorpusStats } from '../corpus-stats.js'
import { MissingColumn } from '../data-error.js'
import { columnIn, listOf, usualColumn } from './columns.js'
import type { Row } from './document.js'
import { likelyPair, missingOf, type Pair, pairIn, pairRemedy, usualPairIn } from './pairs.js'

export interface RecordsOptions {
  /** Version of the rules for reading; the present one if omitted. */
  readonly rules?: number
  /** The columns of prompts and answers, if the user named them. */
  readonly pair?: ColumnPair
  /** Receives the fields beside a text. */
  readonly found?: CorpusStats
  /** Receives the name of the column with the text, as spelled in the file. */
  readonly onColumn?: (name: string) => void
}

export class Records {
  /** Whether it reads by rules before the third, which know fewer forms. */
  readonly isAsBefore: boolean
  readonly pair: ColumnPair | undefined
  readonly #knowsHeadings: boolean
  readonly onColumn: (name: string) => void
  readonly #found: CorpusStats | undefined
  /** Why the other fields are not used, by their names: most files have the same ones in every row. */
  #latest = { key: '', why: '' }

  /** @param column the requested column; the default also stands for any conversation */
  constructor(
    readonly column: string,
    { rules = Number.POSITIVE_INFINITY, pair, found, onColumn = () => {} }: RecordsOptions = {},
  ) {
    this.isAsBefore = rules < 3
    this.pair = pair
    this.#knowsHeadings = rules >= 4 && column === usualColumn
    this.onColumn = onColumn
    this.#found = found
  }

  /** The place of the column with the text. */
  textColumn(names: readonly string[]): number | undefined {
    return this.pair === undefined ? columnIn(names, this.column) : undefined
  }

  #pairIn(names: readonly string[]): Pair | null {
    if (this.pair !== undefined) return pairIn(names, this.pair)
    const usual = this.#knowsHeadings ? usualPairIn(names) : null
    return usual !== null && chatColumns(names, usualColumn).length === 0 ? usual : null
  }

  /** The conversation in the named columns, or under usual headings; null if there are none. */
  pairIn(fields: Fields): Conversation | UnusableConversation | null {
    const pair = this.#pairIn(Object.keys(fields))
    return pair && conversationOfPair(fields, pair, this.pair !== undefined)
  }

  /**
   * The error for a file without the columns to read.
   *
   * @param asText what is wrong and what to do, if one column of text was expected
   */
  missing(where: string, names: readonly string[], asText: { message: string; remedy: string }): Error {
    const lacks = this.pair && missingOf(names, this.pair)
    const asPair = pairRemedy(names, this.column)
    if (lacks !== undefined)
      return new MissingColumn(
        `${where} has no column ${quoted(lacks)}; it has ${listOf(names) || 'none'}`,
        asPair,
      )
    return new MissingColumn(
      asText.message,
      names.length < 2 ? asText.remedy : `${asPair}; or ${asText.remedy}`,
    )
  }

  /** The columns of a table that hold a conversation or its parts; empty if they do not form a complete one. */
  chatColumns(names: readonly string[]): readonly string[] {
    const pair = this.#pairIn(names)
    if (pair !== null) return pairColumns(names, pair, this.pair !== undefined)
    if (this.pair !== undefined) return []
    return (this.isAsBefore ? before.chatColumns : chatColumns)(names, this.column)
  }

  /** The columns to read if one has text: a requested one may turn out to hold messages, which need the others. */
  textColumns(name: string, names: readonly string[]): readonly string[] {
    if (this.isAsBefore || this.column === usualColumn) return [name]
    return [...new Set([name, ...chatColumns(names, this.column, false)])]
  }

  /** Null if there is none. */
  conversationIn(fields: Fields): Conversation | UnusableConversation | null {
    return (this.isAsBefore ? before.conversationIn : conversationIn)(fields, this.column)
  }

  /**
   * A row of a table whose columns form a conversation.
   *
   * @param unread the other columns of the table, if they are not among the fields
   */
  chatRow(fields: Fields, unread: readonly string[] = []): Row {
    if (this.isAsBefore) return this.conversationIn(fields) ?? ''
    const row = plainRow(fields)
    if (Object.values(row).every(isEmpty)) return ''
    const found = this.pairIn(row) ?? this.conversationIn(row)
    if (found === null) {
      const [name] = this.chatColumns(Object.keys(row))
      const remedy = 'if it has plain text, name it with --column or run.data.column'
      return new UnusableConversation(`${quoted(name)} is not a list of messages`, remedy)
    }
    if (found instanceof UnusableConversation || unread.length === 0) return found
    return { ...found, unused: [...(found.unused ?? []), ...unread.flatMap(unusedField)] }
  }

  /**
   * A row of a table with a column of text.
   *
   * @param fields those that were read, including the text
   */
  textRow(text: string, name: string, fields: Fields, unread: readonly string[] = []): Row {
    // A requested column may have lists of messages, as text or as Parquet's JSON.
    const isList = /^\s*\[\s*\{/.test(text) || Array.isArray(fields[name])
    const isRequested = !this.isAsBefore && this.column !== usualColumn
    if (isList && isRequested && this.conversationIn(plainRow(fields)) !== null)
      return this.chatRow(fields, unread)
    if (text.trim() !== '') this.beside(name, [...filledIn(fields), ...unread])
    return text
  }

  /** Notes the fields that are not used because the text is in another one. */
  beside(name: string, names: readonly string[], rows = 1): void {
    if (this.#found === undefined) return
    const plain = name.trim().toLowerCase()
    const others = names.filter((one) => one.trim().toLowerCase() !== plain && !isBookkeeping(one))
    const key = others.join()
    if (key !== this.#latest.key) {
      this.#latest = { key, why: whyUnused(name, others) }
      // A text beside a whole conversation is usually that conversation, written out.
      if (this.column === usualColumn && chatColumns(others, usualColumn).length === 0)
        this.#found.suggested ??= likelyPair(others, name)
    }
    for (const other of others) this.#found.leaveUnused({ what: quoted(other), why: this.#latest.why }, rows)
  }
}

/** The names of the fields that have a value. */
export const filledIn = (fields: Fields): readonly string[] =>
  Object.keys(fields).filter((name) => !isEmpty(fields[name]))

function whyUnused(name: string, others: readonly string[]): string {
  const isChat = name.trim().toLowerCase() === usualColumn && chatColumns(others, usualColumn).length > 0
  const advice = isChat ? '; remove or rename it to learn only the answers' : ''
  return `only ${quoted(name)} is read, as plain text${advice}`
}
