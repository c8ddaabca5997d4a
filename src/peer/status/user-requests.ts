// Carries out what commands such as `skein pause` and `skein revoke` have requested through a peer's folder.

import { existsSync } from 'node:fs'
import { allVoters } from '../../protocol/core/ledger/configuration.js'
import type { Pause, PeerState } from '../../protocol/core/state.js'
import type { PeerPaths } from '../store/run-paths.js'
import { latestMembers } from './missing-voters.js'
import { type RevokeRequest, takeRevokeRequest } from './revoke-requests.js'
import { isElsewhere, type StatusParts } from './status-publisher.js'

export interface RequestParts extends Pick<StatusParts, 'paths' | 'state'> {
  /** Carries out an order from this machine's user. */
  readonly order: (order: RevokeRequest) => void
  readonly pause: (paused: Pause) => void
  /** Whether a round has waited so long for its data that the peer should take none until it arrives. */
  readonly lacksData: () => boolean
  /** Called every second of a pause, since a validation takes the GPU again. */
  readonly releaseGpu: () => void
  readonly keepAwake: (isOn: boolean) => void
}

export function carryOutRequests(peer: RequestParts): void {
  const order = takeRevokeRequest(peer.paths.orders)
  if (order !== null) peer.order(order)
  const isPaused = existsSync(peer.paths.paused)
  const pause = isPaused || (peer.lacksData() && 'data')
  if (pause !== peer.state().paused) peer.pause(pause)
  if (isPaused) peer.releaseGpu()
  peer.keepAwake(!isPaused || votesForOthers(peer.paths, peer.state()))
}

/** Whether members on other machines may need its vote. A spare voter counts too, as other voters may be paused. */
function votesForOthers(paths: PeerPaths, { replica, setup: { self } }: PeerState): boolean {
  return (
    replica !== null &&
    allVoters(replica.configuration).includes(self.id) &&
    latestMembers(replica).some((one) => one.id !== self.id && one.present && isElsewhere(paths, one))
  )
}
