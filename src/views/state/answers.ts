// How a model answers questions, before and after training, for every view.
import type { RecordOf } from '../../protocol/records.js'

export interface Answers {
  /** Of version 0. */
  readonly before: RecordOf<'answers'> | null
  readonly after: RecordOf<'answers'> | null
  readonly drift: RecordOf<'drift'> | null
}

export const noAnswers: Answers = { before: null, after: null, drift: null }

export function withAnswers(known: Answers, record: RecordOf<'answers'>): Answers {
  // Each site of a federated run has its own questions, so only the first to report is shown.
  const { peer } = known.after ?? known.before ?? record
  if (record.isPrivate && peer !== record.peer) return known
  return record.version === 0 ? { ...known, before: record } : { ...known, after: record }
}

export interface Compared {
  readonly question: string
  readonly answers: readonly (readonly [label: string, text: string])[]
}

const sideBySide = (question: string, texts: Readonly<Record<string, string | undefined>>): Compared => ({
  question,
  answers: Object.entries(texts).flatMap(([label, text]) =>
    text === undefined ? [] : [[label, text || '(no answer)'] as const],
  ),
})

/** Each held-out question with its answers. */
export function compared({ before, after }: Answers): readonly Compared[] {
  return ((after ?? before)?.answers ?? []).map(({ question, expected }) => {
    const [was, is] = [before, after].map(
      (all) => all?.answers.find((one) => one.question === question)?.answer,
    )
    return sideBySide(question, { before: was, after: is, expected })
  })
}

export const driftExample = ({ example: { question, before, after } }: RecordOf<'drift'>): Compared =>
  sideBySide(question, { before, after })
