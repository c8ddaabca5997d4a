// Only the leader reports what happens in a run. On other machines, a peer reports the part of it that it knows.
import type { Report } from '../../core/reports.js'
import type { PeerState } from '../../core/state.js'
import { isOfLanguage } from '../../model/config.js'
import type { PeerStatus } from '../../ports/status.js'

export type Following = Extract<Report, { type: 'following' }>

/** @param status of the same peer */
export function followingOf({ replica, ran, setup }: PeerState, status: PeerStatus): Following {
  const { term, leader, version, voters } = status
  // The ledger lacks the accuracy, by which views tell the loss of a classifier from one per token.
  const validated = isOfLanguage(setup.run.model) ? (replica?.ledger.validation.last ?? null) : null
  return {
    type: 'following',
    leader: leader?.name ?? null,
    term,
    version,
    steps: replica?.ledger.steps ?? ran,
    ...(voters !== null && { voters: voters.map(({ name }) => name) }),
    ...(validated !== null && { validated }),
  }
}
