// What a peer knows about itself and its run at one moment. It is written to the run folder once a second,
// and sent to peers that ask.

import type { PeerId } from '../../base/ids.js'
import type { BriefRequest, PeerStatus, SwarmStatus } from '../wire/status.js'

export type * from '../wire/status.js'

export type StatusSource = (from: PeerId, brief?: BriefRequest) => PeerStatus

/** The standing reported by peers that do not hold the swarm's outer state. */
export const unknownSwarmStatus: SwarmStatus = {
  epoch: 0,
  term: 0,
  leader: null,
  leads: null,
  voters: null,
  next: null,
  tolerance: null,
  version: 0,
  committed: 0,
}
