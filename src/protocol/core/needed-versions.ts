// Decides which earlier versions a replica has to keep. Each takes at least as much space as the model.
import type { PeerId, Version } from '../../base/ids.js'
import { openBases } from '../outer/delay-compensation.js'
import { isPrivate } from '../swarmfile/private.js'
import { allVoters } from './ledger/configuration.js'
import { memberList, presentReplicas } from './ledger/ledger.js'
import type { PeerState, Replica } from './state.js'
import { isValidationDue } from './validation/measuring.js'

export interface NeededVersions {
  /** Whether the parameters of this version may still be needed. */
  theta(version: Version): boolean
  /** Whether the outer optimizer's state at this version may be needed too. */
  state(version: Version): boolean
}

export const neededVersions = (state: PeerState): NeededVersions => ({
  theta: (version) => needsTheta(state, version),
  state: (version) => needsState(state, version),
})

/** A leader keeps earlier outer states, as it may have moved on before a joining replica fetches the offered one. */
function needsState({ replica, lead, setup }: PeerState, version: Version): boolean {
  if (replica === null || version >= replica.applied) return true
  return lead !== null && hasOtherReplicas(replica, setup.self.id)
}

function needsTheta(state: PeerState, version: Version): boolean {
  const { replica, worker } = state
  if (replica === null || replica.healing !== null || version >= replica.applied) return true
  // Plain workers, even those that are leaving, may fetch any version that a message has named to them.
  if (memberList(replica.ledger.members).some((member) => !member.replica)) return true
  const { trained } = worker.apart ?? {}
  if (trained?.steps === 0 && trained.since === version) return true
  return openBases(replica.ledger).includes(version) || awaitsLoss(state, replica, version)
}

/** Whether the ledger may still record a validation loss for this version, which could make it the best version. */
export function awaitsLoss({ setup, validation }: PeerState, replica: Replica, version: Version): boolean {
  if (version === validation.running) return true
  if (version <= (replica.ledger.validation.last?.version ?? -1)) return false
  if (isPrivate(setup.run) || version <= (validation.measured?.version ?? -1)) return true
  return (
    setup.examples !== undefined &&
    hasOtherReplicas(replica, setup.self.id) &&
    isValidationDue(replica, setup, version)
  )
}

const hasOtherReplicas = ({ ledger, configuration }: Replica, self: PeerId): boolean =>
  [...presentReplicas(ledger).map(({ id }) => id), ...allVoters(configuration)].some((id) => id !== self)
