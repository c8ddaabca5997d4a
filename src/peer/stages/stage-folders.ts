// A run folder holds the current stage of its run, and the earlier ones in stages/1, stages/2 and so on. A stage that
// was handed over leaves only its genesis and its peers' state there, as the next one continues its results.

import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'
import type { PeerId } from '../../base/ids.js'
import { privateFolder } from '../../base/node/owner-only.js'
import type { LedgerState } from '../../protocol/core/ledger/ledger.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import { stageOf } from '../../protocol/swarmfile/stages.js'
import { lockPeer, waitForLock } from '../store/folder-lock.js'
import { type PeerPaths, peerPaths, runPaths } from '../store/run-paths.js'
import { storeError } from '../store/store-error.js'
import { storedLedger } from './stored-replica.js'

export const namesIn = (folder: string): readonly string[] => (existsSync(folder) ? readdirSync(folder) : [])

export const peersIn = (folder: string): readonly PeerPaths[] =>
  namesIn(join(folder, 'peers'))
    .map((name) => peerPaths(folder, name))
    .filter(({ key }) => existsSync(key))

export const stageFolder = (folder: string, stage: number): string => join(folder, 'stages', `${stage}`)

/** The folders of the archived stages, the latest first. */
export function earlierStages(folder: string): readonly string[] {
  const stages = namesIn(join(folder, 'stages')).map(Number)
  const kept = stages.filter((stage) => existsSync(runPaths(stageFolder(folder, stage)).genesis))
  return kept.sort((a, b) => b - a).map((stage) => stageFolder(folder, stage))
}

/** The folder of the latest stage that was archived; null if there is none. */
export const previousStage = (folder: string): string | null => earlierStages(folder).at(0) ?? null

/** Whether a stage was archived by `archiveRun`, so that a new run follows it. */
export const isWholeRun = (stage: string): boolean => peersIn(stage).length > 0

export const stateOf = (peer: PeerPaths): readonly string[] => [
  peer.replica,
  peer.journal,
  peer.payloads,
  peer.snapshots,
  peer.worker,
  peer.partial,
  peer.orders,
]

export const within = (folder: string, paths: readonly string[]) =>
  paths.map((path) => relative(folder, path))

/** What belongs to one stage, relative to the folder. The genesis is first: while it is missing, a change is incomplete. */
export function filesOfStage(folder: string, peers = peersIn(folder)): readonly string[] {
  // The tokenizer, the model's code and a stream's list move with the checkpoints.
  const { root, given, page, failure, tokenizer, model, fileList, genesis, ...ofRun } = runPaths(folder)
  return within(folder, [genesis, ...Object.values(ofRun), ...peers.flatMap(stateOf)])
}

export function move(files: readonly string[], from: string, to: string): void {
  for (const file of files.filter((one) => existsSync(join(from, one)))) {
    const target = join(to, file)
    try {
      mkdirSync(dirname(target), { recursive: true, mode: privateFolder })
      rmSync(target, { recursive: true, force: true })
      renameSync(join(from, file), target)
    } catch (error) {
      throw storeError('write', target, error)
    }
  }
}

/** @param wait if given, running peers are waited for until it aborts; otherwise they are an error */
export async function withPeersStopped<Result>(
  folder: string,
  change: () => Promise<Result> | Result,
  wait?: AbortSignal,
): Promise<Result> {
  const releases: (() => Promise<void>)[] = []
  try {
    for (const { lock, root } of peersIn(folder))
      releases.push(wait ? await waitForLock(lock, wait) : (await lockPeer(lock, basename(root))).release)
    return await change()
  } finally {
    for (const release of releases) await release()
  }
}

/** Moves a stage's files to its own folder, which it returns. The caller has stopped the peers. */
export function archive(folder: string, genesis: Genesis): string {
  const target = stageFolder(folder, stageOf(genesis))
  move(filesOfStage(folder), folder, target)
  // Members never send each other the code of a model.
  if (existsSync(runPaths(target).model)) cpSync(runPaths(target).model, runPaths(folder).model)
  return target
}

/** Marks an archived stage whose results have stayed in the run folder. */
export const handoverMark = (stage: string): string => join(stage, 'handed-over')

/** The ledger that a peer had in an archived stage, under whatever name; null if it had none. */
export async function archivedLedger(stage: string, peer: PeerId): Promise<LedgerState | null> {
  const paths = namesIn(join(stage, 'peers'))
    .map((name) => peerPaths(stage, name))
    .find(({ replica }) => existsSync(replica) && readFileSync(replica, 'utf8').trim() === peer)
  return paths === undefined ? null : storedLedger(paths)
}
