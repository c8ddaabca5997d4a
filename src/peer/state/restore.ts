// Restores a replica from its disk after a restart: the newest snapshot, plus the log's entries, which only
// count once a leader says that they are committed.

import { UserError } from '../../base/user-error.js'
import { payloadsOf } from '../../protocol/core/ledger/entries.js'
import { emptyLedger, type LedgerState } from '../../protocol/core/ledger/ledger.js'
import { termAt } from '../../protocol/core/ledger/log.js'
import type { LogPoint } from '../../protocol/core/messages.js'
import type { DurableState } from '../../protocol/core/state.js'
import type { loadSnapshot } from '../store/snapshot.js'
import { installStored } from '../upgrade/hashed-slots.js'
import type { OuterStates } from './outer-states.js'
import type { ReplicaDisk } from './peer-disk.js'

export type LoadedSnapshot = NonNullable<Awaited<ReturnType<typeof loadSnapshot>>>

/** Restores the state from disk. @throws UserError if the snapshot does not match its digest */
export async function restoreReplica(
  { log, held, payloads }: ReplicaDisk,
  { snapshot, damaged }: LoadedSnapshot,
  states: OuterStates,
  warn: (message: string) => void,
): Promise<DurableState> {
  for (const what of damaged) warn(`A damaged snapshot was skipped: ${what}`)
  const { ledger } = snapshot
  const { digest, stateDigest } = await installStored(states, snapshot).catch((error) => {
    throw new UserError(
      'storage',
      `the saved run cannot be continued: the snapshot of version ${ledger.version} is invalid (${(error as Error).message})`,
      'to let this peer join the run afresh, remove its folder; if no other peer has the run, start a new one from its latest checkpoint (run.warmStart)',
      { cause: error },
    )
  })
  const point: LogPoint = { index: ledger.index, term: ledger.term }
  const reached = termAt({ base: held.base, log: held.entries }, point.index) === point.term
  // The process ended after saving a snapshot and before compacting the log, which the snapshot covers.
  if (!reached) await log.compact(point)
  const base = reached ? held.base : point
  const entries = reached ? held.entries : []
  const named = new Set(entries.flatMap(payloadsOf))
  const onDisk = await payloads.list()
  for (const hash of onDisk) if (!named.has(hash)) await payloads.delete(hash)
  return {
    hard: held.hard,
    ledger,
    digest,
    stateDigest,
    base,
    log: entries,
    payloads: onDisk.filter((hash) => named.has(hash)),
  }
}

/** The state of a run before its first entry, with the founder as its only voter. */
export async function beginReplica(
  states: OuterStates,
  theta: Float32Array,
  shardSizes: readonly number[],
  founder: Parameters<typeof emptyLedger>[1],
  inherited: Partial<LedgerState> = {},
): Promise<DurableState> {
  const ledger = { ...emptyLedger(shardSizes, founder), ...inherited }
  const { digest, stateDigest } = await states.found(theta, ledger)
  const hard = { term: 0, vote: null, epoch: 0 }
  return { hard, ledger, digest, stateDigest, base: { index: 0, term: 0 }, log: [], payloads: [] }
}
