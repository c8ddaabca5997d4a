// Decodes and validates everything that arrives, then passes it to the handlers. Invalid data is dropped and
// counts against its sender.
import type { Hash, PeerId } from '../base/ids.js'
import type { Message, Topic } from '../protocol/core/messages.js'
import type { MeshHandlers } from '../protocol/ports/mesh.js'
import { CONTROL_CAP_BYTES } from '../protocol/wire/codec.js'
import { ForeignMessage, open } from '../protocol/wire/envelope.js'
import { FRAME_CAP_BYTES, type GradientFrame, gradientFrameSchema } from '../protocol/wire/frames.js'
import { messageSchema } from '../protocol/wire/schemas.js'
import type { Gater } from './admission/connection-gater.js'
import { inflate } from './compression.js'
import type { Connections } from './connections.js'
import { innermost } from './errors.js'
import { Assembler } from './gossip/assembler.js'
import type { DecodedGossip } from './gossip/gossip.js'
import type { CurrentRun } from './joined-run.js'
import type { Scores } from './scores.js'

export class InboundMessages {
  readonly #assembler: Assembler

  constructor(
    private readonly handlers: MeshHandlers,
    private readonly gater: Gater,
    private readonly scores: Scores,
    private readonly run: CurrentRun,
    private readonly connections: Connections,
  ) {
    this.#assembler = new Assembler(handlers.fits)
    this.#assembler.on('complete', handlers.contribution)
    this.#assembler.on('incomplete', handlers.incomplete)
    this.#assembler.on('refused', (author, what, reason) => this.penalize(author, what, reason))
  }

  arriving(payload: Hash): boolean {
    return this.#assembler.arriving(payload)
  }

  close(): void {
    this.#assembler.close()
  }

  /** Handles a control message. */
  received(from: PeerId, bytes: Uint8Array): void {
    const { id } = this.run
    // Members talk to every peer that connects, even one that is still asking to join. Anything important is
    // sent again.
    if (id === null) return
    let message: Message
    try {
      message = open(bytes, id, messageSchema, CONTROL_CAP_BYTES)
    } catch (error) {
      if (error instanceof ForeignMessage) {
        // Reported once, as the peer keeps sending.
        if (!this.gater.isForeign(from)) this.handlers.refused(from, 'control message', error.reason)
        this.gater.setForeign(from, error.reason)
      } else {
        this.penalize(from, 'control message', error)
      }
      return
    }
    this.handlers.message(from, message)
  }

  /** Decodes gossip; null if it must be dropped. */
  decodeGossip({ kind }: Topic, sender: PeerId, author: PeerId, bytes: Uint8Array): DecodedGossip | null {
    const run = this.run.entered()
    try {
      const frame =
        kind === 'gradients'
          ? open<GradientFrame>(inflate(bytes), run, gradientFrameSchema, FRAME_CAP_BYTES)
          : open(inflate(bytes), run, messageSchema, CONTROL_CAP_BYTES)
      return { frame, reached: frame.type === 'chunk' ? frame.reached : [] }
    } catch (error) {
      // Blames the sender rather than the author: it forwarded what it should have dropped.
      this.penalize(sender, `gossip of ${author}`, error)
      return null
    }
  }

  /** Handles a frame that `decodeGossip` has passed. */
  gossiped(author: PeerId, frame: GradientFrame): void {
    switch (frame.type) {
      case 'contribution':
        this.#assembler.begin(author, frame.manifest)
        return
      case 'chunk':
        this.#assembler.chunk(author, frame)
        return
      default:
        this.handlers.message(author, frame)
    }
  }

  /** Records an offence against a peer that sent invalid data, and bans it if that keeps happening. */
  penalize(from: PeerId, what: string, error: unknown): void {
    this.handlers.refused(from, what, innermost(error))
    if (!this.scores.penalize(from)) return
    this.gater.ban(from)
    this.handlers.refused(from, 'peer', 'it sent too much invalid data and is now banned')
    this.connections.drop(from, 'it misbehaved')
  }
}

/** Wraps the handlers so that their errors end the process instead of being blamed on a stream or a peer. */
export function rethrowing(handlers: MeshHandlers): MeshHandlers {
  return {
    message: (...args) => queueMicrotask(() => handlers.message(...args)),
    fits: (manifest) => answerOr(() => handlers.fits(manifest), false),
    contribution: (...args) => queueMicrotask(() => handlers.contribution(...args)),
    incomplete: (...args) => queueMicrotask(() => handlers.incomplete(...args)),
    connected: (peer) => queueMicrotask(() => handlers.connected(peer)),
    disconnected: (peer) => queueMicrotask(() => handlers.disconnected(peer)),
    revoked: (by, reason) => queueMicrotask(() => handlers.revoked(by, reason)),
    refused: (from, what, reason) => queueMicrotask(() => handlers.refused(from, what, reason)),
    transferring: (what, progress) => queueMicrotask(() => handlers.transferring(what, progress)),
    hello: (from, hello) =>
      answerOr(() => handlers.hello(from, hello), {
        accepted: false,
        reason: 'This peer had an internal error.',
        later: true,
      }),
  }
}

/** Returns the handler's answer, or `otherwise` if it throws. The error is rethrown outside of the caller. */
function answerOr<Answer>(ask: () => Answer, otherwise: Answer): Answer {
  try {
    return ask()
  } catch (error) {
    queueMicrotask(() => {
      throw error
    })
    return otherwise
  }
}
