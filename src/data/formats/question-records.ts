// Reads records as conversations whose last answer may be missing, and keeps all of their fields.

import { isObject } from '../../base/records.js'
import { emptyAnswer, type Fields, UnusableConversation } from '../chat/conversation.js'
import { isEmpty, plainRow } from '../chat/values.js'
import { MissingColumn } from '../data-error.js'
import { parseCell } from './cells.js'
import { listOf, usualColumn } from './columns.js'
import type { Row } from './document.js'
import { withExactNumbers, withPlainNumbers } from './kept-cells.js'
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

  override prepareJson(json: string): string {
    return withExactNumbers(json)
  }

  override keptColumns(names: readonly string[]): readonly string[] {
    const read = [
      ...this.answered.flatMap((one) => one.chatColumns(names)),
      ...this.unanswered.flatMap((one) => one.chatColumns([...names, ANSWER_COLUMN])),
    ].map((name) => name.trim())
    return names.filter((name) => !read.includes(name.trim()))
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
    if (Object.values(row).every(isEmpty)) return ''
    return this.#withCells(this.#read(row) ?? noQuestion(), fields)
  }

  override conversationIn(fields: Fields): Row | null {
    const row = this.#read(fields)
    return row === null ? null : this.#withCells(row, fields)
  }

  #read(record: Fields): Row | null {
    const fields = withPlainNumbers(record) as Fields
    const [name = '', accepted] = acceptedIn(fields)
    const usual = firstIn(this.answered, fields)
    // Unless its column is named, a list is no answer to train on.
    const isRefused = accepted !== undefined && (usual === null || usual instanceof UnusableConversation)
    const found = isRefused ? firstIn(this.answered, { ...fields, [name]: JSON.stringify(accepted) }) : usual
    if (found === null || (found instanceof UnusableConversation && found.message === emptyAnswer))
      return firstIn(this.unanswered, { ...fields, [ANSWER_COLUMN]: UNANSWERED }) ?? found
    if (accepted === undefined || typeof found === 'string' || found instanceof UnusableConversation)
      return found
    // The answers may have come from another column.
    const answer = found.messages.at(-1)?.content
    return [parseCell(answer)].flat().every((one) => accepted.includes(String(one)))
      ? Object.assign(found, { accepted })
      : found
  }

  override missing(where: string, names: readonly string[]): Error {
    return new MissingColumn(
      `${where} has no column ${this.wanted === undefined ? 'of questions' : `\`${this.wanted}\``}; it has ${listOf(names) || 'none'}`,
      'name the column of the questions with --prompt-column, and that of any answers with --answer-column',
    )
  }

  #withCells(row: Row, fields: Fields): Row {
    if (typeof row === 'string') return row
    // An object lists names such as `2024` first, wherever their columns were.
    const cells = Object.entries(fields).filter(
      ([name]) => !/^\d+$/.test(name) || !this.#header.includes(name),
    )
    for (const [at, name] of this.#header.entries())
      if (/^\d+$/.test(name) && this.#header.indexOf(name) === at) cells.splice(at, 0, [name, fields[name]])
    return Object.assign(row, { cells })
  }
}

/** The column with several accepted answers, and these: as a plain list, as SQuAD's spans, or as TriviaQA's aliases. */
function acceptedIn(fields: Fields): [name?: string, answers?: string[]] {
  const name = Object.keys(fields).find((one) =>
    /^((accepted|possible|gold|correct)[_ ])?answers?$/i.test(one.trim()),
  )
  const value = name && parseCell(fields[name])
  const list = isObject(value)
    ? value.aliases
      ? [value.value ?? [], value.aliases].flat()
      : value.answer_start && value.text
    : value
  if (!Array.isArray(list) || list.length === 0) return []
  const texts = list.map((one) => (isObject(one) && 'answer_start' in one ? one.text : one))
  return texts.every((text) => typeof text === 'string') ? [name, [...new Set(texts)]] : []
}

const noQuestion = () => new UnusableConversation('the question is empty')

const firstIn = (ways: readonly Records[], fields: Fields): Row | null =>
  ways.reduce<Row | null>((found, one) => found ?? one.conversationIn(fields), null)
