// Members of a run with tickets show their genesis whenever they meet. In a run that is open to everyone, they ask for it.

import type { PeerId } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import type { Mesh } from '../../protocol/ports/mesh.js'
import { type Genesis, originOf, parseGenesis } from '../../protocol/swarmfile/genesis.js'
import { compareStages } from '../../protocol/swarmfile/stages.js'
import type { Inbox } from '../phases/inbox.js'
import { isSignedByFounder } from './succession.js'

/** How soon to ask a peer again that has not entered its run yet. */
const askAgainMs = 1_000

/** Asks every peer that is or gets connected whether it is in a later stage of the run. */
export function watchForLaterStage(
  own: Genesis,
  { mesh, inbox, name }: { readonly mesh: Pick<Mesh, 'hello'>; readonly inbox: Inbox; readonly name: string },
  superseded: (next: Genesis) => void,
): void {
  const run = originOf(own, sha256)
  const ask = async (peer: PeerId): Promise<void> => {
    const answer = await mesh.hello(peer, { run, config: null, name })
    if (!answer.accepted) return void (answer.later && setTimeout(greet, askAgainMs, peer).unref())
    const theirs = parseGenesis(answer.genesis)
    const isOfRun = theirs.founder === own.founder && originOf(theirs, sha256) === run
    if (isOfRun && compareStages(theirs, own) > 0 && isSignedByFounder(theirs)) superseded(theirs)
  }
  // A relay gives no answer, and a peer that has gone is asked again when it comes back.
  const greet = (peer: PeerId) => void ask(peer).catch(() => {})
  inbox.search = { greet, lost: () => {} }
  inbox.connectedPeers.forEach(greet)
}
