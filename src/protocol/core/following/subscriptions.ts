// The gossip topics that a replica subscribes to. Plain workers only publish on them.

import { clustersOf } from '../ledger/crowd.js'
import type { LedgerState } from '../ledger/ledger.js'
import { receiverOf } from '../ledger/receivers.js'
import type { Topic } from '../messages.js'
import type { PeerState } from '../state.js'
import { emit, type StepContext } from '../step-context.js'

const gradientsTopic = (cluster: string): Topic => ({ kind: 'gradients', cluster })

/** Without `run.outer.aggregate`, every replica receives every contribution by gossip. */
function subscribeToGradients(ctx: StepContext, clusters: readonly string[]): void {
  if (ctx.state.setup.run.outer.aggregate) return
  for (const cluster of clusters) emit(ctx, { type: 'subscribe', topic: gradientsTopic(cluster) })
}

export function subscribeAsReplica(ctx: StepContext, clusters: readonly string[]): void {
  emit(ctx, { type: 'subscribe', topic: { kind: 'ledger' } })
  subscribeToGradients(ctx, clusters)
}

/** Subscribes to the clusters that the ledger has gained since `before`, and leaves those that it has forgotten. */
export function followClusters(ctx: StepContext, before?: LedgerState): void {
  const { setup, replica } = ctx.state
  if (!setup.run.outer.aggregate)
    resubscribe(ctx, clustersOf(setup, before), clustersOf(setup, replica?.ledger))
}

/** With `run.outer.aggregate`, subscriptions change with the receivers. This runs at the end of every step. */
export function updateSubscriptions(ctx: StepContext, before: PeerState): void {
  if (!before.setup.run.outer.aggregate) return
  const { ready, replica, lead } = ctx.state
  const hasSameRole = ready === before.ready && (lead === null) === (before.lead === null)
  if (hasSameRole && replica?.ledger === before.replica?.ledger) return
  resubscribe(ctx, subscribedClusters(before), subscribedClusters(ctx.state))
}

function resubscribe(ctx: StepContext, old: readonly string[], now: readonly string[]): void {
  for (const cluster of now)
    if (!old.includes(cluster)) emit(ctx, { type: 'subscribe', topic: gradientsTopic(cluster) })
  for (const cluster of old)
    if (!now.includes(cluster)) emit(ctx, { type: 'unsubscribe', topic: gradientsTopic(cluster) })
}

/** The clusters whose contributions a replica gets by gossip: all if it is a receiver, and otherwise only its own. */
function subscribedClusters({ ready, replica, lead, setup }: PeerState): readonly string[] {
  if (!ready || replica === null) return []
  const { id, cluster } = setup.self
  const isReceiver = lead !== null || receiverOf(replica.ledger, setup.self) === id
  return isReceiver ? clustersOf(setup, replica.ledger) : [cluster]
}
