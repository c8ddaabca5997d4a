// Changes a run folder to a stage that was handed over, in steps that a crash may interrupt anywhere.

import { existsSync, mkdirSync, readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { privateFolder } from '../../base/node/owner-only.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import { compareStages, stageOf } from '../../protocol/swarmfile/stages.js'
import { bestPath } from '../checkpoints/best-checkpoint.js'
import { markFinished } from '../checkpoints/finished-versions.js'
import { abandonAfter } from '../history/history-files.js'
import { loadGenesis, saveGenesis } from '../join/founding.js'
import { writeFileAtomically } from '../store/atomic.js'
import { lockPeer, waitForLock } from '../store/folder-lock.js'
import { peerPaths, runPaths } from '../store/run-paths.js'
import { listVersions } from '../store/versioned-files.js'
import { moveValidationSet } from '../upgrade/validation-set.js'
import {
  archive,
  handoverMark,
  move,
  namesIn,
  peersIn,
  stageFolder,
  stateOf,
  within,
  withPeersStopped,
} from './stage-folders.js'

/** Where the files of a stage that is handed over are gathered. Once its genesis is there, the stage has begun. */
const nextFolder = (folder: string): string => join(folder, 'stages', 'next')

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
    // A member may have missed several stages.
    const changes = (next.handover.changes ?? []).filter(({ stage }) => stage > stageOf(genesis))
    const { version } = changes.at(0) ?? next.handover
    await moveValidationSet(own)
    for (const kept of [version, ...changes.flatMap(({ backTo }) => backTo ?? [])])
      await markFinished(own.checkpoints, kept)
    // A member may have trained on without the founder.
    const abandoned = (await listVersions(own.checkpoints)).filter((one) => one.version > version)
    await abandonAfter(version, own.history, archived.history)
    const ofData = [own.corpus, own.fileList, own.fileTimes, own.validationSet]
    const hasOtherData = next.data.content !== genesis.data.content
    putAway(folder, genesis, [
      ...peersIn(folder).flatMap(stateOf),
      ...abandoned.map(({ path }) => path),
      ...(hasOtherData ? ofData : []),
      ...(hasOtherData || abandoned.length > 0 || changes.some(({ keepsLosses }) => !keepsLosses)
        ? [bestPath(own.checkpoints)]
        : []),
    ])
    mkdirSync(archived.root, { recursive: true, mode: privateFolder })
    await writeFileAtomically(handoverMark(archived.root), [])
    await writeFileAtomically(archived.genesis, [readFileSync(own.genesis)])
  }
  const ofPeers = namesIn(join(gathered.root, 'peers')).flatMap((name) =>
    stateOf(peerPaths(gathered.root, name)),
  )
  const ofStream = [gathered.fileList, gathered.fileTimes, gathered.validationSet]
  move(within(gathered.root, [...ofPeers, ...ofStream]), gathered.root, folder)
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
