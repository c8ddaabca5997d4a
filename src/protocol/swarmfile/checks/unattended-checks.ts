// Checks for runs that nobody watches: they must end by themselves, and not wait for peers from elsewhere.
import { hasHeldOut } from '../data-schema.js'
import type { Problem } from '../issues.js'
import type { SwarmFile } from '../schema.js'

export const unattendedChecks = (file: SwarmFile): readonly Problem[] => [
  ...endlessRun(file),
  ...missingPeers(file),
]

/** A run that never reaches its target loss would never stop. */
function endlessRun({ run: { stop } }: SwarmFile): readonly Problem[] {
  const { versions, steps, tokens, epochs, minutes, until } = stop
  if ([versions, steps, tokens, epochs, minutes, until].some((limit) => limit !== undefined)) return []
  const text =
    'run.stop sets only a loss, which the run may never reach; add versions, steps, tokens or minutes'
  return [{ path: ['run', 'stop'], text }]
}

/** Only for experiments. */
export function incomparableRun({ run }: SwarmFile): readonly Problem[] {
  const text = 'run.data.heldOut is 0, but an experiment compares validation losses; remove it'
  return hasHeldOut(run) ? [] : [{ path: ['run', 'data', 'heldOut'], text }]
}

function missingPeers({ run: { startPeers }, peers }: SwarmFile): readonly Problem[] {
  if (startPeers <= peers.length) return []
  const text = `run.startPeers is ${startPeers}, but the file has ${peers.length} ${peers.length === 1 ? 'peer' : 'peers'}, so the run would never start`
  return [{ path: ['run', 'startPeers'], text }]
}
