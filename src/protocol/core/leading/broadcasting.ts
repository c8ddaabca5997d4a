// The leader brings the broadcast up to date before it assigns rounds, and tells each worker its way there.

import { type CodecName, codecNames } from '../../../base/codec-names.js'
import type { PeerId } from '../../../base/ids.js'
import { sum } from '../../../base/statistics.js'
import { tableOf } from '../../../base/table.js'
import { downlinkOf } from '../../swarmfile/downlink.js'
import { codecNamed, codecsOf } from '../../vectors/codec.js'
import { fp32 } from '../../vectors/fp32.js'
import type { NewEvent } from '../events.js'
import type { Broadcasting, LeaderState } from '../leader-state.js'
import { type Delta, deltasKept } from '../ledger/broadcast.js'
import { isCrowd } from '../ledger/crowd.js'
import type { Assignment } from '../ledger/entries.js'
import { memberOf } from '../ledger/ledger.js'
import type { PeerSetup, Replica } from '../state.js'
import { changeBroadcast, emit, type StepContext, warn } from '../step-context.js'
import { runningCadence } from './cadence.js'
import { joinsQuickly } from './quick-join.js'

export const noBroadcast: Broadcasting = { version: null, isMaking: false, chain: [], given: tableOf() }

/** Whether these workers can be assigned now. If not, the broadcast is being made. */
export function readyBroadcast(ctx: StepContext, workers: readonly PeerId[]): boolean {
  const { lead, replica, setup } = ctx.state
  if (lead === null || replica === null || workers.every((id) => memberOf(lead.head, id).replica)) return true
  const { broadcast, term } = lead
  if (broadcast.isMaking) return false
  const { applied: version, digest } = replica
  const window = lead.head.window + Number(runningCadence(lead, ctx.at) === null)
  if (servesLatecomers(lead, setup, window)) return true
  const codec = codecFor(lead, replica, setup)
  if (broadcast.version === version || codec === 'fp32') return true
  changeBroadcast(ctx, { isMaking: true, madeFor: { digest, window } })
  const isNew = (id: PeerId) =>
    !memberOf(lead.head, id).replica &&
    !broadcast.chain.some((link) => link.digest === broadcast.given.get(id))
  if (joinsQuickly(setup) && workers.some(isNew)) {
    emit(ctx, { type: 'make-broadcast', term, version, digest, from: 'zeros', codec: 'int8' })
    return false
  }
  const from = broadcast.chain.at(-1)?.digest ?? null
  emit(ctx, { type: 'make-broadcast', term, version, digest, from, codec })
  return false
}

/**
 * In a crowd, somebody is always joining or late. A delta for each would be one more for everybody to fetch, so they
 * start from the same broadcast as the others of their window.
 */
function servesLatecomers({ head, broadcast }: LeaderState, setup: PeerSetup, window: number): boolean {
  // Delay compensation needs the exact theta that a round starts from, and so does a broadcast that begins anew.
  const isOwnVector = !setup.run.outer.compensation && broadcast.chain.at(-1)?.delta != null
  return isOwnVector && broadcast.madeFor?.window === window && isCrowd(head, setup)
}

/** Entries that show which codecs the workers use now. */
const entriesConsidered = 256

/** With `auto`, the downlink is compressed like the uplink of the worker with the slowest link. */
function codecFor({ head }: LeaderState, { log }: Replica, { run, isUpper }: PeerSetup): CodecName {
  const given = isUpper ? 'fp32' : downlinkOf(run)
  if (given !== 'auto') return given
  const { codec } = run.compression
  // A worker's top-k is in the direction that it went. Theta moves in all of them.
  const dense = (name: CodecName) => (name === 'topk' ? 'int4' : name)
  if (codec !== 'auto') return dense(codec)
  const latest = new Map<PeerId, CodecName>()
  for (const entry of log.slice(-entriesConsidered))
    if (entry.kind === 'apply' && !memberOf(head, entry.worker).replica) latest.set(entry.worker, entry.codec)
  const used = new Set(latest.values())
  return dense(codecNames.findLast((name) => used.has(name)) ?? 'int8')
}

/** If it failed, the workers get this version exactly, and the next broadcast begins anew. */
export function onBroadcastMade(
  ctx: StepContext,
  event: Extract<NewEvent, { type: 'broadcast-made' }>,
): void {
  const { lead } = ctx.state
  if (lead?.term !== event.term) return
  const { version, made } = event
  if ('problem' in made)
    warn(
      ctx,
      `Could not compress version ${version} for the workers (${made.problem}), so they fetch all of it.`,
    )
  const chain = 'problem' in made ? [] : [...lead.broadcast.chain, made].slice(-1 - deltasKept)
  changeBroadcast(ctx, { version, isMaking: false, chain })
}

/** What a round that is assigned now starts from, unless that is theta itself. */
export function broadcastFor(
  ctx: StepContext,
  worker: PeerId,
  window: number,
): Partial<Pick<Assignment, 'broadcast' | 'base' | 'baseDigest'>> {
  const { lead, replica, setup } = ctx.state
  if (lead === null || replica === null || memberOf(lead.head, worker).replica) return {}
  const { version, madeFor, chain, given } = lead.broadcast
  const isUsable = version === replica.applied || servesLatecomers(lead, setup, window)
  const digest = isUsable ? chain.at(-1)?.digest : undefined
  if (digest === undefined || version === null || madeFor === undefined) return {}
  changeBroadcast(ctx, { given: given.set(worker, digest) })
  if (version === replica.applied && digest === replica.digest) return {}
  const held = chain.findLastIndex((link) => link.digest === given.get(worker))
  const anew = chain.findLastIndex((link) => link.fromZeros)
  const deltas = chain.slice(Math.max(held + 1, anew)).flatMap(({ delta }) => delta ?? [])
  const isShorter =
    Math.max(held, anew) >= 0 &&
    deltas.length <= deltasKept &&
    bytesOf(deltas, setup) < fp32.encodedBytes(setup.parameters)
  return {
    ...(version !== replica.applied && { base: version, baseDigest: madeFor.digest }),
    broadcast: {
      digest,
      ...(isShorter && { since: { digest: anew > held ? null : chain[held].digest, deltas } }),
    },
  }
}

function bytesOf(deltas: readonly Delta[], { run, parameters }: PeerSetup): number {
  const codecs = codecsOf({ ...run.compression, codec: 'auto' })
  return sum(deltas.map(({ codec }) => codecNamed(codecs, codec).encodedBytes(parameters)))
}
