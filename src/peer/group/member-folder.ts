// Keeps the folder of a machine that stays within its limits, as run follows run.

import { rm } from 'node:fs/promises'
import { sum } from '../../base/statistics.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import { bytesIn, roomIn } from '../preflight/capacity.js'
import { trimStage } from '../stages/stage-archive.js'
import { earlierStages } from '../stages/stage-folders.js'
import { groupPaths, runPaths } from '../store/run-paths.js'

const KEPT_STAGES = 3

/** The bytes that a run can get in the folder. @throws UserError if it cannot be written */
export async function diskRoom(folder: string, maxBytes: number): Promise<number> {
  const room = await roomIn(folder)
  const models = await Promise.all(earlierStages(folder).map((stage) => bytesIn(runPaths(stage).checkpoints)))
  return Math.min(maxBytes, room - sum(models))
}

/**
 * Trims all but the latest few earlier runs to their results, and those too, the oldest first, while the folder is larger
 * than allowed.
 *
 * @param budget the limit that the owner has set. Only for that are results deleted too
 * @returns whether it is small enough now
 */
export async function shrinkTo(folder: string, maxBytes: number, budget = maxBytes): Promise<boolean> {
  const stages = [...earlierStages(folder).entries()].reverse()
  for (const [age, stage] of stages)
    if (age >= KEPT_STAGES || (await bytesIn(folder)) > maxBytes) await trimStage(folder, stage)
  for (const [, stage] of stages) {
    if ((await bytesIn(folder)) <= budget) break
    const { checkpoints, events, history } = runPaths(stage)
    for (const path of [checkpoints, events, history]) await rm(path, { recursive: true, force: true })
  }
  return (await bytesIn(folder)) <= maxBytes
}

/** Downloads are kept only for the next run on the same base model, and never with a dataset that is of no more use. */
export async function dropDownloads(folder: string, previous: Genesis | null, next: Genesis): Promise<void> {
  const baseOf = ({ frozen, warmStartFrom }: Genesis) => frozen?.content ?? warmStartFrom
  const isReused =
    previous !== null &&
    baseOf(previous) === baseOf(next) &&
    [undefined, next.data.revision].includes(previous.data.revision)
  if (!isReused) await rm(groupPaths(folder).cache, { recursive: true, force: true })
}
