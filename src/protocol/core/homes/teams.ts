// In a private run, the teams are the sites, whatever their clusters are. A site has one round at a time.

import type { PeerId } from '../../../base/ids.js'
import { maxTeam } from '../ledger/crowd.js'
import { type LedgerState, type Member, machinesOf, openAssignmentsOf } from '../ledger/ledger.js'
import { homesIn } from './standing.js'

/**
 * The idle machines that get no round now: those of a site whose round is still open, those with an earlier dataset, and
 * those for which a team has no room.
 */
export function awaitingSite(ledger: LedgerState, idle: readonly PeerId[]): readonly PeerId[] {
  const isBusy = ({ id }: Member) => openAssignmentsOf(ledger, id).length > 0
  const ready = homesIn(ledger).flatMap(({ id, machines }) =>
    machinesOf(ledger, id).some(isBusy)
      ? []
      : machines.filter((one) => idle.includes(one.id)).slice(0, maxTeam),
  )
  return idle.filter((id) => !ready.some((one) => one.id === id))
}

/** A head that fails takes the rounds of its whole team with it. So machines that have failed equally often take turns. */
export function withSoundHead(team: readonly Member[]): readonly Member[] {
  const turn = Math.min(...team.map(({ failures }) => failures)) % team.length
  const turned = [...team.slice(turn), ...team.slice(0, turn)]
  return turn > 0 ? turned : team.toSorted((a, b) => a.failures - b.failures)
}
