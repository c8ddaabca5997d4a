// Recovers a run that has permanently lost the majority of its voters: one remaining replica becomes the only voter.

import { appendFile } from 'node:fs/promises'
import { join } from 'node:path'
import type { Generation, Index, PeerId, Term, Version } from '../base/ids.js'
import { UserError } from '../base/user-error.js'
import { addRecord } from '../peer/history/event-file.js'
import { entryCodec } from '../peer/state/durable-log.js'
import { readStatus } from '../peer/status/last-status.js'
import { replaceFile } from '../peer/status/replace-file.js'
import { lockHolder, lockPeer } from '../peer/store/folder-lock.js'
import { ReplicaLog } from '../peer/store/replica-log.js'
import { peerPaths, runPaths } from '../peer/store/run-paths.js'
import { loadSnapshot } from '../peer/store/snapshot.js'
import type { HardState } from '../protocol/core/events.js'
import { describeFaultTolerance, isMajority } from '../protocol/core/ledger/configuration.js'
import type { ConfigureEntry, Entry } from '../protocol/core/ledger/entries.js'
import type { LedgerState } from '../protocol/core/ledger/ledger.js'
import { configurationOf, type Log, lastPoint, termAt } from '../protocol/core/ledger/log.js'
import type { PeerStatus } from '../protocol/ports/status.js'
import type { RecoveredRecord } from '../protocol/records.js'
import { peerNames } from './local-peers.js'
import { emptyReplicaError, logOwnerOf, recoverableReplica } from './recovery-target.js'

/** The state that a recovery starts from, and what it would do. */
export interface RecoveryPlan {
  readonly name: string
  /** Names of the current voters. */
  readonly voters: readonly string[]
  /** Those of the next set, during a change of voters. */
  readonly next: readonly string[] | null
  readonly last: { readonly index: Index; readonly term: Term }
  /** The newest durable snapshot. */
  readonly snapshot: { readonly index: Index; readonly version: Version }
  readonly generation: Generation
  readonly term: Term
}

export interface RecoveryRequest {
  readonly folder: string
  readonly name: string
  readonly force: boolean
  /** Why it happens, if no user has asked for it. */
  readonly cause?: string
}

/**
 * Inspects what a replica holds and, with `force`, makes it the only voter.
 *
 * @throws UserError if the replica is running or has no ledger, or if a majority of the voters is running here
 */
export async function recover(request: RecoveryRequest): Promise<RecoveryPlan> {
  const { folder, name, force } = request
  const paths = peerPaths(folder, name)
  const self = await recoverableReplica(folder, name)
  const lock = await lockPeer(paths.lock, name)
  try {
    const { log, held } = await ReplicaLog.open(paths.journal, entryCodec)
    try {
      const loaded = await loadSnapshot(paths.snapshots)
      if (loaded === null || held.hard.term === 0) throw emptyReplicaError(name, paths)
      const { ledger } = loaded.snapshot
      const found: RecoverableLog = {
        self,
        ledger,
        hard: held.hard,
        log: usableLog({ base: held.base, log: held.entries }, ledger),
      }
      await checkIsNeeded(folder, found)
      const plan = planOf(name, found)
      if (force) await carryOut(request, found, plan, log, found.log.base.index !== held.base.index)
      return plan
    } finally {
      await log.close()
    }
  } finally {
    await lock.release()
  }
}

interface RecoverableLog {
  readonly self: PeerId
  readonly ledger: LedgerState
  readonly hard: HardState
  readonly log: Log
}

/** A snapshot newer than the log replaces it, just as when the peer starts. */
function usableLog(log: Log, { index, term }: LedgerState): Log {
  return termAt(log, index) === term ? log : { base: { index, term }, log: [] }
}

/** Refuses to recover if a majority is still running: the run would split in two. */
async function checkIsNeeded(folder: string, { self, ledger, log }: RecoverableLog): Promise<void> {
  const running: PeerId[] = []
  for (const name of peerNames(folder)) {
    const paths = peerPaths(folder, name)
    if ((await lockHolder(paths.lock)) === null) continue
    const id = await logOwnerOf(paths)
    if (id !== null && id !== self) running.push(id)
  }
  if (!isMajority(configurationOf(log, ledger), running)) return
  throw new UserError(
    'refused',
    `a majority of the voters in ${folder} is running: ${running.map((id) => nameOf(ledger, id)).join(', ')}`,
    'there is nothing to recover; restart the peer with --resume',
  )
}

function planOf(name: string, { ledger, hard, log }: RecoverableLog): RecoveryPlan {
  const { voters, next } = configurationOf(log, ledger)
  const named = (id: PeerId) => admissionOf(id, log.log)?.name ?? nameOf(ledger, id)
  return {
    name,
    voters: voters.map(named),
    next: next?.map(named) ?? null,
    last: lastPoint(log),
    snapshot: { index: ledger.index, version: ledger.version },
    generation: hard.epoch + 1,
    term: hard.term + 1,
  }
}

/** Writes the log first, as it is what counts, and then the records about it. */
async function carryOut(
  { folder, cause = 'recovered by force' }: RecoveryRequest,
  { self, log: { base } }: RecoverableLog,
  { name, generation, term, last, voters }: RecoveryPlan,
  log: ReplicaLog,
  beginsAnew: boolean,
): Promise<void> {
  const reason = `${cause}: ${name} is the only voter from entry ${last.index} on; the voters before were ${voters.join(', ')}`
  const body: ConfigureEntry = { kind: 'configure', voters: [self], next: null, epoch: generation, reason }
  const entry: Entry = { ...body, index: last.index + 1, term }
  if (beginsAnew) await log.compact(base)
  await log.persist({ term, vote: self, epoch: generation }, [entry])
  const time = new Date().toISOString()
  const record: RecoveredRecord = {
    time,
    peer: name,
    type: 'recovered',
    epoch: generation,
    index: last.index,
    voters: [name],
    reason,
  }
  await addRecord(runPaths(folder).events, record)
  await appendFile(join(peerPaths(folder, name).root, 'recoveries.jsonl'), `${JSON.stringify(record)}\n`)
  correctStatus(peerPaths(folder, name).status, {
    voters: [{ id: self, name }],
    epoch: generation,
    term,
  })
}

/** The entry that admitted a peer, if that came after the snapshot. */
const admissionOf = (peer: PeerId, entries: readonly Entry[]) =>
  entries.filter((entry) => entry.kind === 'admit').findLast((entry) => entry.peer === peer)

/** The last status that the peer wrote is from the old generation, so it is corrected until the peer runs again. */
function correctStatus(path: string, changed: Pick<PeerStatus, 'voters' | 'epoch' | 'term'>): void {
  const told = readStatus(path)
  // The peer never wrote a status.
  if (told === null) return
  const now = { ...changed, leader: null, leads: null, next: null, tolerance: describeFaultTolerance(1) }
  replaceFile(path, JSON.stringify({ ...told, ...now } satisfies PeerStatus))
}

const nameOf = ({ members }: LedgerState, id: PeerId): string => members.get(id)?.name ?? id
