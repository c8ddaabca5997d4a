// How the rounds of a run are paced: what ends a round, and who waits for whom.

import { recipeChooses } from '../recipe/choices.js'
import { isPrivate } from '../swarmfile/private.js'
import type { RunConfig } from '../swarmfile/run-schema.js'
/**
 * | pacing      | a round ends                          | the next one begins             |
 * |-------------|---------------------------------------|---------------------------------|
 * | counted     | after its steps (DyLU, Eq. 6)         | after the grace window (Alg. 2) |
 * | synchronous | after its steps                       | when all workers are back       |
 * | timed       | at a time that the leader sets        | on that beat                    |
 * | quotas      | after the site's share of the dataset | when all sites are back         |
 */
export type Pacing = 'counted' | 'synchronous' | 'timed' | 'quotas'

/** Returns a run's pacing. With the recipe, rounds are timed unless the user's settings require another pacing. */
export function pacingOf(run: RunConfig): Pacing {
  if (isPrivate(run) && run.data.shares !== 'speed') return 'quotas'
  if (run.grace === 'all') return 'synchronous'
  if (run.recipe === undefined || isPrivate(run) || run.inner.method === 'gradient') return 'counted'
  const isAligned = run.align || recipeChooses(run, 'align')
  return isAligned && run.dylu && run.grace === 'auto' && run.roundsAhead === 0 ? 'timed' : 'counted'
}

export const waitsForAll = (pacing: Pacing): boolean => pacing === 'synchronous' || pacing === 'quotas'

/** Whether rounds that begin together form a window, which waits for them and ends with a momentum update. */
export const hasWindows = (pacing: Pacing): boolean => pacing === 'timed' || pacing === 'quotas'
