// The last phase of a peer's start: it connects the core to the network, the trainer and the disk.

import { join } from 'node:path'
import type { PeerId } from '../../base/ids.js'
import { entriesOf } from '../../base/records.js'
import type { PeerSetup, RunEnd } from '../../protocol/core/state.js'
import { RoundAborted } from '../../protocol/ports/trainer.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import { changeOf, stageOf } from '../../protocol/swarmfile/stages.js'
import { validatesBetweenRounds } from '../../training/engine/names.js'
import { markFinished } from '../checkpoints/finished-versions.js'
import { revokedBetweenRuns } from '../group/founder-files.js'
import { LiveTensorBoard } from '../history/live-tensorboard.js'
import { RunHistory } from '../history/run-history.js'
import { Contacts } from '../join/contacts.js'
import { signed } from '../join/team-key.js'
import type { PeerOutcome } from '../options/peer-options.js'
import type { Driver } from '../runtime/driver.js'
import { ownAddresses, peerSetup, withTicketLimits } from '../setup.js'
import { AddressWatch } from '../status/address-watch.js'
import { lastEnd } from '../status/last-status.js'
import { Monitor } from '../status/monitor.js'
import { PeerRefresh } from '../status/peer-refresh.js'
import { RunStop } from '../status/run-stop.js'
import { assembleCore } from './assemble-core.js'
import type { RealPeer } from './enter-run.js'
import type { PreparedPeer } from './prepare-trainer.js'

/** A peer whose core takes part in the run. */
export interface RunningPeer extends PreparedPeer {
  readonly started: RealPeer
  readonly history: RunHistory
  readonly monitor: Monitor
  readonly ends: Ends
  /** Ends the peer with an error after which it cannot continue. */
  readonly fail: (error: unknown) => void
  /** Rejects with that error. */
  readonly broken: Promise<never>
}

/** What has happened besides the core's own end. */
interface Ends {
  /** Whether a user has stopped the run on all machines. */
  isRunStopped: boolean
  /** The outcome if this peer leaves because its run had finished, and nobody has continued it. */
  deserted: PeerOutcome | null
}

export async function startCore(peer: PreparedPeer): Promise<RunningPeer> {
  const { options, cleanups, disk, mesh, inbox, reporter, entered, membership } = peer
  const revoked = entered.genesis.founder === mesh.self ? await revokedBetweenRuns(options.folder) : {}
  const finishedBefore = lastEnd(disk.paths.status, entered.run)
  if (finishedBefore !== undefined) await markFinished(disk.run.checkpoints, finishedBefore.version)
  const ends: Ends = { isRunStopped: false, deserted: null }
  const { promise: broken, reject: fail } = Promise.withResolvers<never>()
  broken.catch(() => {})
  const started: RealPeer = assembleCore(peer, {
    setup: { ...setupOf(peer), finishedBefore },
    fail,
    observer: {
      stepped: (before, after) => {
        history.stepped(before, after)
        peer.account.time.watch(after, entered.dataset.stream?.feed.wait !== undefined)
      },
    },
    report: (record) => {
      if (record.type === 'run-stopped') {
        if (ends.isRunStopped) return
        ends.isRunStopped = true
      }
      monitor.status.heard(record)
      reporter.report(record)
      if (record.type === 'validated') peer.results.validated(peer.evaluation, record)
    },
  })
  const { driver, handlers } = started
  const state = () => driver.state
  peer.core.started = started
  if (membership !== null) Object.assign(membership.checks, { core: driver, pending: revoked })
  const { name } = options
  const history = new RunHistory({
    run: entered.run,
    mesh,
    reporter,
    name,
    session: peer.session,
    paths: disk.run,
    state,
  })
  const board = openTensorBoard(peer, driver)
  const change = changeOf(entered.genesis)
  // Only the founder has the ledger of a stage before that has had a leader.
  if (change && peer.held?.ledger.leader === null && peer.held.log.length === 0)
    reporter.report({ type: 'changed', ...change })
  const monitor = startMonitor(peer, driver, ({ reason }) => {
    // Whoever has the swarm file may be continuing the run, and waits for the others.
    if (options.swarm !== null || ends.deserted !== null) return
    ends.deserted = { kind: 'finished', reason }
    driver.dispatch({ type: 'stop-requested', together: true })
  })
  const peerRefresh = new PeerRefresh(mesh, state, new Contacts(disk.paths.relayCandidates))
  const runStop = new RunStop({
    paths: disk.paths,
    state,
    connected: inbox.connectedPeers,
    stopRun: () => driver.dispatch({ type: 'run-stop-requested', by: name }),
  })
  cleanups.push(async () => {
    const statusWritten = monitor.close()
    peerRefresh.close()
    await runStop.close()
    driver.close()
    await history.close()
    await board.close()
    await statusWritten
  })
  mesh.tellStatus((from, brief) => monitor.status.answer(from, brief))
  mesh.serve(started.serve)
  const holding = peer.record?.contributions.map(({ manifest }) => manifest) ?? []
  driver.dispatch({ type: 'started', speed: peer.speed, holding, apart: peer.apart.trained })
  monitor.status.begin()
  inbox.open({
    ...handlers,
    message: (from, message) => {
      runStop.heard(from, message)
      handlers.message(from, message)
    },
  })
  // A resumed run has yet to learn whom its founder revoked while it was stopped.
  for (const [who, reason] of entriesOf<PeerId, string>(revoked))
    if (peer.held?.ledger.revoked[who] === undefined)
      driver.dispatch({ type: 'shut-out-requested', who, reason })
  return { ...peer, started, history, monitor, ends, broken, fail }
}

/** What the core knows about its run and its own machine. */
function setupOf(peer: PreparedPeer): PeerSetup {
  const { mesh, entered, trainer, siteDataset } = peer
  const through = peer.membership?.invitationOf(mesh.self) ?? null
  const [{ teamKey }, { group }] = [peer.options, trainer.info]
  const self = {
    ...(teamKey && group && { owner: signed(teamKey, group.backend) }),
    id: mesh.self,
    cluster: entered.cluster,
    addresses: ownAddresses(mesh),
    siteDataset,
    through,
  }
  const genesis = withTicketLimits(entered.effectiveGenesis, through)
  return {
    ...peerSetup(genesis, peer.rules, peer.figures, peer.options, self, peer.held),
    isOnGpu: trainer.info.isOnGpu,
    validatesBetweenRounds: validatesBetweenRounds(trainer.info.name),
    knowsInitialModel: peer.ownStates.knowsInitialModel,
    revokedBefore: peer.revocations.all(),
  }
}

function openTensorBoard(
  { entered, disk, options, figures, reporter }: PreparedPeer,
  driver: Driver,
): LiveTensorBoard {
  const stage = entered.genesis.handover?.firstStage ?? stageOf(entered.genesis)
  const board = new LiveTensorBoard({
    folder: join(disk.run.tensorboard, stage === 1 ? options.name : `${options.name}-stage-${stage}`),
    tokensPerStep: figures.tokensPerStep,
    tokensFrom: figures.tokensFrom,
    runSteps: () => driver.state.replica?.ledger.steps ?? driver.state.runSteps,
    warn: (message) => reporter.warn(message),
  })
  reporter.listen(board.hear)
  return board
}

function startMonitor(peer: PreparedPeer, driver: Driver, deserted: (end: RunEnd) => void): Monitor {
  const { disk, mesh, reporter, entered, trainer } = peer
  const addresses = new AddressWatch(
    ownAddresses(mesh),
    () => ownAddresses(mesh),
    (addresses) => driver.dispatch({ type: 'moved', addresses }),
  )
  return new Monitor({
    paths: disk.paths,
    run: entered.run,
    state: () => driver.state,
    traffic: () => mesh.traffic(),
    account: peer.account,
    reached: () => mesh.paths(),
    ask: (peer, brief) => mesh.status(peer, brief),
    report: reporter.report,
    checkAddresses: () => addresses.look(),
    order: ({ shutOut: who, reason }) => driver.dispatch({ type: 'shut-out-requested', who, reason }),
    pause: (paused) => driver.dispatch({ type: 'pause-requested', paused }),
    lacksData: () => {
      const { warn } = isPrivate(entered.genesis.run) ? reporter.privately : peer
      entered.dataset.stream?.reportWaits({ warn, note: (message) => reporter.note(message) })
      return entered.dataset.stream?.feed.isStarved() ?? false
    },
    releaseGpu: () =>
      void trainer.releaseGpu?.().catch((error: Error) => {
        if (!(error instanceof RoundAborted))
          reporter.warn(
            `Cannot free the GPU's memory during the pause (${error.message}). Stop this peer to free it.`,
          )
      }),
    keepAwake: peer.keepAwake,
    deserted,
  })
}
