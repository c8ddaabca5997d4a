// Which contributions a peer gets by gossip. Only replicas that can use them subscribe; plain workers only publish.

import { clustersOf } from '../ledger/crowd.js'
import { receiverOf } from '../ledger/receivers.js'
import type { Topic } from '../messages.js'
import type { PeerState } from '../state.js'
import { emit, type StepContext } from '../step-context.js'
import { hasBacklog } from './catching-up.js'

const gradientsTopic = (cluster: string): Topic => ({ kind: 'gradients', cluster })

/** Subscribes and unsubscribes as this peer's role changes. This runs at the end of every step. */
export function updateSubscriptions(ctx: StepContext, before: PeerState): void {
  const { ready, replica, lead, installing } = ctx.state
  const isUnchanged =
    ready === before.ready &&
    installing === before.installing &&
    (lead === null) === (before.lead === null) &&
    replica?.ledger === before.replica?.ledger &&
    replica?.waiting === before.replica?.waiting &&
    replica?.healing === before.replica?.healing
  if (isUnchanged) return
  const [old, now] = [subscribedClusters(before), subscribedClusters(ctx.state)]
  for (const cluster of now)
    if (!old.includes(cluster)) emit(ctx, { type: 'subscribe', topic: gradientsTopic(cluster) })
  for (const cluster of old)
    if (!now.includes(cluster)) emit(ctx, { type: 'unsubscribe', topic: gradientsTopic(cluster) })
}

/**
 * The clusters whose contributions a peer gets by gossip. A replica that catches up gets none: it would discard them
 * before it reached their entries, and on a slow link they would crowd out what it needs first. With
 * `run.outer.aggregate`, only a cluster's receiver gets those of other clusters.
 */
function subscribedClusters({ ready, replica, lead, installing, setup }: PeerState): readonly string[] {
  if (!ready || replica === null) return []
  if (lead !== null) return clustersOf(setup, replica.ledger)
  // A replica that only repairs its vectors still appends entries.
  if ((installing && replica.healing === null) || hasBacklog(replica)) return []
  const { id, cluster } = setup.self
  const receivesAll = !setup.run.outer.aggregate || receiverOf(replica.ledger, setup.self) === id
  return receivesAll ? clustersOf(setup, replica.ledger) : [cluster]
}
