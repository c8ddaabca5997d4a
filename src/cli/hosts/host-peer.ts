// Runs a peer on a host, where it depends on no connection, and leaves its result in a file for the agent.

import { existsSync, mkdirSync, rmSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { loadGenesis } from '../../peer/join/founding.js'
import { withOriginalConfig } from '../../peer/join/resuming.js'
import { allStop, type PeerOptions } from '../../peer/options/peer-options.js'
import { restoreStage } from '../../peer/stages/stage-archive.js'
import { entryCodec } from '../../peer/state/durable-log.js'
import { replaceFile } from '../../peer/status/replace-file.js'
import { onStopRequest } from '../../peer/status/stop-requests.js'
import { lockPeer } from '../../peer/store/folder-lock.js'
import { ReplicaLog } from '../../peer/store/replica-log.js'
import { peerPaths, runPaths } from '../../peer/store/run-paths.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import type { CommandContext, ExitCode } from '../context.js'
import type { PeerPlan } from '../launch/peer-plan.js'
import { runSupervised, stopSignal } from '../launch/peer-run.js'
import { threadsFor } from '../options/run-options.js'
import type { ChildMessage } from '../supervisor/child-channel.js'
import { ALL_STOP, hostFiles } from './host-files.js'

type PlanForHost = Extract<PeerPlan, { kind: 'host' }>

/** Writes the file of a custom model into the run folder, where a peer looks for it. */
function withOwnModel(swarm: SwarmFile, model: Uint8Array | undefined, folder: string): SwarmFile {
  if (model === undefined) return swarm
  const module = runPaths(folder).model
  mkdirSync(dirname(module), { recursive: true })
  writeFileSync(module, model)
  return { ...swarm, run: { ...swarm.run, model: { ...swarm.run.model, module } } }
}

/** With a log from before a forced recovery, hosts that return together could elect a second leader. */
async function dropOutdatedLog(folder: string, name: string, generation: number): Promise<void> {
  const paths = peerPaths(folder, name)
  if (generation === 0 || !existsSync(paths.journal)) return
  const lock = await lockPeer(paths.lock, name)
  try {
    const { log, held } = await ReplicaLog.open(paths.journal, entryCodec)
    await log.close()
    // The journal goes last, so that this is repeated after a crash.
    if (held.hard.epoch < generation)
      for (const path of [paths.replica, paths.snapshots, paths.payloads, paths.journal])
        rmSync(path, { recursive: true, force: true })
  } finally {
    await lock.release()
  }
}

/** Completes the plan with what only the host knows: its cores, and whether it has taken part before. */
async function optionsOf(
  { peer, model, threads, generation }: PlanForHost,
  folder: string,
): Promise<PeerOptions> {
  await restoreStage(folder)
  await dropOutdatedLog(folder, peer.name, generation)
  const kept = await loadGenesis(runPaths(folder).genesis)
  const given = withOwnModel(peer.swarm!, model, folder)
  const here = { ...peer, folder, threads: threadsFor(threads, 1), resume: kept !== null }
  // A new peer that is not in the file joins as with `skein join`, and so can find its cluster by itself.
  if (kept === null && !given.peers.some(({ name }) => name === peer.name))
    return { ...here, swarm: null, until: null }
  // The folder may still hold an earlier stage of the run.
  const config = kept === null ? given.run : withOriginalConfig(kept, given, []).swarm.run
  return { ...here, swarm: { ...given, run: { ...config, stop: given.run.stop } } }
}

export function runOnHost(context: CommandContext, plan: PlanForHost): Promise<ExitCode> {
  const { name } = plan.peer
  const { folder, result } = hostFiles({ run: plan.run, name })
  const stop = stopSignal()
  process.on(ALL_STOP, () => stop.abort(allStop))
  onStopRequest(folder, [name], () => stop.abort())
  // The agent reads the records from events.jsonl.
  const keep = async (message: ChildMessage) => {
    if (message.kind !== 'record') replaceFile(result, JSON.stringify(message))
  }
  return runSupervised(context, () => optionsOf(plan, folder), stop, keep)
}
