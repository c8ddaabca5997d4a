// The door through which a stored run enters when it is resumed. It goes on as it is if this release gives it the same
// tokens, and otherwise as its next stage.

import { quoted } from '../../base/node/shell.js'
import { UserError } from '../../base/user-error.js'
import { layoutOf } from '../../protocol/swarmfile/data-layout.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import { mayValidateOnTrained, stageOf } from '../../protocol/swarmfile/stages.js'
import { corpusReports } from '../dataset/corpus-reports.js'
import { effectiveGenesis, loadGenesis } from '../join/founding.js'
import { corpusPath } from '../join/local-text.js'
import type { PeerOptions, PeerOutcome } from '../options/peer-options.js'
import { stopRules } from '../options/stop-rules.js'
import type { Reporter } from '../reporter.js'
import { founderIn, handOver } from '../stages/handover.js'
import type { StageChange } from '../stages/next-stage.js'
import { archiveState } from '../stages/stage-change.js'
import { storedLedger } from '../stages/stored-replica.js'
import { peerPaths, runPaths } from '../store/run-paths.js'
import { isRetired, wasReadInParts } from './stored-genesis.js'
import { changeOfReader, hasOldCursors, mayBeReadDifferently } from './tokens.js'

/**
 * Prepares the folder of a peer that resumes. Only the founder begins a stage; the others follow when they meet it.
 *
 * @returns the peer's outcome if the run has finished and is left as it is, since a new stage would forget its best version
 */
export async function upgradeRun(
  options: PeerOptions,
  reporter: Reporter,
  stop: AbortSignal,
): Promise<PeerOutcome | null> {
  const { folder, name } = options
  const genesis = await loadGenesis(runPaths(folder).genesis)
  if (genesis === null || !(isRetired(genesis) || mayBeReadDifferently(folder, genesis))) return null
  const founder = await founderIn(folder, genesis)
  if (founder?.name !== name) {
    if (!isRetired(genesis) && !hasOldCursors(genesis)) return null
    if (founder !== null) throw founderFirst(folder, founder.name)
    await archiveState(folder, genesis, name)
    return null
  }
  const ofTokens = await changeOfTokens(genesis, options, reporter, stop)
  if (ofTokens === null && !isRetired(genesis)) return null
  const reason = ofTokens && (await whyItStaysFinished(genesis, options))
  if (reason) return { kind: 'finished', reason }
  const next = await handOver(folder, genesis, ofTokens ?? { genesis })
  const why = ofTokens ? 'reads the dataset differently' : 'trains the clusters of a hierarchy as one swarm'
  const caveat = mayValidateOnTrained(next) ? ', and may validate on examples that it has trained on' : ''
  reporter.note(
    `This release ${why}, so the run goes on from version ${next.handover?.version} as stage ${stageOf(next)}${caveat}.`,
  )
  if (ofTokens === null) reporter.report({ type: 'stop-rule', stop: next.run.stop })
  return null
}

/** Undefined unless the run has ended by its own stop rule, and this peer asks for no other. */
async function whyItStaysFinished(genesis: Genesis, options: PeerOptions): Promise<string | undefined> {
  const ledger = await storedLedger(peerPaths(options.folder, options.name)).catch(() => null)
  const inUse = effectiveGenesis(genesis, options.swarm, genesis.run.model).run.stop
  const otherRule = ledger?.stop ?? stopRules(genesis, inUse, options, Date.now()).requestedStop
  return otherRule === undefined && ledger?.finished?.ok ? ledger.finished.reason : undefined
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
  const needsFiles = wasReadInParts(genesis) || hasOldCursors(genesis)
  return changeOfReader(folder, genesis, data, listener).catch((error) =>
    error instanceof UserError && !needsFiles ? null : Promise.reject(error),
  )
}

const founderFirst = (folder: string, founder: string): UserError =>
  new UserError(
    'usage',
    `the run in ${folder} has to go on as a next stage in this release, and only its founder can begin that`,
    `resume ${founder} first, or all peers with skein up --resume --out ${quoted(folder)}`,
  )
