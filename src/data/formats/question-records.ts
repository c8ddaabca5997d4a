// Reads records as conversations whose last answer may be missing, and keeps all of their fields.
import { type Fields, UnusableConversation } from '../chat/conversation.js'
import { isEmpty, plainRow } from '../chat/values.js'
import { MissingColumn } from '../data-error.js'
import { listOf, usualColumn } from './columns.js'
import type { Row } from './document.js'
import { Records } from './records.js'

/** The names and values of a record, in the order of its file. */
export type Cells = readonly (readonly [name: string, value: unknown])[]

/** Takes the place of a missing answer, so that a question is read exactly as in training. */
export const UNANSWERED = '\uffff'
/** The column that it is put in. Readers recognize this name without an option. */
export const ANSWER_COLUMN = 'answer'

export class QuestionRecords extends Records {
  #header: readonly string[] = []

  /**
   * @param answered the ways to read a record with its answer, of which the first that fits is used
   * @param unanswered the ways to read it once `UNANSWERED` has been added
   * @param wanted the column of questions, if one was named
   */
  constructor(
    private readonly answered: readonly Records[],
    private readonly unanswered: readonly Records[],
    private readonly wanted?: string,
  ) {
    super(usualColumn)
  }

  override useSchema(nested: readonly string[], metadata?: string): void {
    for (const one of [...this.answered, ...this.unanswered]) one.useSchema(nested, metadata)
  }

  /** Puts long integers in quotes if they are values of the record itself, since a number would round such ids. */
  override prepareJson(json: string): string {
    let depth = 0
    return json.replace(/"[^"\\]*(?:\\.[^"\\]*)*"?|[{}]|-?\d[\d.e+-]*/gi, (token) => {
      depth += Number(token === '{') - Number(token === '}')
      return depth === 1 && /^-?\d+$/.test(token) && !Number.isSafeInteger(Number(token))
        ? `"${token}"`
        : token
    })
  }

  override allowsText(): boolean {
    return false
  }

  /** A single column is read as text, which keeps unquoted commas. */
  override textColumn(names: readonly string[]): number | undefined {
    return names.length === 1 && this.chatColumns(names).length > 0 ? 0 : undefined
  }

  override chatColumns(names: readonly string[]): readonly string[] {
    const fits = (ways: readonly Records[], all: readonly string[]) =>
      ways.some((one) => one.chatColumns(all).length > 0)
    if (!fits(this.answered, names) && !fits(this.unanswered, [...names, ANSWER_COLUMN])) return []
    this.#header = names.map((name) => name.trim())
    return names
  }

  override textRow(text: string, name: string): Row {
    return this.chatRow({ [name]: text })
  }

  override chatRow(fields: Fields): Row {
    const row = plainRow(fields)
    return Object.values(row).every(isEmpty) ? '' : (this.pairIn(row) ?? this.#withCells(noQuestion(), row))
  }

  override pairIn(fields: Fields): Row | null {
    const found = firstIn(this.answered, fields)
    const lacksAnswer =
      found === null || (found instanceof UnusableConversation && found.message === 'the answer is empty')
    const row = lacksAnswer
      ? (firstIn(this.unanswered, { ...fields, [ANSWER_COLUMN]: UNANSWERED }) ?? found)
      : found
    return row === null || typeof row === 'string' ? row : this.#withCells(row, fields)
  }

  override missing(where: string, names: readonly string[]): Error {
    return new MissingColumn(
      `${where} has no column ${this.wanted === undefined ? 'of questions' : `\`${this.wanted}\``}; it has ${listOf(names) || 'none'}`,
      'name the column of the questions with --prompt-column, and that of any answers with --answer-column',
    )
  }

  #withCells(row: Exclude<Row, string>, fields: Fields): Row {
    // An object lists names such as `2024` first, wherever their columns were.
    const cells = Object.entries(fields).filter(
      ([name]) => !/^\d+$/.test(name) || !this.#header.includes(name),
    )
    for (const [at, name] of this.#header.entries())
      if (/^\d+$/.test(name) && this.#header.indexOf(name) === at) cells.splice(at, 0, [name, fields[name]])
    return Object.assign(row, { cells })
  }
}

const noQuestion = () => new UnusableConversation('the question is empty')

const firstIn = (ways: readonly Records[], fields: Fields): Row | null =>
  ways.reduce<Row | null>(
    (found, one) => found ?? one.pairIn(fields) ?? (one.pair ? null : one.conversationIn(fields)),
    null,
  )
