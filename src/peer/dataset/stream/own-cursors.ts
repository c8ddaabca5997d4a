// Keeps the cursors of a site's own stream on its disk. The ledger must not have them, as they tell of its files.

import { appendFile, readFile } from 'node:fs/promises'
import type { Cursor } from '../../../protocol/inner/token-stream.js'
import { errorCode, storeError } from '../../store/store-error.js'

/** A line that a crash has cut short does not match. The cursors before it lead to its block as well. */
const line = /^(\w+) (\d+) \[([\d,]*)\]$/gm

/** @param dataset identifies the dataset and how it is read. The cursors of any other are ignored. */
export async function ownCursors(path: string, dataset: string) {
  const text = await readFile(path, 'utf8').catch((error) => {
    if (errorCode(error) === 'ENOENT') return ''
    throw storeError('read', path, error)
  })
  const known = [...text.matchAll(line)]
    .filter(([, of]) => of === dataset)
    .map(([, , block, places]): Cursor => ({ block: Number(block), places: places.split(',').map(Number) }))
  let furthest = known.at(-1)?.block ?? 0
  const add = async ({ block, places }: Cursor): Promise<void> => {
    if (block <= furthest) return
    furthest = block
    await appendFile(path, `\n${dataset} ${block} [${places}]`)
  }
  return { known, add }
}
