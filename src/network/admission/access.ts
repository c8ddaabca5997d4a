// Who may open which protocol in a run that requires tickets. Whatever is not listed here is for members alone.

import { HELLO_PROTOCOL } from '../direct/hello.js'
import { STATUS_PROTOCOL } from '../direct/status.js'
import { ECHO_PROTOCOL } from '../flow/budget.js'
import { DIAL_BACK_PROTOCOL } from '../reach/dial-back.js'

/** Asks to join. */
export const ADMISSION_PROTOCOL = '/skein/door/2'
/** The same handshake for a visitor. */
export const VISIT_PROTOCOL = '/skein/door/1'

const IDENTIFY_AND_PING = ['/ipfs/id/1.0.0', '/ipfs/ping/1.0.0']

export const OPEN_TO: Readonly<Record<'anyone' | 'relay' | 'visitor', readonly string[]>> = {
  /** A hello, which comes from a peer without a ticket, is rejected at once. */
  anyone: [ADMISSION_PROTOCOL, VISIT_PROTOCOL, HELLO_PROTOCOL],
  /** What a relay outside of the run needs to pass on incoming connections. */
  relay: [...IDENTIFY_AND_PING, '/libp2p/circuit/relay/0.2.0/stop'],
  /** The status, and what it takes to test the way to a member and to the leader. */
  visitor: [
    ...IDENTIFY_AND_PING,
    STATUS_PROTOCOL,
    ECHO_PROTOCOL,
    DIAL_BACK_PROTOCOL,
    '/skein/route/1',
    '/libp2p/circuit/relay/0.2.0/hop',
    '/webrtc-signaling/0.0.1',
  ],
}
