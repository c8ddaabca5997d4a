// Runs one peer from start to end: its folder, its network, its run, its engine, and the core that decides.

import { once } from 'node:events'
import { existsSync } from 'node:fs'
import { quoted } from '../base/node/shell.js'
import { UserError } from '../base/user-error.js'
import type { EventRecord } from '../protocol/core/reports.js'
import type { Genesis } from '../protocol/swarmfile/genesis.js'
import { offerOf, stageOf } from '../protocol/swarmfile/stages.js'
import { type OpenTrainer, openTrainer } from '../training/engine/threads/thread-trainer.js'
import { loadGenesis } from './join/founding.js'
import { withOriginalConfig } from './join/resuming.js'
import { alarmAt } from './options/alarm.js'
import { requestedEnd } from './options/deadline.js'
import type { PeerOptions, PeerOutcome } from './options/peer-options.js'
import { connect } from './phases/connect.js'
import { enterRun } from './phases/enter-run.js'
import { type Cleanups, openFolder } from './phases/open-folder.js'
import { prepareTrainer } from './phases/prepare-trainer.js'
import { runToEnd } from './phases/run-to-end.js'
import { startCore } from './phases/start-core.js'
import { Reporter } from './reporter.js'
import { adoptStage, completeStage } from './stages/stage-change.js'
import { runPaths } from './store/run-paths.js'
import { storeErrorIn, withResume } from './store/store-error.js'
import { upgradeRun } from './upgrade/upgrade.js'

/** @param open opens the trainer; a parameter so that tests need no engine */
export async function runPeer(
  given: PeerOptions,
  watch: (record: EventRecord) => void,
  stop: AbortSignal,
  open: OpenTrainer = openTrainer,
): Promise<PeerOutcome> {
  const end = given.swarm === null ? requestedEnd(given, Date.now()) : null
  if (end === null) return followStages(given, watch, stop, open)
  const alarm = alarmAt(Date.parse(end))
  const either = AbortSignal.any([stop, alarm.signal])
  const outcome = await followStages(given, watch, either, open).finally(alarm.cancel)
  const isOnTime = outcome.kind === 'stopped' && alarm.signal.aborted
  return isOnTime ? { kind: 'stopped', isOnTime } : outcome
}

/** A peer that finds the others in a later stage of the run stops, and starts again in that one. */
async function followStages(
  given: PeerOptions,
  watch: (record: EventRecord) => void,
  stop: AbortSignal,
  open: OpenTrainer,
): Promise<PeerOutcome> {
  const superseded = new AbortController()
  let next: Genesis | undefined
  const outcome = await takePart(
    given,
    watch,
    AbortSignal.any([stop, superseded.signal]),
    open,
    (genesis) => {
      next = genesis
      superseded.abort()
    },
  ).catch((thrown) => {
    const error = storeErrorIn(thrown) ?? thrown
    throw existsSync(runPaths(given.folder).genesis) ? withResume(error) : error
  })
  if (next === undefined || stop.aborted || given.checkedStage !== undefined) return outcome
  if (offerOf(next) !== offerOf((await loadGenesis(runPaths(given.folder).genesis)) ?? next))
    throw new UserError(
      'refused',
      'the founder has moved on to another run, and this machine has not agreed to help with later ones',
      `to help with them: skein join --resume --out ${quoted(given.folder)} --stay`,
    )
  await adoptStage(given.folder, next, stop)
  new Reporter(given.name, [watch]).report({
    type: 'stage',
    stage: stageOf(next),
    version: next.handover?.version,
  })
  const swarm = given.swarm && withOriginalConfig(next, given.swarm, []).swarm
  return followStages({ ...given, swarm, resume: true }, watch, stop, open)
}

/** Each phase adds to what the earlier ones have returned, and registers its cleanup. */
async function takePart(
  options: PeerOptions,
  watch: (record: EventRecord) => void,
  stop: AbortSignal,
  open: OpenTrainer,
  superseded: (next: Genesis) => void,
): Promise<PeerOutcome> {
  const cleanups: Cleanups = []
  const duplicate = new AbortController()
  try {
    if (options.resume) {
      await completeStage(options.folder)
      const ended = await upgradeRun(options, new Reporter(options.name, [watch]), stop)
      if (ended !== null) return ended
    }
    const opened = await openFolder(withOwnCorpus(options), watch, cleanups)
    const connected = await connect(opened, superseded, duplicate)
    const member = await enterRun(connected, superseded, stop)
    const prepared = await prepareTrainer(member, open, AbortSignal.any([stop, duplicate.signal]))
    const running = await startCore(prepared)
    opened.disk.isProvisional = false
    const displaced = AbortSignal.any([opened.lockLost, duplicate.signal])
    displaced.throwIfAborted()
    // Unlike a stop, this does not announce that the peer leaves: the other process has the same identity.
    const replaced = once(displaced, 'abort').then(() => Promise.reject(displaced.reason))
    return await Promise.race([runToEnd(running, stop), replaced])
  } catch (error) {
    duplicate.signal.throwIfAborted()
    if (stop.aborted && (error as Error).name === 'AbortError') return { kind: 'stopped' }
    throw error
  } finally {
    for (const cleanup of cleanups.reverse()) await cleanup()
  }
}

/** Copies `--corpus` into the configuration, which says what the run trains on or what this peer asks for. */
function withOwnCorpus(options: PeerOptions): PeerOptions {
  const { swarm, corpus } = options
  if (swarm === null || corpus === null) return options
  const run = { ...swarm.run, data: { ...swarm.run.data, corpus } }
  return { ...options, swarm: { ...swarm, run } }
}
