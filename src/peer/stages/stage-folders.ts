// A run folder holds the current stage of its run, and the earlier ones in stages/1, stages/2 and so on. A stage that
// was handed over leaves only its genesis and its peers' state there, as the next one continues its results.

import { cpSync, existsSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync } from 'node:fs'
import { basename, dirname, join, relative } from 'node:path'
import type { PeerId } from '../../base/ids.js'
import { privateFolder } from '../../base/node/owner-only.js'
import type { LedgerState } from '../../protocol/core/ledger/ledger.js'
import { compareStages, type Genesis, stageOf } from '../../protocol/swarmfile/genesis.js'
import { bestPath } from '../checkpoints/best-checkpoint.js'
import { pruneCheckpoints } from '../checkpoints/checkpoints.js'
import { markFinished } from '../checkpoints/finished-versions.js'
import { loadGenesis, saveGenesis } from '../join/founding.js'
import { writeFileAtomically } from '../store/atomic.js'
import { lockPeer, waitForLock } from '../store/folder-lock.js'
import { OF_WHOLE_RUN, type PeerPaths, peerPaths, runPaths } from '../store/run-paths.js'
import { storeError } from '../store/store-error.js'
import { listVersions } from '../store/versioned-files.js'
import { storedLedger } from './stored-replica.js'

const namesIn = (folder: string): readonly string[] => (existsSync(folder) ? readdirSync(folder) : [])

export const peersIn = (folder: string): readonly PeerPaths[] =>
  namesIn(join(folder, 'peers'))
    .map((name) => peerPaths(folder, name))
    .filter(({ key }) => existsSync(key))

const stageFolder = (folder: string, stage: number): string => join(folder, 'stages', `${stage}`)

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

const restOfRun = (folder: string): readonly string[] => [
  'peers',
  ...namesIn(folder).filter((name) => OF_WHOLE_RUN.test(name)),
]

const stateOf = (peer: PeerPaths): readonly string[] => [
  peer.replica,
  peer.journal,
  peer.payloads,
  peer.snapshots,
  peer.worker,
  peer.partial,
  peer.orders,
]

const within = (folder: string, paths: readonly string[]) => paths.map((path) => relative(folder, path))

/** What belongs to one stage, relative to the folder. The genesis is first: while it is missing, a change is incomplete. */
function filesOfStage(folder: string, peers = peersIn(folder)): readonly string[] {
  // The tokenizer and the model's code move with the checkpoints.
  const { root, given, page, tokenizer, model, genesis, ...ofRun } = runPaths(folder)
  return within(folder, [genesis, ...Object.values(ofRun), ...peers.flatMap(stateOf)])
}

function move(files: readonly string[], from: string, to: string): void {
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
async function withPeersStopped<Result>(
  folder: string,
  change: () => Promise<Result> | Result,
  wait?: AbortSignal,
): Promise<Result> {
  const releases: (() => Promise<void>)[] = []
  try {
    for (const { lock, root } of peersIn(folder))
      releases.push(
        await (wait
          ? waitForLock(lock, wait)
          : lockPeer(lock, basename(root)).then((held) => () => held.release())),
      )
    return await change()
  } finally {
    for (const release of releases) await release()
  }
}

function archive(folder: string, genesis: Genesis): string {
  const target = stageFolder(folder, stageOf(genesis))
  move(filesOfStage(folder), folder, target)
  // Members never send each other the code of a model.
  if (existsSync(runPaths(target).model)) cpSync(runPaths(target).model, runPaths(folder).model)
  return target
}

/** Makes room for the next stage. Keys, certificates, ports and options stay. @returns the old stage's folder */
export const archiveStage = (folder: string, genesis: Genesis): Promise<string> =>
  withPeersStopped(folder, () => archive(folder, genesis))

/**
 * Makes room for a new run of the same founder, which may have other peers and options. Only the founder's key and
 * ports stay, so that the group finds it again.
 *
 * @param founder its name in the old run, and in the new one
 * @returns the old run's folder
 */
export async function archiveRun(
  folder: string,
  genesis: Genesis,
  founder: Record<'was' | 'becomes', string>,
): Promise<string> {
  const target = stageFolder(folder, stageOf(genesis))
  await withPeersStopped(folder, () => move(filesOfStage(folder, []), folder, target))
  move(restOfRun(folder), folder, target)
  const [from, to] = [peerPaths(target, founder.was), peerPaths(folder, founder.becomes)]
  for (const file of ['key', 'listening'] as const) if (existsSync(from[file])) cpSync(from[file], to[file])
  return target
}

/**
 * Deletes the data and state of an archived stage, and all models but its last and its best. Its genesis and the mark of
 * its log's owner stay, so that a peer which ever returns to that stage knows that it has lost its votes.
 */
export async function trimStage(folder: string, stage: string): Promise<void> {
  const { genesis, checkpoints, events, history } = runPaths(folder)
  const kept = [genesis, checkpoints, events, history, ...peersIn(folder).map(({ replica }) => replica)]
  for (const file of filesOfStage(folder))
    if (!kept.includes(join(folder, file))) rmSync(join(stage, file), { recursive: true, force: true })
  await pruneCheckpoints(runPaths(stage).checkpoints, 1, 1)
}

/** Where the files of a stage that is handed over are gathered. Once its genesis is there, the stage has begun. */
const nextFolder = (folder: string): string => join(folder, 'stages', 'next')

/** Marks an archived stage whose results have stayed in the run folder. */
const handoverMark = (stage: string): string => join(stage, 'handed-over')

/** Moves files to a stage's folder, unless it has them from an earlier attempt. */
function putAway(folder: string, genesis: Genesis, paths: readonly string[]): void {
  const target = stageFolder(folder, stageOf(genesis))
  for (const file of within(folder, paths))
    if (existsSync(join(target, file))) rmSync(join(folder, file), { recursive: true, force: true })
    else move([file], folder, target)
}

/** Moves a peer's state out of the way, so that it can wait for the next stage. */
export async function archiveState(folder: string, genesis: Genesis, peer: string): Promise<void> {
  const paths = peerPaths(folder, peer)
  const lock = await lockPeer(paths.lock, peer)
  try {
    putAway(folder, genesis, stateOf(paths))
  } finally {
    await lock.release()
  }
}

/**
 * Replaces the state and the genesis of a stopped run.
 *
 * @param gather writes the founder's new files into the given folder, and returns the new genesis
 */
export const changeStage = (folder: string, gather: (next: string) => Promise<Genesis>, wait?: AbortSignal) =>
  withPeersStopped(
    folder,
    async () => {
      const next = nextFolder(folder)
      rmSync(next, { recursive: true, force: true })
      mkdirSync(next, { recursive: true, mode: privateFolder })
      const genesis = await gather(next)
      await saveGenesis(runPaths(next).genesis, genesis)
      await moveNextIn(folder)
      return genesis
    },
    wait,
  )

/** Completes a change of stage that was interrupted. */
export async function completeStage(folder: string): Promise<void> {
  if (existsSync(runPaths(nextFolder(folder)).genesis))
    await withPeersStopped(folder, () => moveNextIn(folder))
}

/** Every step may be repeated. The old genesis is archived after the old state, and replaced after the new state is in. */
async function moveNextIn(folder: string): Promise<void> {
  const [own, gathered] = [runPaths(folder), runPaths(nextFolder(folder))]
  const [genesis, next] = [await loadGenesis(own.genesis), await loadGenesis(gathered.genesis)]
  if (genesis === null || next?.handover === undefined) return
  const archived = runPaths(stageFolder(folder, stageOf(genesis)))
  if (compareStages(genesis, next) < 0 && !existsSync(archived.genesis)) {
    const { version } = next.handover
    await markFinished(own.checkpoints, version)
    // A member may have trained on without the founder.
    const abandoned = (await listVersions(own.checkpoints)).filter((one) => one.version > version)
    const ofData = [own.corpus, own.fileList, own.validationSet]
    const hasOtherData = next.data.content !== genesis.data.content
    putAway(folder, genesis, [
      ...peersIn(folder).flatMap(stateOf),
      ...abandoned.map(({ path }) => path),
      ...(hasOtherData ? ofData : []),
      ...(hasOtherData || abandoned.length > 0 ? [bestPath(own.checkpoints)] : []),
    ])
    mkdirSync(archived.root, { recursive: true, mode: privateFolder })
    await writeFileAtomically(handoverMark(archived.root), [])
    await writeFileAtomically(archived.genesis, [readFileSync(own.genesis)])
  }
  const ofPeers = namesIn(join(gathered.root, 'peers')).flatMap((name) =>
    stateOf(peerPaths(gathered.root, name)),
  )
  move(within(gathered.root, [...ofPeers, gathered.fileList, gathered.validationSet]), gathered.root, folder)
  await saveGenesis(own.genesis, next)
  rmSync(gathered.root, { recursive: true, force: true })
}

/** Moves a member's folder on to a later stage. Of several peers that share it, the first does that for all. */
export async function adoptStage(folder: string, next: Genesis, stop: AbortSignal): Promise<void> {
  const { genesis: path } = runPaths(folder)
  const release = await waitForLock(`${path}.lock`, stop)
  try {
    const genesis = await loadGenesis(path)
    if (genesis !== null && compareStages(genesis, next) >= 0) return
    if (genesis !== null && stageOf(genesis) >= (next.handover?.firstStage ?? Number.POSITIVE_INFINITY))
      return void (await changeStage(folder, async () => next, stop))
    const change = () => {
      if (genesis !== null) archive(folder, genesis)
      return saveGenesis(path, next)
    }
    await withPeersStopped(folder, change, stop)
  } finally {
    await release()
  }
}

/** Brings back the previous stage if the next one never began, as after an error in the new data or a crash. */
export async function restoreStage(folder: string): Promise<void> {
  await completeStage(folder)
  const previous = previousStage(folder)
  if (previous === null || existsSync(runPaths(folder).genesis) || existsSync(handoverMark(previous))) return
  const models = await Promise.all([folder, previous].map((one) => listVersions(runPaths(one).checkpoints)))
  // Then the next stage did begin, and only its genesis is lost.
  if (models.every((versions) => versions.length > 0)) return
  await withPeersStopped(folder, () => {
    if (isWholeRun(previous)) move(restOfRun(previous).toReversed(), previous, folder)
    move(filesOfStage(folder).toReversed(), previous, folder)
  })
}

/** The ledger that a peer had in an archived stage, under whatever name; null if it had none. */
export async function archivedLedger(stage: string, peer: PeerId): Promise<LedgerState | null> {
  const paths = namesIn(join(stage, 'peers'))
    .map((name) => peerPaths(stage, name))
    .find(({ replica }) => existsSync(replica) && readFileSync(replica, 'utf8').trim() === peer)
  return paths === undefined ? null : storedLedger(paths)
}
