// Reads and writes `best.json`, which names the best version among a run's checkpoints and protects it from pruning.
import { readFile } from 'node:fs/promises'
import { join } from 'node:path'
import * as z from 'zod'
import { writeFileAtomically } from '../store/atomic.js'
import { errorCode, StoreError, storeError } from '../store/store-error.js'
import { ensureFolder } from '../store/versioned-files.js'

const bestSchema = z.object({
  version: z.int().positive(),
  loss: z.number(),
  /** The loss of the version that the run began with. */
  firstLoss: z.number().nullable(),
  /** Whether commands use this version instead of the newest by default, as in a fine-tune. */
  isResult: z.boolean(),
})

export type BestCheckpoint = z.infer<typeof bestSchema>

export const bestPath = (folder: string): string => join(folder, 'best.json')

/** @throws StoreError */
export async function markBest(folder: string, best: BestCheckpoint): Promise<void> {
  await ensureFolder(folder)
  await writeFileAtomically(bestPath(folder), [new TextEncoder().encode(`${JSON.stringify(best)}\n`)])
}

/**
 * Reads which version is marked as the best, or returns null if none is. The checkpoint of that version may be missing,
 * if this machine never had it.
 *
 * @throws StoreError
 */
export async function markedBest(folder: string): Promise<BestCheckpoint | null> {
  const path = bestPath(folder)
  try {
    return bestSchema.parse(JSON.parse(await readFile(path, 'utf8')))
  } catch (cause) {
    if (errorCode(cause) === 'ENOENT') return null
    if (!(cause instanceof SyntaxError || cause instanceof z.ZodError)) throw storeError('read', path, cause)
    throw new StoreError(path, `${path} is damaged`, 'delete it; the newest checkpoint is then used', {
      cause,
    })
  }
}
