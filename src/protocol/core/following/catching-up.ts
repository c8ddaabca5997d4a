// How a replica that lacks part of the ledger gets the corresponding parameters: from the contributions
// applied meanwhile, or from a snapshot of the outer state.

import type { Index } from '../../../base/ids.js'
import { openBases } from '../../outer/delay-compensation.js'
import { optimizerIn } from '../../outer/optimizer.js'
import type { StepContext } from '../step-context.js'
import { payloadBytes } from './compressing.js'

export interface CatchingUp {
  readonly by: 'entries' | 'snapshot'
  readonly reason: string
}

/**
 * Picks the option that transfers fewer bytes.
 *
 * @param payloads sizes in bytes of the contributions that the replica lacks
 * @param snapshot size of the outer state in bytes
 */
export function cheapestCatchUp(payloads: readonly number[], snapshot: number): CatchingUp {
  const sum = payloads.reduce((total, bytes) => total + bytes, 0)
  const lacks = `${payloads.length} missing contributions take ${megabytes(sum)}`
  if (sum <= snapshot) return { by: 'entries', reason: `the ${lacks}, a snapshot ${megabytes(snapshot)}` }
  return { by: 'snapshot', reason: `a snapshot takes ${megabytes(snapshot)}, the ${lacks}` }
}

/** @param last index of the last entry in the replica's log; null if it has no log */
export function chooseCatchUp(ctx: StepContext, last: Index | null): CatchingUp {
  const { lead, replica, setup } = ctx.state
  if (last === null) return { by: 'snapshot', reason: 'it has no log' }
  if (replica === null || last < replica.base.index)
    return { by: 'snapshot', reason: "the leader's log no longer has the entries it needs" }
  // A copy of the leader's state could not tell who is right.
  if (lead?.inquiry != null)
    return { by: 'entries', reason: 'the voters disagree about the outer state, so it computes its own' }
  const lacked = replica.log.filter(({ index }) => index > last)
  const payloads = lacked.flatMap((entry) => (entry.kind === 'apply' ? [payloadBytes(ctx, entry)] : []))
  const { compensation } = setup.run.outer
  const bases = compensation > 0 ? openBases(replica.ledger).length : 0
  const vectors = 1 + optimizerIn(setup.run.outer).slots.length + bases
  return cheapestCatchUp(payloads, vectors * setup.parameters * Float32Array.BYTES_PER_ELEMENT)
}

const megabytes = (bytes: number): string => `${(bytes / 1e6).toFixed(1)} MB`
