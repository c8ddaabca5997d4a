// Decides which workers can form a team, in a run that aggregates the contributions of each cluster or site.

import { memoized } from '../../../../base/memoized.js'
import { sum } from '../../../../base/statistics.js'
import type { TeamChoice } from '../../../recipe/shared-steps.js'
import { isPrivate } from '../../../swarmfile/private.js'
import type { RunConfig } from '../../../swarmfile/run-schema.js'
import { maxTeam, ungrouped } from '../../ledger/crowd.js'
import type { Assignment } from '../../ledger/entries.js'
import {
  type LedgerState,
  type Member,
  memberOf,
  presentMembers,
  presentWorkers,
  siteOf,
} from '../../ledger/ledger.js'

export const spansClusters = memoized((present: readonly Member[]) =>
  present.some(({ cluster }) => cluster !== present[0].cluster),
)

/**
 * The site or cluster within which a worker forms teams; null if it forms none. A run with a single cluster has no
 * teams unless they share their steps, because there is no traffic between clusters to save.
 */
export function groupOf(
  member: Member,
  ledger: LedgerState,
  run: RunConfig,
  teams = ledger.tuned?.tuning.teams,
): string | null {
  if (isPrivate(run)) return siteOf(member)
  const { cluster } = member
  if (!run.outer.aggregate || cluster === ungrouped) return null
  return spansClusters(presentMembers(ledger)) || sharesSteps(cluster, teams) ? cluster : null
}

export const sharesSteps = (cluster: string, teams: readonly TeamChoice[] = []): boolean =>
  teams.some((team) => team.cluster === cluster && team.choice === 'shared')

function groupSizes(
  ledger: LedgerState,
  run: RunConfig,
  teams?: readonly TeamChoice[],
): ReadonlyMap<string | null, number> {
  const sizes = new Map<string | null, number>()
  for (const member of run.outer.aggregate || isPrivate(run) ? presentWorkers(ledger) : []) {
    const group = groupOf(member, ledger, run, teams)
    if (group !== null) sizes.set(group, 1 + (sizes.get(group) ?? 0))
  }
  return sizes
}

/** The number of workers that usually publish nothing, because a team head includes their parts in its average. */
export const teammatesIn = (ledger: LedgerState, run: RunConfig, teams?: readonly TeamChoice[]): number =>
  sum([...groupSizes(ledger, run, teams).values()].map((size) => size - Math.ceil(size / maxTeam)))

/** The fraction of a full team that these rounds make up. It is their weight if a full team counts as one worker. */
export function shareOfTeam(rounds: readonly Assignment[], ledger: LedgerState, run: RunConfig): number {
  const size = groupSizes(ledger, run).get(groupOf(memberOf(ledger, rounds[0].worker), ledger, run)) ?? 1
  return Math.min(1, rounds.length / Math.min(size, maxTeam))
}
