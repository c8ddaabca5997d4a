// The ways in which the clusters of a swarm file can work together.

import { sum } from '../../base/statistics.js'
import { maxTeam } from '../../protocol/core/ledger/crowd.js'
import { allows } from '../../protocol/swarmfile/combinations.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'

/** `aggregated`: each cluster sends one average, by `run.outer.aggregate`. */
export type Layout = 'flat' | 'aggregated'

/** The number of machines in each cluster that has any. */
export const clusterSizes = ({ clusters, peers }: SwarmFile): readonly number[] =>
  clusters
    .map(({ name }) => peers.filter(({ cluster }) => cluster === name).length)
    .filter((size) => size > 0)

export const teamsIn = (sizes: readonly number[]): number =>
  sum(sizes.map((size) => Math.ceil(size / maxTeam)))

/** There is nothing to save in a single cluster, or in clusters of one machine. */
function canAggregate(file: SwarmFile): boolean {
  const { length } = clusterSizes(file)
  return length > 1 && length < file.peers.length && allows(file.run, 'aggregate')
}

export function layoutIn(file: SwarmFile): Layout {
  return file.run.outer.aggregate && canAggregate(file) ? 'aggregated' : 'flat'
}

/** The layouts worth comparing, the simplest first. */
export const layoutsOf = (file: SwarmFile): readonly Layout[] => [
  'flat',
  ...(canAggregate(file) ? (['aggregated'] as const) : []),
]
