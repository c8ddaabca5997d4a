// Which workers count as one, in a run that aggregates the contributions of each cluster or site.

import { memoized } from '../../../base/memoized.js'
import { sum } from '../../../base/statistics.js'
import { isPrivate } from '../../swarmfile/private.js'
import type { RunConfig } from '../../swarmfile/run-schema.js'
import { maxTeam, ungrouped } from '../ledger/crowd.js'
import type { Assignment } from '../ledger/entries.js'
import {
  type LedgerState,
  type Member,
  memberOf,
  presentMembers,
  presentWorkers,
  siteOf,
} from '../ledger/ledger.js'

const spansClusters = memoized((present: readonly Member[]) =>
  present.some(({ cluster }) => cluster !== present[0].cluster),
)

/** What a worker shares with its possible teammates; null if it has none. Within a single cluster there is nothing to save. */
export function groupOf(member: Member, ledger: LedgerState, run: RunConfig): string | null {
  if (isPrivate(run)) return siteOf(member)
  const { cluster } = member
  if (!run.outer.aggregate || cluster === ungrouped) return null
  return spansClusters(presentMembers(ledger)) ? cluster : null
}

function groupSizes(ledger: LedgerState, run: RunConfig): ReadonlyMap<string | null, number> {
  const sizes = new Map<string | null, number>()
  for (const member of run.outer.aggregate || isPrivate(run) ? presentWorkers(ledger) : []) {
    const group = groupOf(member, ledger, run)
    if (group !== null) sizes.set(group, 1 + (sizes.get(group) ?? 0))
  }
  return sizes
}

/** How many workers usually send nothing themselves, because a head does it for them. */
export const teammatesIn = (ledger: LedgerState, run: RunConfig): number =>
  sum([...groupSizes(ledger, run).values()].map((size) => size - Math.ceil(size / maxTeam)))

/** The share of one worker that these machines of a team count as, where all workers have the same weight. */
export function shareOfTeam(rounds: readonly Assignment[], ledger: LedgerState, run: RunConfig): number {
  const size = groupSizes(ledger, run).get(groupOf(memberOf(ledger, rounds[0].worker), ledger, run)) ?? 1
  return Math.min(1, rounds.length / Math.min(size, maxTeam))
}
