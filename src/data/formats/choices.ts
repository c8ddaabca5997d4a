// Writes the choices of a multiple-choice question with letters, and finds the letter of its answer.
import { isObject } from '../../base/records.js'
import { type Fields, UnusableConversation } from '../chat/conversation.js'
import { isEmpty, quoted, rowsOf } from '../chat/values.js'
import { numberIn, parseCell } from './cells.js'
import { unlabelled } from './class-names.js'

export const letters = 'ABCDEFGHIJKLMNOPQRSTUVWXYZ'

export interface Choice {
  readonly letter: string
  /** What the dataset calls it, if anything: a letter or a number. */
  readonly key?: string
  readonly text: unknown
}

const listNames = /^((answer[_ ]?)?(choices|options)|endings)$/i
const singleNames = /^(?:(?:option|choice|answer|op)[_ ]?)?([a-z])$|^(?:option|choice|ending)[_ ]?(\d)$/i
const keyOf = (name: string) => singleNames.exec(name.trim())?.slice(1).join('').toUpperCase()

/** The column with a list of choices, or a column for each choice, in order; empty if there are none. */
export function choiceColumns(names: readonly string[]): readonly string[] {
  const list = names.find((name) => listNames.test(name.trim()))
  if (list !== undefined) return [list]
  const keys = names.map(keyOf)
  for (const sequence of [letters, '0123456789', '123456789']) {
    const places = [...sequence].map((key) => keys.indexOf(key))
    const found = places.slice(0, [...places, -1].indexOf(-1))
    if (found.length > 1) return found.map((place) => names[place])
  }
  return []
}

/** Reads the choices and assigns their letters; null if the columns hold something else, such as settings. */
export function choicesIn(fields: Fields, columns: readonly string[]): readonly Choice[] | null {
  const given =
    columns.length === 1
      ? listedIn(fields[columns[0]])
      : columns.map((name) => ({ key: keyOf(name), text: fields[name] }))
  const choices = given
    .map((choice, i) => ({ ...choice, letter: letters[i] }))
    .filter(({ text }) => text != null && String(text).trim() !== '')
  const areTexts = choices.every(({ text }) => typeof text !== 'object')
  return areTexts && choices.length > 1 && given.length <= letters.length ? choices : null
}

function listedIn(value: unknown): readonly Omit<Choice, 'letter'>[] {
  const list = rowsOf(parseCell(value))
  if (isObject(list)) {
    const entries = Object.entries(list).map(([key, text]) => ({ key: key.toUpperCase(), text }))
    return entries.every(({ key }) => key.length === 1) ? entries : []
  }
  if (!Array.isArray(list)) return []
  return list.map((one) =>
    isObject(one) ? { key: one.label?.toString().toUpperCase(), text: one.text } : { text: one },
  )
}

/** The question with a line for each choice, unless it lists them already. */
export function withChoices(question: string, choices: readonly Choice[]): string {
  const mark = /^\(?([A-Z])[.):]\s*/i
  const texts = choices.map(({ text }) => String(text).trim())
  const areMarked = choices.every(({ letter }, i) => mark.exec(texts[i])?.[1].toUpperCase() === letter)
  const lines = choices.map(
    ({ letter }, i) => `${letter}. ${areMarked ? texts[i].replace(mark, '') : texts[i]}`,
  )
  const alike = question.replace(/\b([A-Z])[.):]\s*/g, '$1. ')
  return lines.every((line) => alike.includes(line)) ? question : `${question}\n\n${lines.join('\n')}`
}

/** An answer shows that its file counts choices from another number than assumed, so the other answers are wrong too. */
export class MiscountedChoices extends Error {
  constructor(
    readonly first: 0 | 1,
    readonly answer: number,
  ) {
    super(`the choices are counted from ${first}`)
  }
}

/**
 * The letter for an answer that is the key or the number of a choice. An answer in words stays as it is.
 *
 * @throws UnusableConversation, or MiscountedChoices
 */
export function letterOf(answer: unknown, column: string, choices: readonly Choice[]): unknown {
  if (isEmpty(answer) || typeof answer === 'object') return answer
  const number = numberIn(answer)
  const wanted = String(number ?? answer)
    .trim()
    .toUpperCase()
  const areNumbered = choices.every(({ key }) => numberIn(key) !== undefined)
  const meant = choices.find(({ letter, key = letter }) =>
    number === undefined || areNumbered ? key === wanted : letter === letters[number],
  )
  if (number === undefined) return meant?.letter ?? answer
  const equal = choices.find(({ text }) => numberIn(text) === number)
  const remedy = `write the letter of the right choice in ${quoted(column)}`
  if (meant !== undefined && equal !== meant && equal?.text === answer)
    throw new UnusableConversation(
      `${quoted(column)} is the number of one choice and the text of another`,
      remedy,
    )
  const found = meant ?? equal
  if (found !== undefined) return found.letter
  if (number === -1) throw unlabelled()
  if (number === 0 && areNumbered) throw new MiscountedChoices(0, number)
  if (letters[number - 1] === choices.at(-1)?.letter && !areNumbered) throw new MiscountedChoices(1, number)
  throw new UnusableConversation(`${quoted(column)} is none of the choices`, remedy)
}
