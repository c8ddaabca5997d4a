// Reads a dataset as questions to put to a model, with their expected answers if it has any.
import { type LearnedLayout, layoutOf } from '../../protocol/swarmfile/data-layout.js'
import { learnedAnswers } from '../chat/answers.js'
import { type Conversation, type Message, UnusableConversation } from '../chat/conversation.js'
import { usualColumn } from '../formats/columns.js'
import { formatOf } from '../formats/detect-format.js'
import type { Row } from '../formats/document.js'
import { rowsIn, templatesAmong } from '../formats/documents.js'
import { ANSWER_COLUMN, type Cells, QuestionRecords, UNANSWERED } from '../formats/question-records.js'
import { Records } from '../formats/records.js'
import type { DataFile } from './data-file.js'
import { type CorpusListener, type CorpusSource, corpusSource } from './source.js'

type NamedDataset = LearnedLayout & { readonly corpus: string }

export interface Question extends Pick<Conversation, 'messages' | 'tools'> {
  /** The answer that follows `messages` in the dataset. */
  readonly expected?: Message
  /** Set if the dataset lists several answers. `expected` is then what a run would train on: the first, or the list. */
  readonly accepted?: readonly string[]
  /** Why the row cannot be asked. It then has no messages. */
  readonly problem?: string
  /** Counted from 1 across all files, without blank rows. */
  readonly row: number
  /** A conversation has a question for each of its answers. The last one carries the row's cells. */
  readonly cells?: Cells
}

export interface TestSet extends Pick<CorpusSource, 'leftOut'> {
  /** The separator of its first file, if that is a table. */
  readonly separator?: string
  /** When the newest of its local files was written, in ms since 1970. */
  readonly changed: number
  /** Reads the files again with every call, so that they never have to fit in memory. @throws UserError */
  questions(): AsyncGenerator<Question>
}

/**
 * Opens the test split of a dataset, or all of it if there is none.
 *
 * @param trained the columns that the model was trained on, which are tried first unless the user has named others
 * @throws UserError
 */
export const openTestSet = (
  named: NamedDataset,
  trained: LearnedLayout,
  listener: CorpusListener,
): Promise<TestSet> => openQuestions(named, trained, listener, true)

/** Opens the split that a run trains on, including the examples that it holds out. @throws UserError */
export const openTrainingSet = (named: NamedDataset, listener: CorpusListener): Promise<TestSet> =>
  openQuestions({ corpus: named.corpus, ...layoutOf(named) }, { classes: named.classes }, listener, false)

async function openQuestions(
  named: NamedDataset,
  trained: LearnedLayout,
  listener: CorpusListener,
  isForEvaluation: boolean,
): Promise<TestSet> {
  const isNamed = [named.column, named.promptColumn, named.answerColumn].some(Boolean)
  const { column, promptColumn, answerColumn } = named.column ? named : { ...trained, ...named }
  const asked = promptColumn ?? column ?? usualColumn
  const { train, heldOut, leftOut, revision } = await corpusSource(
    {
      ...named,
      column: asked,
      promptColumn: undefined,
      answerColumn: undefined,
      isForEvaluation,
      heldOut: 0,
    },
    listener,
  )
  const files = isForEvaluation && heldOut.length > 0 ? heldOut : train
  const options = { classes: trained.classes, templates: await templatesAmong([asked, answerColumn ?? '']) }
  const ofPair = (promptColumn: string, answerColumn: string) =>
    new Records(usualColumn, { ...options, pair: { promptColumn, answerColumn } })
  const read = (file: DataFile) => {
    const usual = isNamed ? [] : [new Records(usualColumn, options)]
    const answered = answerColumn
      ? [ofPair(asked, answerColumn)]
      : column
        ? [new Records(column, options)]
        : []
    const unanswered = (promptColumn ?? column) ? [ofPair(asked, ANSWER_COLUMN)] : []
    const records = new QuestionRecords(
      [...answered, ...usual],
      [...unanswered, ...usual, ...(isNamed ? [] : [ofPair(usualColumn, ANSWER_COLUMN)])],
      promptColumn ?? column,
    )
    return rowsIn(file, { ...named, column: asked }, records)
  }
  const form = await formatOf(files[0], asked)
  return {
    leftOut,
    changed: revision === null ? files.reduce((newest, { changed = 0 }) => Math.max(newest, changed), 0) : 0,
    separator: form.kind === 'table' ? form.separator : undefined,
    async *questions() {
      let count = 0
      for (const file of files)
        for await (const row of read(file)) if (typeof row !== 'string') yield* questionsIn(row, ++count)
    },
  }
}

function questionsIn(
  read: Exclude<Row, string> & Pick<Question, 'cells' | 'accepted'>,
  row: number,
): Question[] {
  const { cells = [], accepted } = read
  if (read instanceof UnusableConversation) return [{ messages: [], problem: read.message, row, cells }]
  const { messages, tools } = read
  const last = messages.at(-1)
  if (last?.role !== 'assistant') return [{ messages, tools, row, cells }]
  const answers = learnedAnswers(messages)
  if (last.content === UNANSWERED || answers.length === 0)
    return [{ messages: messages.slice(0, -1), tools, row, cells }]
  return answers.map((at) => ({
    ...{ messages: messages.slice(0, at), tools, expected: messages[at], row },
    ...(at === answers.at(-1) && { cells, ...(accepted && { accepted }) }),
  }))
}
