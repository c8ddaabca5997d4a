// Decides what the records of a file hold, a text or a conversation, in the same way for every format.
import type { ColumnPair } from '../../protocol/ports/corpus-summary.js'
import { type Fields, UnusableConversation } from '../chat/conversation.js'
import { chatColumns, listColumn, orUnusable, questionAndAnswer, unusedField } from '../chat/record.js'
import { isBookkeeping, isEmpty, plainRow, quoted } from '../chat/values.js'
import type { CorpusStats } from '../corpus/stats.js'
import { MissingColumn } from '../data-error.js'
import { parseCell } from './cells.js'
import { featuresIn, withNumbersAsNames } from './class-names.js'
import { columnIn, listOf, usualColumn } from './columns.js'
import type { Row } from './document.js'
import { type Layout, type LayoutRequest, layoutFor } from './layouts.js'
import { isMessageTree } from './message-trees.js'
import { asOptions, likelyPair, pairRemedy } from './pairs.js'

export interface RecordsOptions extends LayoutRequest {
  /** Receives the fields beside a text. */
  readonly found?: CorpusStats
  /** Receives the name of the column with the text, as spelled in the file. */
  readonly onColumn?: (name: string) => void
}

export class Records {
  /** Why the other fields are not used, by their names: most files have the same ones in every row. */
  #latest = { key: '', why: '' }
  #layout: { readonly key: string; readonly layout: Layout } | undefined
  #features: Fields = {}
  #nested: readonly string[] = []

  /** @param column the requested column; the default also stands for any conversation */
  constructor(
    readonly column: string,
    private readonly options: RecordsOptions = {},
  ) {}

  onColumn(name: string): void {
    this.options.onColumn?.(name)
  }

  /**
   * Takes what a file's schema says about its columns.
   *
   * @param nested the columns that hold lists or records
   * @param metadata that of the `datasets` library, which names the classes
   */
  useSchema(nested: readonly string[], metadata?: string): void {
    this.#nested = nested
    const features = featuresIn(metadata)
    this.#features = this.options.classes === 'numbers' ? withNumbersAsNames(features) : features
  }

  #layoutFor(names: readonly string[]): Layout {
    const key = names.join('\0')
    if (this.#layout?.key !== key) this.#layout = { key, layout: layoutFor(names, this.column, this.options) }
    return this.#layout.layout
  }

  /** Lets a subclass change a JSON record before it is parsed. */
  prepareJson(json: string): string {
    return json
  }

  /** The columns whose values are passed on as they are stored, instead of as a model should read them. */
  keptColumns(_names: readonly string[]): readonly string[] {
    return []
  }

  /** Whether a path or a template selects from these columns. */
  isComputed(names: readonly string[]): boolean {
    return this.#layoutFor(names).isComputed === true
  }

  /** Whether a column of text among these would be read as plain text. */
  allowsText(names: readonly string[]): boolean {
    return this.options.pair === undefined && !(this.column === usualColumn && isMessageTree(names))
  }

  /** The place of the column with the text. */
  textColumn(names: readonly string[]): number | undefined {
    return this.allowsText(names) ? columnIn(names, this.column) : undefined
  }

  /**
   * The error for a file without the columns to read.
   *
   * @param asText what is wrong and what to do, if one column of text was expected
   * @param example one of its records
   */
  missing(
    where: string,
    names: readonly string[],
    asText: { message: string; remedy: string },
    example: Fields = {},
  ): Error {
    const lacks = this.#layoutFor(names).missing
    const asPair =
      pairRemedy(names, this.column, this.#nestedIn(example)) ??
      (lacks === undefined
        ? 'to learn answers to prompts, name their columns with --prompt-column and --answer-column'
        : `name columns that it has, or choose a file or split that has ${quoted(lacks)}`)
    if (lacks !== undefined)
      return new MissingColumn(
        `${where} has no column ${quoted(lacks)}; it has ${listOf(names) || 'none'}`,
        this.options.templates?.size ? 'use those names, and in a template write _ for a space' : asPair,
      )
    return new MissingColumn(
      asText.message,
      names.length < 2 ? asText.remedy : `${asPair}; or ${asText.remedy}`,
    )
  }

  #nestedIn(example: Fields): readonly string[] {
    return [
      ...this.#nested,
      ...filledIn(example).filter((name) => typeof parseCell(example[name]) === 'object'),
    ]
  }

  /** The columns of a table that hold a conversation or its parts; empty if they do not form a complete one. */
  chatColumns(names: readonly string[]): readonly string[] {
    return this.#layoutFor(names).columns
  }

  /** The columns to read if one has text: a requested one may turn out to hold messages, which need the others. */
  textColumns(name: string, names: readonly string[]): readonly string[] {
    if (this.column === usualColumn) return [name]
    return [...new Set([name, ...chatColumns(names, this.column, false)])]
  }

  /** The conversation in a record, or null. If the column is a path or a template, it may be a text instead. */
  conversationIn(fields: Fields): Row | null {
    const layout = this.#layoutFor(Object.keys(fields))
    const row = orUnusable(() => layout.read(layout.isComputed ? plainRow(fields) : fields, this.#features))
    if (typeof row === 'string') {
      this.onColumn(this.column)
      this.beside(
        this.column,
        filledIn(fields).filter((name) => !layout.columns.includes(name)),
      )
    }
    return row
  }

  /**
   * A row of a table whose columns form a conversation.
   *
   * @param unread the other columns of the table, if they are not among the fields
   */
  chatRow(fields: Fields, unread: readonly string[] = []): Row {
    const row = plainRow(fields)
    if (Object.values(row).every(isEmpty)) return ''
    const found = this.conversationIn(row)
    if (found === null) {
      const [name] = this.chatColumns(Object.keys(row))
      const remedy = 'if it has plain text, name it with --column or run.data.column'
      return new UnusableConversation(`${quoted(name)} is not a list of messages`, remedy)
    }
    if (typeof found === 'string') this.beside(this.column, unread)
    if (typeof found === 'string' || found instanceof UnusableConversation || unread.length === 0)
      return found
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
    const isRequested = this.column !== usualColumn
    if (isList && isRequested && this.conversationIn(plainRow(fields)) !== null)
      return this.chatRow(fields, unread)
    if (text.trim() !== '') this.beside(name, [...filledIn(fields), ...unread], 1, fields)
    return text
  }

  /** Notes the fields that are not used because the text is in another one. */
  beside(name: string, names: readonly string[], rows = 1, example: Fields = {}): void {
    const { found } = this.options
    if (found === undefined) return
    const plain = name.trim().toLowerCase()
    const isOther = (one: string) => one.trim().toLowerCase() !== plain && !isBookkeeping(one)
    const others = names.filter(isOther)
    const key = others.join()
    if (key !== this.#latest.key) {
      this.#latest = { key, why: whyUnused(name, others) }
      // A column that is empty in this row may matter in others.
      const all = [...new Set([...Object.keys(example), ...others])].filter(isOther)
      if (this.column === usualColumn && found.suggested === undefined) {
        const pair = pairBeside(name, all, this.#nestedIn(example))
        if (pair !== undefined && others.includes(pair.answerColumn)) found.suggested = pair
      }
    }
    for (const other of others) found.leaveUnused({ what: quoted(other), why: this.#latest.why }, rows)
  }
}

/** The names of the fields that have a value. */
export const filledIn = (fields: Fields): readonly string[] =>
  Object.keys(fields).filter((name) => !isEmpty(fields[name]))

function pairBeside(
  text: string,
  others: readonly string[],
  nested: readonly string[],
): ColumnPair | undefined {
  if (chatColumns(others, usualColumn).length === 0) return likelyPair(others, text, nested)
  // A text beside an instruction and its answer is the two written out. Beside a question, it may be the context.
  const pair = listColumn(others) === undefined ? questionAndAnswer(others) : null
  if (pair === null || !/^(instruction|prompt)$/i.test(pair.prompts[0])) return undefined
  return { promptColumn: pair.prompts.join(), answerColumn: pair.answer }
}

function whyUnused(name: string, others: readonly string[]): string {
  const why = `only ${quoted(name)} is read, as plain text`
  if (name.trim().toLowerCase() !== usualColumn || chatColumns(others, usualColumn).length === 0) return why
  const column = listColumn(others)
  const options = column === undefined ? '--prompt-column and --answer-column' : asOptions({ column })
  return `${why}; to learn only the answers, use ${options}`
}
