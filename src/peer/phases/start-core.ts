// The last phase of a peer's start: it connects the core to the network, the trainer and the disk.

import { join } from 'node:path'
import type { PeerId } from '../../base/ids.js'
import { entriesOf } from '../../base/records.js'
import type { PeerSetup, RunEnd } from '../../protocol/core/state.js'
import { RoundAborted } from '../../protocol/ports/trainer.js'
import { stageOf } from '../../protocol/swarmfile/genesis.js'
import { validatesBetweenRounds } from '../../training/engine/names.js'
import { markFinished } from '../checkpoints/finished-versions.js'
import { revokedBetweenRuns } from '../group/founder-files.js'
import { LiveTensorBoard } from '../history/live-tensorboard.js'
import { RunHistory } from '../history/run-history.js'
import { Contacts } from '../join/contacts.js'
import { saveGenesis } from '../join/founding.js'
import { routingHandlers, serveFrom } from '../message-router.js'
import type { PeerOutcome } from '../options/peer-options.js'
import { ownAddresses, peerSetup, withTicketLimits } from '../setup.js'
import { AddressWatch } from '../status/address-watch.js'
import { lastEnd } from '../status/last-status.js'
import { Monitor } from '../status/monitor.js'
import { PeerRefresh } from '../status/peer-refresh.js'
import { RunStop } from '../status/run-stop.js'
import { SwarmMemberships, type SwarmMembershipsParts } from '../swarm-memberships.js'
import type { PreparedPeer } from './prepare-trainer.js'

/** A peer whose core takes part in the run. */
export interface RunningPeer extends PreparedPeer {
  readonly swarms: SwarmMemberships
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
  let fail: (error: unknown) => void = () => {}
  const broken = new Promise<never>((_, reject) => {
    fail = reject
  })
  broken.catch(() => {})
  // In a hierarchical run, the order arrives in one of this peer's swarms, and goes on through the other.
  const onRunStopped = (by: string) => {
    if (ends.isRunStopped) return
    ends.isRunStopped = true
    swarms.stopRun(by)
    reporter.report({ type: 'run-stopped', by })
  }
  const swarms: SwarmMemberships = new SwarmMemberships({
    ...peer,
    setup: { ...setupOf(peer), finishedBefore },
    common: commonParts(peer, fail),
    stepped: (...step) => history.stepped(...step),
    report: (swarm) => {
      const write = swarm === null ? reporter.report : reporter.of(swarm)
      const isUpper = swarm === null && entered.effectiveGenesis.run.hierarchy !== undefined
      return (record) => {
        if (record.type === 'run-stopped') return onRunStopped(record.by)
        monitor.status.heard(record, isUpper)
        write(record)
        if (swarm === null && record.type === 'validated') peer.results.validated(peer.evaluation, record)
      }
    },
  })
  peer.core.swarms = swarms
  if (membership !== null) Object.assign(membership.checks, { cores: swarms.drivers, pending: revoked })
  const history = openHistory(peer, swarms)
  const board = openTensorBoard(peer, swarms)
  const monitor = startMonitor(peer, swarms, ({ reason }) => {
    // Whoever has the swarm file may be continuing the run, and waits for the others.
    if (options.swarm !== null || ends.deserted !== null) return
    ends.deserted = { kind: 'finished', reason }
    swarms.requestStop(true)
  })
  const peerRefresh = new PeerRefresh(mesh, swarms.states, new Contacts(disk.paths.relayCandidates))
  const runStop = new RunStop({
    paths: disk.paths,
    states: swarms.states,
    connected: inbox.connectedPeers,
    stopRun: () => swarms.stopRun(options.name),
  })
  cleanups.push(async () => {
    const statusWritten = monitor.close()
    peerRefresh.close()
    await runStop.close()
    await swarms.upper?.close()
    swarms.driver.close()
    await history.close()
    await board.close()
    await statusWritten
  })
  mesh.tellStatus((from, brief) => monitor.status.answer(from, brief))
  mesh.serve((name) => serveFrom(swarms.routes, name))
  // A peer that has voted in the upper swarm does so again, even if it is no longer one of its cluster's voters.
  swarms.start(peer.speed, entered.founds || peer.hasUpperLog)
  monitor.status.begin()
  const handlers = routingHandlers(swarms.routes)
  inbox.open({
    ...handlers,
    message: (from, message, channel) => {
      runStop.heard(from, message)
      handlers.message(from, message, channel)
    },
  })
  // A resumed run has yet to learn whom its founder revoked while it was stopped.
  for (const [who, reason] of entriesOf<PeerId, string>(revoked))
    if (peer.held?.ledger.revoked[who] === undefined) swarms.requestRevocation(who, reason)
  return { ...peer, swarms, history, monitor, ends, broken, fail }
}

/** What the core knows about its run and its own machine. */
function setupOf(peer: PreparedPeer): PeerSetup {
  const { mesh, entered, trainer, siteDataset } = peer
  const through = peer.membership?.invitationOf(mesh.self) ?? null
  const self = {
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

function commonParts(peer: PreparedPeer, fail: (error: unknown) => void): SwarmMembershipsParts['common'] {
  const { account, evaluation, apart, workerFiles, corpus, results, entered } = peer
  let hasGenesis = entered.isKept || entered.founds
  return {
    ...{ account, evaluation, apart, workerFiles, corpus, fail },
    bestStore: results.checkpointer,
    checkpoint: (...checkpoint) => results.checkpointer.keep(...checkpoint),
    shutOut: (revocation) => {
      peer.revocations.add([revocation])
      peer.mesh.reconsider()
    },
    beforeEffect: (_, { finishing, joined }) => {
      if (finishing !== null) account.finish()
      if (!joined || hasGenesis) return
      // An admitted peer saves the genesis, so that it can return without the others' help.
      saveGenesis(peer.disk.run.genesis, entered.genesis).catch(fail)
      hasGenesis = true
    },
  }
}

const openHistory = (
  { entered, mesh, reporter, options, session, disk }: PreparedPeer,
  swarms: SwarmMemberships,
): RunHistory =>
  new RunHistory({
    run: entered.run,
    mesh,
    reporter,
    name: options.name,
    session,
    paths: disk.run,
    states: swarms.states,
    upperPeers: () => swarms.upper?.peers() ?? null,
  })

function openTensorBoard(
  { entered, disk, options, figures, reporter }: PreparedPeer,
  swarms: SwarmMemberships,
): LiveTensorBoard {
  const stage = stageOf(entered.effectiveGenesis)
  const board = new LiveTensorBoard({
    folder: join(disk.run.tensorboard, stage === 1 ? options.name : `${options.name}-stage-${stage}`),
    tokensPerStep: figures.tokensPerStep,
    runSteps: () => swarms.driver.state.replica?.ledger.steps ?? swarms.driver.state.runSteps,
    warn: (message) => reporter.warn(message),
  })
  reporter.listen(board.hear)
  return board
}

function startMonitor(
  peer: PreparedPeer,
  swarms: SwarmMemberships,
  deserted: (end: RunEnd) => void,
): Monitor {
  const { disk, mesh, reporter, entered, trainer } = peer
  const addresses = new AddressWatch(ownAddresses(mesh), () => ownAddresses(mesh), swarms.moved)
  return new Monitor({
    paths: disk.paths,
    run: entered.run,
    clusterFounder: entered.effectiveGenesis.heads?.[entered.cluster],
    state: () => swarms.driver.state,
    states: swarms.states,
    upper: (leads) => swarms.upperStatus(leads),
    traffic: () => mesh.traffic(),
    reached: () => mesh.paths(),
    ask: (peer, brief) => mesh.status(peer, brief),
    report: reporter.report,
    checkAddresses: () => addresses.look(),
    order: ({ shutOut: who, reason }) => swarms.requestRevocation(who, reason),
    pause: (paused) => swarms.driver.dispatch({ type: 'pause-requested', paused }),
    lacksData: () => {
      entered.dataset.stream?.reportWaits(reporter)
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
