// The ways in which the clusters of a swarm file can work together.

import { sum } from '../../base/statistics.js'
import { maxTeam } from '../../protocol/core/ledger/crowd.js'
import { allows } from '../../protocol/swarmfile/combinations.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'

/** `aggregated`: each cluster sends one average, by `run.outer.aggregate`. */
export type Layout = 'flat' | 'aggregated' | 'hierarchical'

/** The number of machines in each cluster that has any. */
export const clusterSizes = ({ clusters, peers }: SwarmFile): readonly number[] =>
  clusters
    .map(({ name }) => peers.filter(({ cluster }) => cluster === name).length)
    .filter((size) => size > 0)

export const teamsIn = (sizes: readonly number[]): number =>
  sum(sizes.map((size) => Math.ceil(size / maxTeam)))

export const allowsTeams = ({ run }: SwarmFile): boolean =>
  allows({ ...run, hierarchy: undefined }, 'aggregate')

/** There is nothing to save in a single cluster, or in clusters of one machine. */
function canAggregate(file: SwarmFile): boolean {
  const { length } = clusterSizes(file)
  return length > 1 && length < file.peers.length && allowsTeams(file)
}

export function layoutIn(file: SwarmFile): Layout {
  if (file.run.hierarchy !== undefined) return 'hierarchical'
  return file.run.outer.aggregate && canAggregate(file) ? 'aggregated' : 'flat'
}

/** The layouts worth comparing, the simplest first. A hierarchy lacks many features, so it is never suggested anew. */
export const layoutsOf = (file: SwarmFile): readonly Layout[] => [
  'flat',
  ...(canAggregate(file) ? (['aggregated'] as const) : []),
  ...(file.run.hierarchy === undefined ? [] : (['hierarchical'] as const)),
]
