// Finds the columns of prompts and answers: those that the user named, usual headings, or likely ones to suggest.
import { quoted as forShell } from '../../base/node/shell.js'
import { UserError } from '../../base/user-error.js'
import type { ColumnPair } from '../../protocol/ports/corpus-summary.js'
import { type DataLayout, layoutArguments } from '../../protocol/swarmfile/data-layout.js'
import { isBookkeeping, quoted } from '../chat/values.js'
import { columnIn } from './columns.js'

/** Columns as a file spells them. */
export interface Pair {
  readonly prompts: readonly string[]
  readonly answer: string
}

/** @throws UserError if the options do not go together */
export function namedPair({ column, promptColumn, answerColumn }: DataLayout): ColumnPair | undefined {
  if (promptColumn === undefined && answerColumn === undefined) return undefined
  if (promptColumn === undefined || answerColumn === undefined) {
    const [given, missing] = promptColumn === undefined ? ['answer', 'prompt'] : ['prompt', 'answer']
    const message = `the column of ${given}s is named, but not that of ${missing}s`
    throw new UserError('usage', message, `add --${missing}-column NAME`)
  }
  if (column !== undefined)
    throw new UserError(
      'usage',
      'a table is read either by one column or by prompts and answers, but both are named',
      'leave out --column, or remove run.data.column from the swarm file',
    )
  if (columnIn([promptColumn], answerColumn) !== undefined)
    throw new UserError(
      'usage',
      `${quoted(answerColumn)} is named for both the prompts and the answers`,
      `name two columns, or read it as plain text with ${asOptions({ column: answerColumn })}`,
    )
  return { promptColumn, answerColumn }
}

/** A name with commas stands for several columns, unless one has that very name. */
const listed = (names: readonly string[], wanted: string): readonly string[] =>
  columnIn(names, wanted) === undefined ? wanted.split(',') : [wanted]

const spelled = (names: readonly string[], wanted: string): string | undefined =>
  names[columnIn(names, wanted) ?? -1]

/** The first of the named columns that is not there. */
export const missingOf = (names: readonly string[], { promptColumn, answerColumn }: ColumnPair) =>
  [...listed(names, promptColumn), answerColumn].find((wanted) => columnIn(names, wanted) === undefined)

export function pairIn(names: readonly string[], named: ColumnPair): Pair | null {
  const prompts = listed(names, named.promptColumn).map((wanted) => spelled(names, wanted))
  const answer = spelled(names, named.answerColumn)
  return answer !== undefined && prompts.every((name) => name !== undefined) ? { prompts, answer } : null
}

const promptNames = /^(questions?|prompts?|instructions?|inputs?|query|queries|problem|user|human|q)$/i
const answerNames =
  /^(answers?|responses?|completions?|outputs?|targets?|reply|replies|solution|assistant|bot|gpt|a)$/i
const labelNames =
  /(^|[_ ])(label|class|category|intent|sentiment|emotion|topic|tag|summary|translation)s?([_ ](text|name))?$/i
const metadataNames =
  /^(#|nr|no|url|link|title|name|author|source|date|time|year|lang|language|meta|metadata|file|filename|path|split)$/i

const matching = (names: readonly string[], pattern: RegExp) =>
  names.filter((name) => pattern.test(name.trim()))

/** Null unless the headings leave no doubt. */
export function usualPairIn(names: readonly string[]): Pair | null {
  const [prompts, answers] = [matching(names, promptNames), matching(names, answerNames)]
  if (prompts.length !== 1 || answers.length !== 1) return null
  // `A` is a choice in a quiz, and a `user` beside a `reply` is the name of who wrote it.
  const isChoice = matching(names, /^[ab]$/i).length === 2 && matching(answers, /^a$/i).length === 1
  const isAuthor = /user/i.test(prompts[0]) && !/assistant|bot|gpt/i.test(answers[0])
  return isChoice || isAuthor ? null : { prompts, answer: answers[0] }
}

/**
 * A guess to suggest, never to act on.
 *
 * @param read the column that is being read as plain text
 */
export function likelyPair(names: readonly string[], read?: string): ColumnPair | undefined {
  const own = names
    .map((name) => name.trim())
    .filter((name) => name !== read && !isBookkeeping(name) && !metadataNames.test(name))
  const isAlone = own.length === (read === undefined ? 2 : 1)
  const named = [...matching(own, answerNames), ...matching(own, labelNames)]
  // Datasets often have a label both as a number and in words.
  const answerColumn = matching(named, /(text|name)$/i)[0] ?? named[0] ?? (isAlone ? own.at(-1) : undefined)
  const rest = own.filter((name) => name !== answerColumn && !named.includes(name))
  const promptColumn = read ?? matching(rest, promptNames)[0] ?? rest.slice(0, 3).join(',')
  return answerColumn === undefined || promptColumn === '' ? undefined : { promptColumn, answerColumn }
}

export const asOptions = (layout: DataLayout): string =>
  layoutArguments(layout)
    .map((text) => forShell(text))
    .join(' ')

/** @param column what was given as the column of text, where people try two names */
export function pairRemedy(names: readonly string[], column = ''): string {
  const [promptColumn, answerColumn] = column.split(',').map((name) => spelled(names, name)?.trim())
  const pair = promptColumn && answerColumn ? { promptColumn, answerColumn } : likelyPair(names)
  return pair === undefined
    ? 'to learn answers to prompts, name their columns with --prompt-column and --answer-column'
    : `to learn ${quoted(pair.answerColumn)} as the answer to ${quoted(pair.promptColumn)}, use ${asOptions(pair)}`
}
