// The door through which a stored run enters when it is resumed. It goes on as it is if this release gives it the same
// tokens, and otherwise as its next stage.

import { quoted } from '../../base/node/shell.js'
import { UserError } from '../../base/user-error.js'
import { layoutOf } from '../../protocol/swarmfile/data-layout.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import { mayValidateOnTrained, stageOf } from '../../protocol/swarmfile/stages.js'
import { corpusReports } from '../dataset/corpus-reports.js'
import { loadGenesis } from '../join/founding.js'
import { corpusPath } from '../join/local-text.js'
import type { PeerOptions } from '../options/peer-options.js'
import type { Reporter } from '../reporter.js'
import { founderIn, handOver, type StageChange } from '../stages/handover.js'
import { archiveState } from '../stages/stage-change.js'
import { runPaths } from '../store/run-paths.js'
import { isRetired, wasReadInParts } from './stored-genesis.js'
import { changeOfReader, mayBeReadDifferently } from './tokens.js'

/** Prepares the folder of a peer that resumes. Only the founder begins a stage; the others follow when they meet it. */
export async function upgradeRun(options: PeerOptions, reporter: Reporter, stop: AbortSignal): Promise<void> {
  const { folder, name } = options
  const genesis = await loadGenesis(runPaths(folder).genesis)
  if (genesis === null || !(isRetired(genesis) || mayBeReadDifferently(folder, genesis))) return
  const founder = await founderIn(folder, genesis)
  if (founder?.name !== name) {
    if (!isRetired(genesis)) return
    if (founder !== null) throw founderFirst(folder, founder.name)
    return archiveState(folder, genesis, name)
  }
  const ofTokens = await changeOfTokens(genesis, options, reporter, stop)
  if (ofTokens === null && !isRetired(genesis)) return
  const next = await handOver(folder, genesis, ofTokens ?? { genesis })
  const why = ofTokens ? 'reads the dataset differently' : 'trains the clusters of a hierarchy as one swarm'
  const caveat = mayValidateOnTrained(next) ? ', and may validate on examples that it has trained on' : ''
  reporter.note(
    `This release ${why}, so the run goes on from version ${next.handover?.version} as stage ${stageOf(next)}${caveat}.`,
  )
  if (ofTokens === null) reporter.report({ type: 'stop-rule', stop: next.run.stop })
}

/** Null also if the files are missing or have changed. The peer then asks members, or fails, like any that resumes. */
async function changeOfTokens(
  genesis: Genesis,
  options: PeerOptions,
  reporter: Reporter,
  stop: AbortSignal,
): Promise<StageChange | null> {
  const { folder, swarm } = options
  if (!mayBeReadDifferently(folder, genesis)) return null
  const isSite = isPrivate(genesis.run)
  const layout = isSite && layoutOf(swarm?.run.data ?? options)
  const data = { ...genesis.run.data, ...layout, corpus: corpusPath(genesis, options) }
  const listener = corpusReports(isSite ? reporter.privately : reporter, stop)
  return changeOfReader(folder, genesis, data, listener).catch((error) =>
    error instanceof UserError && !wasReadInParts(genesis) ? null : Promise.reject(error),
  )
}

const founderFirst = (folder: string, founder: string): UserError =>
  new UserError(
    'usage',
    `the run in ${folder} has to go on as a next stage in this release, and only its founder can begin that`,
    `resume ${founder} first, or all peers with skein up --resume --out ${quoted(folder)}`,
  )
