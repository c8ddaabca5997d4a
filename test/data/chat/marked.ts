// Shows which parts of the documents in a file are learned.
import { join } from 'node:path'
import { spansOf } from '../../../src/data/chat/loss-mask.js'
import { localFile } from '../../../src/data/corpus/data-file.js'
import { CorpusStats } from '../../../src/data/corpus/stats.js'
import { usualColumn } from '../../../src/data/formats/columns.js'
import { documentsOf, type Reading } from '../../../src/data/formats/documents.js'
import { leftOutLines } from '../../../src/views/terminal/corpus-text.js'
import { withFiles } from '../files.js'

/** The documents of a file, with what is learned in «». */
export async function markedIn(
  name: string,
  content: string | Uint8Array,
  reading: Partial<Reading> = {},
): Promise<readonly string[]> {
  const texts: string[] = []
  await withFiles({ [name]: content }, async (folder) => {
    const file = await localFile(join(folder, name))
    for await (const { bytes } of documentsOf(file, { column: usualColumn, ...reading })) {
      const parts = [...spansOf(bytes, 0, bytes.length)].map(({ begin, end, isLearned }) => {
        const part = Buffer.from(bytes.subarray(begin, end)).toString()
        return isLearned ? `«${part}»` : part
      })
      texts.push(parts.join('').replaceAll('»«', ''))
    }
  })
  return texts
}

/** A template that writes each message `m` in the given way. */
export const turns = (message: string): string =>
  `{% for m in messages %}${message}{% endfor %}{{ 'assistant:' if add_generation_prompt }}`

/** Like `markedIn`, with a short template and the account of what is left out. */
export async function accountOf(name: string, content: string | Uint8Array, reading: Partial<Reading> = {}) {
  const found = new CorpusStats()
  const texts = await markedIn(name, content, {
    template: turns('{{ m.role }}:{{ m.content }};'),
    ...reading,
    found,
  })
  return { texts, account: leftOutLines({ ...found.account, leftOut: [] }) }
}

export const jsonLines = (...records: readonly unknown[]): string =>
  records.map((record) => `${JSON.stringify(record)}\n`).join('')

export const user = (content: unknown) => ({ role: 'user', content })
export const assistant = (content: unknown, more: object = {}) => ({ role: 'assistant', content, ...more })
