// Marks the checkpoints with which a run had finished before it was extended, or a stage ended or began, and those from
// before a spike, so that they are never pruned.
// The mark is an empty file beside the checkpoint, such as `version-000024.finished`.
import { writeFileAtomically } from '../store/atomic.js'
import { listVersions, namesIn } from '../store/versioned-files.js'
import { markedBest } from './best-checkpoint.js'

/**
 * Marks the last version of a finished run, or the newest checkpoint before it, and the version that was its best.
 *
 * @throws StoreError
 */
export async function markFinished(folder: string, last: number): Promise<void> {
  // Another peer in this folder may have gone on already.
  const best = Math.min(last, (await markedBest(folder))?.version ?? last)
  const files = (await listVersions(folder)).filter(({ version }) => version <= last)
  for (const { version, path } of files)
    if (version === files[0].version || version === best)
      await writeFileAtomically(path.replace(/safetensors$/, 'finished'), [])
}

/** @throws StoreError */
export async function finishedVersions(folder: string): Promise<number[]> {
  const marks = (await namesIn(folder)).flatMap((name) => /^version-(\d+)\.finished$/.exec(name)?.[1] ?? [])
  return marks.map(Number)
}
