// Deletes the payloads that a replica no longer needs. Each may be as large as the model.
import type { Hash } from '../../../base/ids.js'
import { payloadsOf } from '../ledger/entries.js'
import { lastPoint } from '../ledger/log.js'
import type { LogPoint } from '../messages.js'
import type { Replica } from '../state.js'
import { changeReplica, emit, type StepContext } from '../step-context.js'

/** Deletes payloads unless something else still names them, as two contributions may have the same bytes. */
export function dropPayloads(ctx: StepContext, payloads: readonly Hash[]): void {
  const { replica } = ctx.state
  if (replica === null || payloads.length === 0) return
  const named = referencedPayloads(replica)
  const dropped = payloads.filter((payload) => !named.has(payload))
  if (dropped.length === 0) return
  changeReplica(ctx, { payloads: replica.payloads.filter((payload) => !dropped.includes(payload)) })
  emit(ctx, { type: 'drop-payloads', payloads: dropped })
}

/** The number of payloads kept for entries that are held back. A replica that lags further fetches the rest again. */
const maxPayloadsAhead = 8

function referencedPayloads({ log, queue, waiting, arrived }: Replica): ReadonlySet<Hash> {
  const entries = [...log, ...queue.map(({ entry }) => entry)]
  return new Set([
    ...entries.flatMap(payloadsOf),
    ...(waiting?.entries.flatMap(payloadsOf).slice(0, maxPayloadsAhead) ?? []),
    ...[...arrived.values()].map(({ manifest }) => manifest.payload),
  ])
}

/** Deletes the payloads of entries that were held back before this event and have been discarded, as in a new term. */
export function dropAbandonedPayloads(ctx: StepContext, waited: Replica['waiting']): void {
  const { replica } = ctx.state
  if (waited === null || replica === null || replica.waiting === waited) return
  const held = waited.entries.flatMap(payloadsOf).filter((payload) => replica.payloads.includes(payload))
  dropPayloads(ctx, held)
}

/**
 * Deletes the payloads of entries that a new leader has overwritten. This waits until the whole log is durable, because
 * a crash before that could bring the old entries back.
 */
export function dropReplacedPayloads(ctx: StepContext, durable: LogPoint): void {
  const { replica } = ctx.state
  if (replica === null) return
  const { index, term } = lastPoint(replica)
  if (durable.index !== index || durable.term !== term) return
  // This runs after every write, and counting is cheaper than comparing.
  const named = replica.log.reduce((count, entry) => count + payloadsOf(entry).length, replica.arrived.size)
  if (replica.payloads.length > named) dropPayloads(ctx, replica.payloads)
}
