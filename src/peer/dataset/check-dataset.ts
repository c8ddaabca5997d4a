// Checks that a peer's dataset is the run's.

import { UserError } from '../../base/user-error.js'
import { manifestDifference } from '../../data/manifest.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import { ownFile } from '../join/founding.js'
import type { Dataset } from './dataset.js'

/** @throws UserError that says how this peer's data differs from the run's */
export function checkDataset({ manifest, source }: Dataset, genesis: Genesis): void {
  const { data, run } = genesis
  const difference = manifestDifference(manifest, source, data, run.data.corpus)
  if (difference === null) return
  const remedy =
    run.data.corpus === ownFile
      ? `copy the founder's corpus to this machine, byte for byte, and pass its path with --corpus; if the founder's corpus has changed, the founder can continue on it with skein up --resume --out RUN-FOLDER --new-data`
      : 'leave --corpus out'
  throw new UserError('data', difference, remedy)
}
