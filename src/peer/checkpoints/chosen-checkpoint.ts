// Chooses which of a run's checkpoints a command uses.
import { basename } from 'node:path'
import { UserError } from '../../base/user-error.js'
import { listVersions } from '../store/versioned-files.js'
import { type BestCheckpoint, markedBest } from './best-checkpoint.js'
import { latestCheckpoint } from './checkpoints.js'

export type CheckpointChoice = 'best' | 'last' | number

export interface ChosenCheckpoint {
  readonly path: string
  /** An explanation of the choice for the user, or null if the choice needs none. */
  readonly note: string | null
}

/**
 * Chooses a checkpoint in a folder, or returns null if the folder has none.
 *
 * @param choice by default the best version of a fine-tune, and the newest version of any other run
 * @throws UserError if the requested checkpoint does not exist
 */
export async function chooseCheckpoint(
  folder: string,
  choice?: CheckpointChoice,
): Promise<ChosenCheckpoint | null> {
  const latest = await latestCheckpoint(folder)
  if (latest === null) return null
  const isVersion = !basename(latest).startsWith('apart-')
  const last = { path: latest, note: isVersion ? null : `Using ${latest}, which ${unvalidated}.` }
  if (choice === 'last') return last
  const files = await listVersions(folder)
  const best = typeof choice === 'number' ? null : await markedBest(folder)
  const file = files.find(({ version }) => version === (best?.version ?? choice))
  if (choice !== undefined && file === undefined) {
    const wanted = best?.version ?? choice
    const others = [...files.map(({ version }) => version).reverse(), 'last'].join(', ')
    throw new UserError(
      'usage',
      wanted === 'best'
        ? `no version in ${folder} is known to be the best`
        : `${folder} does not have version ${wanted}`,
      `give --checkpoint one of: ${others}`,
    )
  }
  const newest = files.at(0)
  if (newest === undefined || (choice === undefined && best?.isResult !== true)) return last
  if (best === null) return { path: (file ?? newest).path, note: null }
  const why = file
    ? describeBest(best, newest.version)
    : `Using version ${newest.version}, the newest: this machine does not have version ${best.version}, the best.`
  const more = isVersion ? '' : ` A newer checkpoint ${unvalidated}: ${latest}`
  return { path: (file ?? newest).path, note: why + more }
}

const unvalidated = 'was trained without a leader and has not been validated or merged'

function describeBest({ version, loss, firstLoss }: BestCheckpoint, newest: number): string {
  const other = version === newest ? '' : `; the newest is version ${newest}`
  const used = `Using version ${version}, the run's best (validation loss ${loss.toFixed(3)})${other}.`
  if (firstLoss === null || loss < firstLoss) return used
  return `${used} It is no better than the model that the run began with (${firstLoss.toFixed(3)}).`
}
