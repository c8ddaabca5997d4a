// The clusters of a run, and their contributions, in words.

import type { ClusterRow } from '../../protocol/core/reports.js'
import { type RecordOf, roundsIn } from '../../protocol/records.js'
import { bytes } from './numbers.js'

/** Names a few of them. */
function listed(names: readonly string[], all = names.length): string {
  const shown = names.slice(0, 4)
  return shown.join(', ') + (all > shown.length ? ` and ${all - shown.length} more` : '')
}

export const clusterColumns = {
  machines: ({ machines, size }) => listed(machines, size) || 'none',
  voters: ({ voters }) => listed(voters),
  head: ({ heads }) => listed(heads),
  'sent to others': ({ interClusterBytes }) => bytes(interClusterBytes),
} satisfies Record<string, (row: ClusterRow) => string>

/** Who trained a contribution. */
export const workersText = (record: RecordOf<'applied'>): string =>
  listed(roundsIn(record).map(({ worker }) => worker))
