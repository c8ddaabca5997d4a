// The state and the result of a run, read from its folder.

import { existsSync, statSync } from 'node:fs'
import { markedBest } from '../peer/checkpoints/best-checkpoint.js'
import { loadGenesis } from '../peer/join/founding.js'
import { reasonOf } from '../peer/runtime/reason.js'
import { lockHolder } from '../peer/store/folder-lock.js'
import { groupPaths, runPaths } from '../peer/store/run-paths.js'
import type { ExactMatch } from '../protocol/inner/exact-match.js'
import { modelName } from '../views/format/model-text.js'
import { unseenSwarm } from '../views/state/swarm-state.js'
import { type LocalPeerFolder, peerNames, peersOfFolder } from './local-peers.js'
import { endOfRun, failureIn, withPreviousEvents } from './supervisor/previous-events.js'

export interface ListedRun {
  readonly folder: string
  readonly state:
    | 'starting'
    | 'running'
    | 'paused'
    | 'waiting'
    | 'stopped'
    | 'finished'
    | 'failed'
    | 'unreadable'
  /** Why it waits, has ended, or cannot be read. */
  readonly reason?: string
  /** The absent voters, if no leader can be elected without them. */
  readonly waitsFor?: readonly string[]
  readonly model?: string
  readonly version?: number
  readonly firstLoss?: number
  /** The validation loss of a fine-tune's best version, and otherwise the latest. */
  readonly loss?: number
  /** A classifier's accuracy, or the share of held-out answers that match exactly. */
  readonly accuracy?: number
  /** The exact-match counts from which `accuracy` is computed. */
  readonly exact?: ExactMatch
  /** The versions at which `loss` and `accuracy` were measured. */
  readonly lossVersion?: number
  readonly accuracyVersion?: number
  /** When something last happened, in ISO 8601. */
  readonly updated: string
}

export async function listedRun(folder: string): Promise<ListedRun> {
  const { events } = runPaths(folder)
  const updated = statSync(existsSync(events) ? events : folder).mtime.toISOString()
  try {
    const peers = peerNames(folder).length === 0 ? [] : await peersOfFolder(folder)
    return { folder, ...(await stateOf(folder, peers)), ...(await resultOf(folder, peers)), updated }
  } catch (error) {
    // One damaged folder must not hide the others.
    return { folder, state: 'unreadable', reason: reasonOf(error), updated }
  }
}

/** Why the run ended, and whether it failed; null if the peers of this folder know of no end. */
export async function endIn(
  folder: string,
  peers: readonly LocalPeerFolder[],
): Promise<{ reason: string; failed: boolean } | null> {
  const [newest] = peers.flatMap(({ status }) => status ?? []).sort((a, b) => b.time.localeCompare(a.time))
  const reason = newest?.finished ?? (await endOfRun(folder))
  return reason === null ? null : { reason, failed: newest?.failed === true }
}

async function stateOf(
  folder: string,
  peers: readonly LocalPeerFolder[],
): Promise<Pick<ListedRun, 'state' | 'reason' | 'waitsFor'>> {
  if (!peers.some(({ running }) => running)) {
    if ((await lockHolder(groupPaths(folder).lock)) !== null)
      return { state: 'waiting', reason: "this machine stays for the founder's runs" }
    const end = await endIn(folder, peers)
    if (end !== null) return { state: end.failed ? 'failed' : 'finished', reason: end.reason }
    const failure = await failureIn(folder)
    return failure === null ? { state: 'stopped' } : { state: 'failed', reason: failure.split('\n')[0] }
  }
  // A resumed peer has the status of its previous process until it is ready.
  const ready = peers.flatMap(({ pid, status }) => (status !== null && status.pid === pid ? status : []))
  if (ready.length === 0) return { state: 'starting' }
  if (ready.every(({ phase }) => phase === 'paused')) return { state: 'paused' }
  if (ready.some(({ leader, waitsFor }) => leader !== null && waitsFor === undefined))
    return { state: 'running' }
  const waitsFor = ready.find((status) => status.waitsFor !== undefined)?.waitsFor
  const reason = [
    'there is no leader',
    ...(waitsFor === undefined ? [] : [`the run waits for ${waitsFor.join(', ')}`]),
    ...(ready.some(({ phase }) => phase === 'apart') ? ['this machine trains on meanwhile'] : []),
  ].join('; ')
  return { state: 'waiting', reason, waitsFor }
}

async function resultOf(folder: string, peers: readonly LocalPeerFolder[]) {
  const paths = runPaths(folder)
  const genesis = await loadGenesis(paths.genesis)
  const { version, validation, answers } = await withPreviousEvents(unseenSwarm([]), folder)
  const best = await markedBest(paths.checkpoints)
  const result = best?.isResult ? best : (validation.at(-1) ?? best)
  const exact = answers.after?.exact
  const classified = validation.findLast(({ accuracy }) => accuracy !== undefined)
  return {
    model: genesis === null ? undefined : modelName(genesis.run, genesis.base?.name),
    version: Math.max(version, ...peers.map(({ status }) => status?.version ?? 0)),
    // A stage that was handed over is validated on other data than version 0 was.
    firstLoss:
      best?.firstLoss ?? (genesis?.handover ? undefined : validation.find((one) => one.version === 0)?.loss),
    loss: result?.loss,
    accuracy: exact ? exact.right / exact.of : classified?.accuracy,
    exact: exact ?? classified?.exact,
    lossVersion: result?.version,
    accuracyVersion: (exact ? answers.after : classified)?.version,
  }
}
