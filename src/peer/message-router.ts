// Routes network messages and requests to the right swarm: that of the peer's cluster or the upper one.
import type { BulkName } from '../protocol/ports/mesh.js'
import type { RunHandlers } from './inbox.js'
import type { SwarmPeer } from './runtime/swarm-peer.js'
import type { UpperPeer } from './runtime/upper/upper-peer.js'
import type { StorableSnapshot } from './store/snapshot.js'

export interface Routes {
  readonly peer: SwarmPeer<StorableSnapshot>
  readonly upper: UpperPeer<StorableSnapshot> | null
  /** The cluster whose own swarm the peer is in; null in a flat run. */
  readonly swarm: string | null
}

/** Passes network events to the swarm that they belong to, ignoring those of other clusters. */
export function routingHandlers({ peer, upper, swarm }: Routes): RunHandlers {
  const { driver, contributions } = peer
  return {
    message: (from, message, channel) => {
      if (channel.swarm === swarm) driver.dispatch({ type: 'message', from, message })
      else if (channel.swarm === null) upper?.message(from, message, channel)
    },
    fits: (manifest, of) =>
      of === swarm ? contributions.hasValidFormat(manifest) : of === null && upper?.fits(manifest) === true,
    contribution: (from, manifest, payload, of) => {
      if (of === swarm) void contributions.arrived(from, manifest, payload)
      else if (of === null) upper?.contribution(from, manifest, payload)
    },
    incomplete: (from, manifest, of) => {
      if (of === null && swarm !== null) return upper?.incomplete(from, manifest)
      contributions.missed(manifest.payload)
      driver.dispatch({ type: 'contribution-incomplete', from, manifest })
    },
    connected: (who) => {
      driver.dispatch({ type: 'connected', peer: who })
      upper?.connected(who)
    },
    disconnected: (who) => {
      driver.dispatch({ type: 'disconnected', peer: who })
      upper?.disconnected(who)
    },
  }
}

/** Serves content from the right swarm: version numbers differ between swarms, names of payloads don't. */
export async function serveFrom(
  { peer, upper, swarm }: Routes,
  name: BulkName,
): ReturnType<SwarmPeer<StorableSnapshot>['serve']> {
  if (upper === null) return peer.serve(name)
  if (name.kind === 'payload') return (await peer.serve(name)) ?? upper.serve(name)
  // All swarms share the corpus.
  if (name.kind !== 'theta' && name.kind !== 'snapshot') return peer.serve(name)
  const of = name.swarm ?? null
  if (of === null) return upper.serve(name)
  return of === swarm ? peer.serve(name) : null
}
