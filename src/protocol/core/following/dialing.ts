// Connects a peer to every replica, that is, to all peers that hold the outer state.

import type { PeerId } from '../../../base/ids.js'
import type { Address } from '../messages.js'
import type { Replica } from '../state.js'
import { emit, type StepContext } from '../step-context.js'

/** Dials the replicas named by another peer. */
export function dialReplicas(ctx: StepContext, replicas: readonly Address[]): void {
  for (const { peer, addresses } of replicas) dial(ctx, peer, addresses)
}

/** Dials every replica named by the ledger, including entries that may not be committed. */
export function dialKnownReplicas(ctx: StepContext, { ledger, log }: Replica): void {
  for (const { id, addresses, replica } of ledger.members.values()) if (replica) dial(ctx, id, addresses)
  for (const entry of log)
    if (entry.kind === 'admit' && entry.index > ledger.index && entry.replica)
      dial(ctx, entry.peer, entry.addresses)
}

export function dial(ctx: StepContext, peer: PeerId, addresses: readonly string[]): void {
  const { setup, connected } = ctx.state
  if (peer !== setup.self.id && !connected.includes(peer)) emit(ctx, { type: 'call', peer, addresses })
}
