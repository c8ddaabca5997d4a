// What a fine-tune has forgotten: 100 model-labelled questions of general knowledge, each with a pattern of keywords.
import { readFile, writeFile } from 'node:fs/promises'
import { packageRoot } from '../../../base/node/package-root.js'

/** A keyword has to be among the first tokens of the answer. */
export const GENERAL_ANSWER_TOKENS = 32

const linesOf = async (path: string | URL) => (await readFile(path, 'utf8')).trim().split(/\r?\n/)

/** Writes the questions as a dataset for `skein eval`, with the patterns as their answers. */
export async function writeGeneralQuestions(path: string): Promise<void> {
  const lines = (await linesOf(new URL('peers/data/general-questions.tsv', packageRoot))).map((line) => {
    const [question, pattern] = line.split('\t')
    const messages = [
      { role: 'user', content: question },
      { role: 'assistant', content: pattern },
    ]
    return `${JSON.stringify({ messages })}\n`
  })
  await writeFile(path, lines.join(''))
}

/** For each answer in a file from `skein eval --answers`, whether one of its words begins with a keyword. */
export async function rightAnswersIn(path: string): Promise<boolean[]> {
  const rows: { expected: string; answer: string }[] = (await linesOf(path)).map((line) => JSON.parse(line))
  return rows.map(({ expected, answer }) => new RegExp(`\\b(${expected})`, 'i').test(answer))
}

export const countRightAnswers = async (path: string): Promise<number> =>
  (await rightAnswersIn(path)).filter(Boolean).length
