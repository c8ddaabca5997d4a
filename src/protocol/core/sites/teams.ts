// Teams in a federated run. Each site is one team, even across clusters, and has one round open at a time.

import type { PeerId } from '../../../base/ids.js'
import { maxTeam } from '../ledger/crowd.js'
import { type LedgerState, type Member, machinesOf, openAssignmentsOf } from '../ledger/ledger.js'
import { sitesIn } from './progress.js'

/**
 * The idle machines that get no round now, because their site's round is still open, their dataset is outdated, or
 * their team is full.
 */
export function awaitingSite(ledger: LedgerState, idle: readonly PeerId[]): readonly PeerId[] {
  const isBusy = ({ id }: Member) => openAssignmentsOf(ledger, id).length > 0
  const ready = sitesIn(ledger).flatMap(({ id, machines }) =>
    machinesOf(ledger, id).some(isBusy)
      ? []
      : machines.filter((one) => idle.includes(one.id)).slice(0, maxTeam),
  )
  return idle.filter((id) => !ready.some((one) => one.id === id))
}

/**
 * Orders a team so that its head comes first. A failing team head loses the rounds of its whole team, so the machine
 * with the fewest failures is preferred. If all machines have failed, the role rotates with each further failure.
 */
export function withTeamHeadFirst(team: readonly Member[]): readonly Member[] {
  const offset = Math.min(...team.map(({ failures }) => failures)) % team.length
  const rotated = [...team.slice(offset), ...team.slice(0, offset)]
  return offset > 0 ? rotated : team.toSorted((a, b) => a.failures - b.failures)
}
