// Downlink compression: the leader updates the broadcast before it assigns rounds to plain workers. Each assignment
// lists the deltas that lead from the worker's previous broadcast to the current one.

import { type CodecName, codecNames } from '../../../../base/codec-names.js'
import type { PeerId } from '../../../../base/ids.js'
import { sum } from '../../../../base/statistics.js'
import { tableOf } from '../../../../base/table.js'
import { downlinkOf } from '../../../swarmfile/downlink.js'
import { codecNamed, codecsOf } from '../../../vectors/codec.js'
import { fp32 } from '../../../vectors/fp32.js'
import type { EventOf } from '../../events.js'
import type { BroadcastState, LeaderState } from '../../leader-state.js'
import { type Delta, deltasKept } from '../../ledger/broadcast.js'
import { isCrowd } from '../../ledger/crowd.js'
import type { Assignment } from '../../ledger/entries.js'
import { type LedgerState, memberOf } from '../../ledger/ledger.js'
import type { PeerSetup, Replica } from '../../state.js'
import { changeBroadcast, emit, type StepContext, warn } from '../../step-context.js'
import { joinsQuickly } from '../membership/quick-join.js'
import { runningCadence } from './cadence.js'

export const noBroadcast: BroadcastState = {
  version: null,
  isMaking: false,
  chain: [],
  lastAssigned: tableOf(),
}

/**
 * Returns whether the broadcast is ready for these workers' rounds. If not, it starts an update unless one is running.
 */
export function prepareBroadcast(ctx: StepContext, workers: readonly PeerId[]): boolean {
  const { lead, replica, setup } = ctx.state
  if (lead === null || replica === null || workers.every((id) => memberOf(lead.proposed, id).replica))
    return true
  const { broadcast, term } = lead
  if (broadcast.isMaking) return false
  const { applied: version, digest } = replica
  const window = lead.proposed.window + Number(runningCadence(lead, ctx.at) === null)
  if (canReuseBroadcast(lead, setup, window)) return true
  const codec = codecFor(lead, replica, setup)
  if (broadcast.version === version || codec === 'fp32') return true
  changeBroadcast(ctx, { isMaking: true, madeFor: { digest, window } })
  const isNew = (id: PeerId) =>
    !memberOf(lead.proposed, id).replica &&
    !broadcast.chain.some((link) => link.digest === broadcast.lastAssigned.get(id))
  if (joinsQuickly(setup) && workers.some(isNew)) {
    emit(ctx, { type: 'make-broadcast', term, version, digest, from: 'zeros', codec: 'int8' })
    return false
  }
  const from = broadcast.chain.at(-1)?.digest ?? null
  emit(ctx, { type: 'make-broadcast', term, version, digest, from, codec })
  return false
}

/**
 * Whether late rounds of this window may start from the window's broadcast, although there is a newer version. In a
 * crowd or on slow links, some worker is always joining or late, and every worker would have to fetch each additional delta.
 */
function canReuseBroadcast({ proposed, broadcast }: LeaderState, setup: PeerSetup, window: number): boolean {
  // The older theta may be gone. Delay compensation needs it, and a broadcast without a delta is that theta itself.
  const isIndependentOfTheta = !setup.run.outer.compensation && broadcast.chain.at(-1)?.delta != null
  const savesDeltas = isCrowd(proposed) || tunedCodec(proposed) === 'int2'
  return isIndependentOfTheta && broadcast.madeFor?.window === window && savesDeltas
}

/** The recipe's codec for deltas. They combine the updates of all workers, so they are never sparse. */
const tunedCodec = ({ tuned }: LedgerState): CodecName | undefined =>
  tuned?.tuning.codec === 'sparse' ? 'int2' : tuned?.tuning.codec

/** How many of the latest entries are searched for the codecs that the workers use. */
const entriesConsidered = 256

/**
 * Chooses the downlink codec. With `auto`, it is the recipe's, or the strongest compression that a plain worker uses for uploads.
 */
function codecFor({ proposed }: LeaderState, { log }: Replica, { run }: PeerSetup): CodecName {
  const given = downlinkOf(run)
  if (given !== 'auto') return given
  const { codec } = run.compression
  // Top-k suits a single worker's update, but theta combines the updates of all workers, so its change is dense.
  const dense = (name: CodecName) => (name === 'topk' ? 'int4' : name)
  if (codec !== 'auto') return dense(codec)
  const tuned = tunedCodec(proposed)
  if (tuned !== undefined) return tuned
  const latest = new Map<PeerId, CodecName>()
  for (const entry of log.slice(-entriesConsidered))
    if (entry.kind === 'apply' && !memberOf(proposed, entry.worker).replica)
      latest.set(entry.worker, entry.codec)
  const used = new Set(latest.values())
  return dense(codecNames.findLast((name) => used.has(name)) ?? 'int8')
}

/**
 * Records an update of the broadcast. If it failed, workers fetch the exact theta, and the chain of deltas restarts.
 */
export function onBroadcastMade(ctx: StepContext, event: EventOf<'broadcast-made'>): void {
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

/**
 * Returns the fields of an assignment that make a worker start from the broadcast, or none if it starts from the exact
 * theta. It also records that broadcast as the start of the worker's next deltas.
 */
export function broadcastFor(
  ctx: StepContext,
  worker: PeerId,
  window: number,
): Partial<Pick<Assignment, 'broadcast' | 'base' | 'baseDigest'>> {
  const { lead, replica, setup } = ctx.state
  if (lead === null || replica === null || memberOf(lead.proposed, worker).replica) return {}
  const { version, madeFor, chain, lastAssigned } = lead.broadcast
  const isUsable = version === replica.applied || canReuseBroadcast(lead, setup, window)
  const digest = isUsable ? chain.at(-1)?.digest : undefined
  if (digest === undefined || version === null || madeFor === undefined) return {}
  changeBroadcast(ctx, { lastAssigned: lastAssigned.set(worker, digest) })
  if (version === replica.applied && digest === replica.digest) return {}
  const heldIndex = chain.findLastIndex((link) => link.digest === lastAssigned.get(worker))
  const restartIndex = chain.findLastIndex((link) => link.fromZeros)
  const deltas = chain.slice(Math.max(heldIndex + 1, restartIndex)).flatMap(({ delta }) => delta ?? [])
  const areDeltasSmaller =
    Math.max(heldIndex, restartIndex) >= 0 &&
    deltas.length <= deltasKept &&
    bytesOf(deltas, setup) < fp32.encodedBytes(setup.parameters)
  return {
    ...(version !== replica.applied && { base: version, baseDigest: madeFor.digest }),
    broadcast: {
      digest,
      ...(areDeltasSmaller && {
        since: { digest: restartIndex > heldIndex ? null : chain[heldIndex].digest, deltas },
      }),
    },
  }
}

function bytesOf(deltas: readonly Delta[], { run, parameters }: PeerSetup): number {
  const codecs = codecsOf({ ...run.compression, codec: 'auto' })
  return sum(deltas.map(({ codec }) => codecNamed(codecs, codec).encodedBytes(parameters)))
}
