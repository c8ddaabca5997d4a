// Archives a stage whose successor starts over, and restores it if that successor never began.

import { cpSync, existsSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import { stageOf } from '../../protocol/swarmfile/stages.js'
import { pruneCheckpoints } from '../checkpoints/checkpoints.js'
import { OF_WHOLE_RUN, peerPaths, runPaths } from '../store/run-paths.js'
import { listVersions } from '../store/versioned-files.js'
import { completeStage } from './stage-change.js'
import {
  archive,
  filesOfStage,
  handoverMark,
  isWholeRun,
  move,
  namesIn,
  peersIn,
  previousStage,
  stageFolder,
  withPeersStopped,
} from './stage-folders.js'

const restOfRun = (folder: string): readonly string[] => [
  'peers',
  ...namesIn(folder).filter((name) => OF_WHOLE_RUN.test(name)),
]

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
  await pruneCheckpoints(runPaths(stage).checkpoints, { keep: 1, older: 0, everyVersions: 1 })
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
