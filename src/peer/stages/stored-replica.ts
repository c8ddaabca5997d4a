// Reads what stopped replicas have stored: a snapshot, and the entries that follow it.

import { existsSync } from 'node:fs'
import type { Vector } from '../../base/vectors.js'
import { applyEntry } from '../../protocol/core/ledger/apply-entry.js'
import type { Entry } from '../../protocol/core/ledger/entries.js'
import type { LedgerState } from '../../protocol/core/ledger/ledger.js'
import { entriesFrom, termAt } from '../../protocol/core/ledger/log.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { checkpointVector } from '../checkpoints/checkpoint-file.js'
import { entryCodec } from '../state/durable-log.js'
import { largeState } from '../state/installing.js'
import { OuterStates } from '../state/outer-states.js'
import { PayloadStore } from '../store/payloads.js'
import { ReplicaLog } from '../store/replica-log.js'
import type { PeerPaths } from '../store/run-paths.js'
import { loadSnapshot, type SnapshotOf, type StorableSnapshot } from '../store/snapshot.js'
import { StoreError } from '../store/store-error.js'
import { installStored } from '../upgrade/hashed-slots.js'

export interface StoredReplica {
  readonly paths: PeerPaths
  readonly snapshot: SnapshotOf<Vector>
  /** Those at the end may not have been committed. */
  readonly entries: readonly Entry[]
}

/** Null if the peer is no replica. @throws StoreError if its files are damaged */
export async function storedReplica(paths: PeerPaths, codec = entryCodec): Promise<StoredReplica | null> {
  const { snapshot } = (await loadSnapshot(paths.snapshots)) ?? {}
  if (snapshot === undefined) return null
  if (!existsSync(paths.journal)) return { paths, snapshot, entries: [] }
  const { log, held } = await ReplicaLog.open(paths.journal, codec)
  await log.close()
  const [own, { index, term }] = [{ base: held.base, log: held.entries }, snapshot.ledger]
  return { paths, snapshot, entries: termAt(own, index) === term ? entriesFrom(own, index + 1) : [] }
}

/** The ledger of a stopped replica, with all entries in its log; null if it has none. */
export async function storedLedger(paths: PeerPaths): Promise<LedgerState | null> {
  const stored = await storedReplica(paths)
  return stored?.entries.reduce(applyEntry, stored.snapshot.ledger) ?? null
}

/**
 * The replica that would win an election among these; null if there is none. Damaged ones are passed over.
 *
 * @throws StoreError if all are damaged
 */
export async function furthestReplica(
  peers: readonly PeerPaths[],
  codec = entryCodec,
): Promise<StoredReplica | null> {
  const read = await Promise.allSettled(peers.map((paths) => storedReplica(paths, codec)))
  const found = read.flatMap((one) => (one.status === 'fulfilled' && one.value) || [])
  const errors = read.flatMap((one) => (one.status === 'rejected' ? [one.reason] : []))
  for (const error of errors) if (found.length === 0 || !(error instanceof StoreError)) throw error
  const end = ({ entries, snapshot }: StoredReplica) => entries.at(-1) ?? snapshot.ledger
  return found.sort((a, b) => end(b).term - end(a).term || end(b).index - end(a).index).at(0) ?? null
}

/** The last state of a stage. Its vectors can be read until it is closed. */
export interface LastState {
  readonly snapshot: StorableSnapshot
  close(): Promise<void>
}

/** Applies a replica's entries to its snapshot, as far as it has their payloads. */
export async function lastState(
  { paths, snapshot, entries }: StoredReplica,
  run: RunConfig,
): Promise<LastState> {
  const states = new OuterStates(run, undefined, undefined, largeState(paths, snapshot.outer.theta.length))
  try {
    await installStored(states, snapshot)
    const payloads = await PayloadStore.open(paths.payloads, () => {})
    let { ledger } = snapshot
    for (const entry of entries) {
      const payload = entry.kind === 'apply' ? await payloads.get(entry.payload) : undefined
      if (payload === null) break
      ledger = applyEntry(ledger, entry)
      if (entry.kind === 'apply') await states.apply(entry, ledger, payload!)
    }
    return { snapshot: { ...(await states.snapshot(ledger.version))!, ledger }, close: () => states.close() }
  } catch (error) {
    await states.close()
    throw error
  }
}

/**
 * A replica's ledger with the parameters of a checkpoint, as the version after its last. The outer optimizer starts
 * anew. The replica's own vectors are not used, as they may be why the run goes back.
 *
 * @throws StoreError if the checkpoint is damaged
 */
export async function stateOfCheckpoint(
  { paths, snapshot, entries }: StoredReplica,
  run: RunConfig,
  checkpoint: string,
): Promise<LastState> {
  const ledger = entries.reduce(applyEntry, snapshot.ledger)
  const { length } = snapshot.outer.theta
  const theta = await checkpointVector(checkpoint)
  if (theta?.length !== length)
    throw new StoreError(checkpoint, `${checkpoint} is damaged`, 'go back to another checkpoint')
  const states = new OuterStates(run, undefined, undefined, largeState(paths, length))
  try {
    const outer = { theta, slots: {}, phases: snapshot.outer.phases.map(() => 0) }
    const version = ledger.version + 1
    await states.install({ ...snapshot, outer, ledger: { ...ledger, version } }, null)
    return { snapshot: { ...(await states.snapshot(version))!, ledger }, close: () => states.close() }
  } catch (error) {
    await states.close()
    throw error
  }
}
