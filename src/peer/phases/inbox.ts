// Passes network events on to the peer's current stage: first the search for the run, then the run itself.

import type { PeerId } from '../../base/ids.js'
import type { InvitationUsed } from '../../protocol/core/ledger/entries.js'
import type { Message } from '../../protocol/core/messages.js'
import type { HelloAnswer, MeshHandlers, RunHandlers } from '../../protocol/ports/mesh.js'
import type { Reporter } from '../reporter.js'

/** Messages to buffer at most while the engine starts. They are repeated, so the oldest may be dropped. */
const maxBuffered = 1_000

export class Inbox implements MeshHandlers {
  #stage: RunHandlers | null = null
  #buffered: ((stage: RunHandlers) => void)[] = []
  /** The peers currently connected. */
  readonly connectedPeers = new Set<PeerId>()
  /** Told about connected peers while this one looks for its run, or for a later stage of it. */
  search: { greet(peer: PeerId): void; lost(peer: PeerId): void } | null = null
  answer: MeshHandlers['hello'] = (): HelloAnswer => ({
    accepted: false,
    later: true,
    reason: 'this peer is still looking for its run',
  })

  /** Tells by which invitation a peer joined, according to its certificates. */
  invitationOf: (peer: PeerId) => InvitationUsed | null = () => null

  constructor(private readonly reporter: Pick<Reporter, 'report'>) {}

  /** Passes everything to the core from now on, starting with the buffered messages. */
  open(stage: RunHandlers): void {
    this.#stage = stage
    for (const peer of this.connectedPeers) stage.connected(peer)
    for (const tell of this.#buffered) tell(stage)
    this.#buffered = []
  }

  readonly message: MeshHandlers['message'] = (from, message) =>
    this.#pass((stage) => stage.message(from, this.#withPassage(from, message)))

  readonly fits: MeshHandlers['fits'] = (...told) => this.#stage?.fits(...told) ?? false

  readonly contribution: MeshHandlers['contribution'] = (...told) => this.#stage?.contribution(...told)

  readonly incomplete: MeshHandlers['incomplete'] = (...told) => this.#stage?.incomplete(...told)

  readonly connected: MeshHandlers['connected'] = (peer) => {
    this.connectedPeers.add(peer)
    this.search?.greet(peer)
    this.#stage?.connected(peer)
  }

  readonly disconnected: MeshHandlers['disconnected'] = (peer) => {
    this.connectedPeers.delete(peer)
    this.search?.lost(peer)
    this.#stage?.disconnected(peer)
  }

  readonly revoked: MeshHandlers['revoked'] = (...told) => this.#pass((stage) => stage.revoked(...told))

  readonly refused: MeshHandlers['refused'] = (from, what, reason) =>
    this.reporter.report({ type: 'refused', what, from, reason })

  readonly transferring: MeshHandlers['transferring'] = (what, progress) =>
    this.reporter.report({ type: 'transfer', what, ...progress })

  readonly hello: MeshHandlers['hello'] = (from, hello) => this.answer(from, hello)

  /** Replaces what a peer claims about how it joined with what its certificates say. */
  #withPassage(from: PeerId, message: Message): Message {
    return 'through' in message ? { ...message, through: this.invitationOf(from) } : message
  }

  #pass(tell: (stage: RunHandlers) => void): void {
    if (this.#stage !== null) return tell(this.#stage)
    this.#buffered.push(tell)
    if (this.#buffered.length > maxBuffered) this.#buffered.shift()
  }
}
