// What a peer knows about itself and its run at one moment. It is written to the run folder once a second,
// and sent to peers that ask.

import type { PeerId } from '../../base/ids.js'
import type { BriefRequest, PeerStatus } from '../wire/status.js'

export type * from '../wire/status.js'

export type StatusSource = (from: PeerId, brief?: BriefRequest) => PeerStatus
