// Finds out what `skein up --resume` changes about a run, and hands the run over to a stage with those changes.

import { existsSync } from 'node:fs'
import { isLocalCorpus } from '../../data/corpus/check.js'
import { checkReadable } from '../../data/corpus/readable-share.js'
import { silentListener } from '../../data/corpus/source.js'
import { checkpointMetadata } from '../../peer/checkpoints/checkpoints.js'
import { type CheckpointChoice, chooseCheckpoint } from '../../peer/checkpoints/chosen-checkpoint.js'
import { originIn } from '../../peer/checkpoints/origin.js'
import { noEffect } from '../../peer/options/idle-options.js'
import { runPaths } from '../../peer/store/run-paths.js'
import { listVersions } from '../../peer/store/versioned-files.js'
import { sets } from '../../protocol/swarmfile/assignments.js'
import { layoutOf, withoutLayout } from '../../protocol/swarmfile/data-layout.js'
import type { DataConfig } from '../../protocol/swarmfile/data-schema.js'
import type { Change, Genesis } from '../../protocol/swarmfile/genesis.js'
import { isMixture } from '../../protocol/swarmfile/mixture.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { changeOf } from '../../protocol/swarmfile/stages.js'
import { changedKeys, withSettings } from '../../protocol/swarmfile/steering.js'
import { cleanLines } from '../../views/format/format.js'
import type { Io } from '../io.js'
import type { CheckpointOption } from '../options/checkpoint-option.js'
import type { RunOptions } from '../options/run-options.js'
import { withProgress } from '../output/progress.js'
import { endOfRun } from '../supervisor/previous-events.js'

export type StageOptions = RunOptions & CheckpointOption & { readonly newData?: true }

/** What the command line itself has, unlike the options that the folder remembers. */
export interface Typed extends Pick<RunOptions, 'set' | 'corpus' | 'for' | 'until' | 'stopAfter'> {
  /** Throws if the rest of the command does not suit a stage, which then must not begin. */
  readonly check: (stage: Genesis) => Promise<unknown>
}

/** The data that the command asks for. The layout of the stored dataset stays, unless it names another. */
export function dataAsked({ run: { data } }: Genesis, run: RunConfig, { corpus }: RunOptions): DataConfig {
  const layout = corpus === undefined ? data : { ...withoutLayout(data), ...layoutOf(run.data) }
  return { ...layout, corpus: corpus ?? run.data.corpus }
}

/** Reading a large dataset takes a while. */
export async function changeTo(
  folder: string,
  genesis: Genesis,
  data: DataConfig,
  io: Io,
  takesAdded = true,
) {
  const { changeOfData } = await import('../../peer/stages/other-data.js')
  return withProgress(io, `reading ${data.corpus}`, (reading) =>
    changeOfData(folder, genesis, data, { ...silentListener, reading, found: checkReadable }, takesAdded),
  )
}

/**
 * Whether a command names other sources or weights than a run has. A single dataset that is read whole may just have
 * moved, so it takes `--new-data`.
 */
async function namesOtherMixture(folder: string, genesis: Genesis, corpus: string): Promise<boolean> {
  const { run, data } = genesis
  if (isPrivate(run) || data.packing !== undefined || !isLocalCorpus(corpus)) return false
  const { isMixtureOf, storedList } = await import('../../peer/dataset/stream/known-stream.js')
  const { founderIn } = await import('../../peer/stages/handover.js')
  if ((await founderIn(folder, genesis)) === null) return false
  const list = await storedList(folder, genesis)
  if (list === null) return data.stream === undefined && isMixture(corpus) && !existsSync(corpus)
  return !(await isMixtureOf(list, corpus, runPaths(folder)))
}

/** @throws UserError if the folder does not have that checkpoint */
async function checkpointToGoBackTo(folder: string, choice: CheckpointChoice) {
  const { path } = (await chooseCheckpoint(runPaths(folder).checkpoints, choice)) ?? {}
  const file = (await listVersions(runPaths(folder).checkpoints)).find((one) => one.path === path)
  if (file === undefined) throw noEffect('--checkpoint', `${folder} has no such version to go back to`)
  return { ...file, tokens: originIn(await checkpointMetadata(file.path)).training?.tokens }
}

/** Hands a run over to a stage with the changes that the command asks for, if there are any. */
export async function handOverToChanges(
  folder: string,
  genesis: Genesis,
  run: RunConfig,
  options: StageOptions,
  typed: Typed,
  io: Io,
): Promise<void> {
  const { checkpoint, newData = false } = options
  const keys = changedKeys(genesis, run, typed.set)
  const settled = withSettings(genesis, run, keys)
  const backTo = checkpoint === undefined ? undefined : await checkpointToGoBackTo(folder, checkpoint)
  // An unfinished run may be going on elsewhere, so a file that has changed by accident must not end it.
  const asksForData =
    newData || (typed.corpus !== undefined && (await namesOtherMixture(folder, genesis, typed.corpus)))
  const ofData = asksForData
    ? await changeTo(folder, settled, dataAsked(genesis, run, options), io, newData)
    : null
  if (newData && ofData === null) io.stderr.write(unchanged)
  if (ofData === null && backTo === undefined && keys.length === 0) return
  const change = { genesis: settled, ...ofData, keys, backTo }
  await typed.check(change.genesis)
  const { handOver } = await import('../../peer/stages/handover.js')
  const next = await handOver(folder, genesis, change)
  const hasNewEnd = (typed.for ?? typed.until ?? typed.stopAfter) != null || typed.set.some(sets('run.stop'))
  const [newest] = await listVersions(runPaths(folder).checkpoints)
  const hasEnded = !hasNewEnd && (await endOfRun(folder)) !== null
  io.stderr.write(`${cleanLines(stageText(changeOf(next)!, hasEnded, newest?.version))}\n${comingBack}`)
}

function stageText({ stage, version, what, backTo }: Change, hasEnded: boolean, newest = version): string {
  const abandoned = `the abandoned model stays among the checkpoints as version ${newest}, and its steps still count towards the budget`
  return [
    `the run goes on from version ${backTo ?? version} as stage ${stage}${hasEnded ? ', but it had finished, and may need a new end such as --for 2h' : ''}:`,
    ...what.map((one) => `  ${one}`),
    ...(backTo === undefined ? [] : [abandoned]),
  ].join('\n')
}

const unchanged = 'the dataset has not changed, so the run goes on with it as it is\n'
export const comingBack =
  'members that are running follow by themselves; others come back with: skein join --resume --out THEIR-FOLDER\n'
