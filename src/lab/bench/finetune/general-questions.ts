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

/** Counts the answers, in a file from `skein eval --answers`, in which a word begins with a keyword. */
export async function countRightAnswers(path: string): Promise<number> {
  const rows: { expected: string; answer: string }[] = (await linesOf(path)).map((line) => JSON.parse(line))
  return rows.filter(({ expected, answer }) => new RegExp(`\\b(${expected})`, 'i').test(answer)).length
}
