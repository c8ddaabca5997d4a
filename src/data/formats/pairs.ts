// Finds the columns of prompts and answers: those that the user named, usual headings, or likely ones to suggest.
import { quoted as forShell } from '../../base/node/shell.js'
import { UserError } from '../../base/user-error.js'
import type { ColumnPair } from '../../protocol/ports/corpus-summary.js'
import { type DataLayout, layoutArguments } from '../../protocol/swarmfile/data-layout.js'
import { isBookkeeping, quoted } from '../chat/values.js'
import { choiceColumns } from './choices.js'
import { columnIn, spelled } from './columns.js'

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

/** Splits a comma-separated list of columns, unless a column has exactly that name. */
export const listed = (names: readonly string[], wanted: string): readonly string[] =>
  columnIn(names, wanted) === undefined ? wanted.split(',') : [wanted]

const promptNames = /^(questions?|prompts?|instructions?|inputs?|query|queries|problem|user|human|q)$/i
const answerNames =
  /^(answers?|responses?|completions?|outputs?|targets?|reply|replies|solution|assistant|bot|gpt|a)$/i
const quizAnswerNames =
  /^((correct|right)([_ ]?(answer|option|choice))?|answer[_ ]?(key|index|idx)|label|gold)$/i
const labelNames =
  /(^|[_ ])(label|class|category|intent|sentiment|emotion|topic|tag|summary|highlight|translation|antwort|kategorie|réponse|catégorie|respuesta|categoría)s?([_ ](text|name))?$/i
/** Texts that an answer may depend on. */
const inputNames =
  /^(text|sentence|question|premise|hypothesis|context|passage|article|document|content|body|review|comment|message|description)[_ ]?[12ab]?$/i
/** Columns that cannot be a prompt by themselves. */
const otherNames = /^(system.*|rejected.*|user|images?|img|audio|video|.*(score|rating|count|path|url))$/i
const metadataNames =
  /^(#|nr|no|url|link|title|name|author|source|date|time|year|lang|language|meta|metadata|file|filename|path|split)$/i

const matching = (names: readonly string[], pattern: RegExp) =>
  names.filter((name) => pattern.test(name.trim()))

/** Finds the prompt and answer columns by their usual headings; null if they are missing or ambiguous. */
export function usualPairIn(names: readonly string[]): Pair | null {
  const [prompts, answers] = [matching(names, promptNames), matching(names, answerNames)]
  if (prompts.length !== 1 || answers.length !== 1) return null
  // `A` is a choice in a quiz, and a `user` beside a `reply` is the name of who wrote it.
  const isChoice = matching(names, /^[ab]$/i).length === 2 && matching(answers, /^a$/i).length === 1
  const isAuthor = /user/i.test(prompts[0]) && !/assistant|bot|gpt/i.test(answers[0])
  return isChoice || isAuthor ? null : { prompts, answer: answers[0] }
}

export const isQuizAnswer = (name: string): boolean =>
  answerNames.test(name.trim()) || quizAnswerNames.test(name.trim())

/** Like `usualPairIn`, for the columns beside the choices of a quiz. */
export function quizPairIn(names: readonly string[]): Pair | null {
  const [prompts, answers] = [matching(names, promptNames), names.filter(isQuizAnswer)]
  return prompts.length === 1 && answers.length === 1 ? { prompts, answer: answers[0] } : null
}

/**
 * Guesses the prompt and answer columns, only to suggest them to the user. Returns undefined unless the names show
 * which column is the answer and what it depends on.
 *
 * @param read the column that is being read as plain text
 * @param nested the columns that hold lists or records
 */
export function likelyPair(
  names: readonly string[],
  read?: string,
  nested: readonly string[] = [],
): ColumnPair | undefined {
  const choices = choiceColumns(names)
  const own = names
    .filter((name) => !choices.includes(name))
    .map((name) => name.trim())
    .filter((name) => name !== read && !isBookkeeping(name) && !metadataNames.test(name))
  const [answers, labels] = [matching(own, answerNames), matching(own, labelNames)]
  // Datasets often have a label both as a number and in words.
  const ranked = [answers, matching(labels, /(text|name)$/i), matching(labels, /^label$/i), labels]
  const candidates = ranked.find((found) => found.length > 0) ?? []
  const rest = own.filter((name) => !answers.includes(name) && !labels.includes(name))
  const usable = rest.filter((name) => !otherNames.test(name))
  const inputs = usable.filter((name) => promptNames.test(name) || inputNames.test(name))
  const prompts = read === undefined ? usable : [read, ...inputs]
  // A text beside a question and its answer may be their context, or both of them written out.
  const isClear =
    read === undefined
      ? rest.length === 1 || inputs.length === usable.length
      : answers.length === 0 || inputs.length === 0
  const isFlat = ![...prompts, ...candidates].some((name) => nested.includes(name))
  if (candidates.length !== 1 || prompts.length === 0 || !isClear || !isFlat) return undefined
  return { promptColumn: prompts.join(), answerColumn: candidates[0] }
}

export const asOptions = (layout: DataLayout): string =>
  layoutArguments(layout)
    .map((text) => forShell(text))
    .join(' ')

/** Suggests options for prompt and answer columns. @param column the text column, where users may try two names */
export function pairRemedy(
  names: readonly string[],
  column = '',
  nested: readonly string[] = [],
): string | undefined {
  const [promptColumn, answerColumn] = column.split(',').map((name) => spelled(names, name)?.trim())
  const pair =
    promptColumn && answerColumn ? { promptColumn, answerColumn } : likelyPair(names, undefined, nested)
  return (
    pair &&
    `to learn ${quoted(pair.answerColumn)} as the answer to ${quoted(pair.promptColumn)}, use ${asOptions(pair)}`
  )
}
