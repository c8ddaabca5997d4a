// A peer in its run: the core's driver with all its adapters, from the first event to the last byte saved.

import type { PeerId } from '../base/ids.js'
import { programVersion } from '../base/node/program-version.js'
import { entriesOf } from '../base/records.js'
import { lacksNewestModel } from '../protocol/core/following/newest.js'
import type { DurableState, PeerState } from '../protocol/core/state.js'
import { isLarge } from '../protocol/outer/memory.js'
import { RoundAborted, type Trainer } from '../protocol/ports/trainer.js'
import type { SiteDataset } from '../protocol/recipe/site-shares.js'
import { notices } from '../protocol/swarmfile/combinations.js'
import { hasHeldOut } from '../protocol/swarmfile/data-schema.js'
import { withValues } from '../protocol/swarmfile/fitted.js'
import { isContinuation, mayValidateOnTrained, stageOf, textLengthOf } from '../protocol/swarmfile/genesis.js'
import { isPrivate } from '../protocol/swarmfile/private.js'
import { validatesBetweenRounds } from '../training/engine/names.js'
import type { OpenTrainer } from '../training/engine/threads/thread-trainer.js'
import { LoopTrainer } from '../training/external/loop-trainer.js'
import { timeIsUp } from './alarm.js'
import { calibrate } from './calibration.js'
import { ApartCheckpointer } from './checkpoints/apart-checkpointer.js'
import { Evaluation } from './checkpoints/evaluation.js'
import { questionsOf } from './checkpoints/questions.js'
import { Results } from './checkpoints/results.js'
import type { CheckpointedRun } from './checkpoints/run-checkpoints.js'
import { CorpusCopy } from './dataset/fetched-corpus.js'
import { fetchFinishedReplay, fetchReplay, offeredReplay } from './dataset/shared-replay.js'
import { declared, withoutText } from './dataset/site-dataset.js'
import { loadReplay, saveReplay } from './dataset/stored-replay.js'
import { validationSize } from './dataset/validation-size.js'
import { tensorBytes } from './external/external-model.js'
import { openerOf } from './external/open-external.js'
import { revokedBetweenRuns } from './group/founder-files.js'
import { newSession } from './history/history-files.js'
import { RunHistory } from './history/run-history.js'
import { noTrainer } from './holder.js'
import type { Inbox } from './inbox.js'
import { Contacts } from './join/contacts.js'
import { type KnownLeader, saveGenesis } from './join/founding.js'
import { baseContent } from './join/local-base.js'
import type { Revocations } from './join/revocations.js'
import { loadSiteKey } from './join/site-key.js'
import { routingHandlers, serveFrom } from './message-router.js'
import { preparingEngine, withNotices } from './notices.js'
import { allStop, loopEnded, type PeerOutcome } from './options/peer-options.js'
import { outcomeOf } from './outcome.js'
import { loopDelay } from './real-world.js'
import { prepareReplay } from './replay.js'
import { ReplicaStates, type ReplicaStatesParts } from './replica-states.js'
import { reasonOf } from './runtime/reason.js'
import { UsageMeter } from './runtime/usage.js'
import {
  ownAddresses,
  peerSetup,
  type RunFigures,
  runFigures,
  type StopRules,
  trainerSetup,
  withReplaySetup,
  withTicketLimits,
} from './setup.js'
import { AddressWatch } from './status/address-watch.js'
import { lastEnd } from './status/last-status.js'
import { Monitor } from './status/monitor.js'
import { PeerRefresh } from './status/peer-refresh.js'
import { RunStop } from './status/run-stop.js'
import { stopRules } from './stop-rules.js'
import { WorkerFiles } from './store/worker-files.js'
import { type SavedRounds, SwarmMemberships } from './swarm-memberships.js'

export interface NodeParts extends ReplicaStatesParts {
  readonly inbox: Inbox
  readonly revocations: Revocations
  readonly openTrainer: OpenTrainer
  readonly keepAwake: (isOn: boolean) => void
}

/** What a peer starts with: a replica's state and a worker's rounds, if its disk has them. */
interface RestoredState {
  readonly held: DurableState | null
  readonly record: SavedRounds | null
  /** Null if the peer does not train, or cannot try a step. */
  readonly speed: number | null
  /** Whether there is also a log for the upper swarm. */
  readonly hasUpperLog: boolean
  readonly siteDataset?: SiteDataset
}

const now = () => performance.now()

export class PeerNode {
  readonly #account = new UsageMeter(now, loopDelay())
  readonly #figures: RunFigures
  readonly #rules: StopRules
  readonly #results: Results
  readonly #apart: ApartCheckpointer
  readonly #ownStates: ReplicaStates
  readonly #workerFiles: WorkerFiles
  readonly #session = newSession()
  #history: RunHistory | null = null
  #trainer: Trainer | null = null
  #evaluation: Evaluation | null = null
  #swarms: SwarmMemberships | null = null
  #watch: Monitor | null = null
  #peerRefresh: PeerRefresh | null = null
  #runStop: RunStop | null = null
  /** Whether a user has stopped the run on all machines. */
  #isRunStopped = false
  #keepsGenesis: boolean
  /** Set if this peer leaves because its run had finished, and nobody has continued it. */
  #deserted: PeerOutcome | null = null
  #fail: (error: unknown) => void = () => {}
  readonly #broken = new Promise<never>((_, reject) => {
    this.#fail = reject
  })

  private constructor(private readonly parts: NodeParts) {
    const { genesis, effectiveGenesis, dataset, founds, isKept, external } = parts.entered
    this.#rules = stopRules(genesis, effectiveGenesis.run.stop, parts.options, Date.now())
    this.#figures = runFigures(effectiveGenesis, dataset, external?.tensors)
    const isWarm = effectiveGenesis.warmStart !== undefined
    this.#results = new Results(this.#checkpointed(), isWarm, () => this.#swarms, parts.reporter.report)
    this.#apart = this.#openApart()
    this.#ownStates = new ReplicaStates(parts, this.#figures, this.#results.checkpointer.offer)
    this.#workerFiles = new WorkerFiles(parts.disk.paths, isLarge(this.#figures.model.layout.size))
    this.#keepsGenesis = isKept || founds
    this.#broken.catch(() => {})
  }

  /**
   * Starts the engine, restores what is on disk, and connects the network to the core.
   *
   * @throws AbortError if stopped meanwhile
   */
  static async start(parts: NodeParts, stop: AbortSignal): Promise<PeerNode> {
    const node = new PeerNode(parts)
    try {
      await node.#start(stop)
      return node
    } catch (error) {
      await node.close()
      throw error
    }
  }

  /** Runs until the run ends or the peer is asked to stop. @throws UserError if this peer cannot continue */
  async run(stop: AbortSignal): Promise<PeerOutcome> {
    const swarms = this.#swarms
    if (swarms === null) throw new Error('The peer has not been started.')
    const { driver } = swarms
    const requestStop = () => swarms.requestStop(stop.reason === allStop)
    if (stop.aborted) requestStop()
    stop.addEventListener('abort', requestStop)
    const loop = this.#trainer instanceof LoopTrainer ? this.#trainer : null
    if (loop !== null) loop.hasCompany = () => driver.state.connected.length > 0
    let hasLoopEnded = false
    const leave = () => {
      hasLoopEnded = true
      swarms.requestStop(false, 'its loop has ended')
    }
    loop?.ended.then(leave, this.#fail)
    try {
      const ending = await Promise.race([driver.ended, this.#broken])
      this.#account.finish()
      await this.#ownStates.save(driver.state)
      const upper = await Promise.race([swarms.upper?.ended() ?? null, this.#broken])
      const leftOut = ending.outcome === 'finished' ? this.#apart.unmergedWarning() : null
      if (leftOut !== null) this.parts.reporter.warn(leftOut)
      // Written first, because the newer of the two models is the one that is used later.
      if (leftOut !== null) await this.#apart.close()
      await this.#keepNewest()
      if (loop !== null) this.#results.checkpointer.reportNewest()
      await this.#apart.close()
      await withNotices(
        this.parts.reporter,
        "finishing the step and saving the optimizer's state",
        this.#keepInner(),
      )
      const evaluation = this.parts.options.role === 'holder' ? null : this.#evaluation
      if (ending.outcome === 'finished' && evaluation !== null)
        await unlessStopped(
          this.#results.writeSample(evaluation, upper ?? driver.state, () => this.#startingModel(evaluation)),
          stop,
        )
      if (driver.state.finishing !== null) await this.#shareEnd(stop)
      this.parts.reporter.report(this.#account.report(this.parts.mesh.traffic()))
      const outcome = this.#deserted ?? outcomeOf(ending, swarms.failure)
      const isOver = outcome.kind === 'finished'
      if (!isOver) this.#watch?.noticeIfNeeded()
      // Ctrl-C ends the user's program, as it would without skein.
      if (loop !== null && !this.#isRunStopped && (!stop.aborted || stop.reason === timeIsUp)) {
        void this.#watch?.close()
        const isBehind = lacksNewestModel(driver.state)
        if (isBehind)
          this.parts.reporter.warn(
            "Your program keeps its own parameters, as the run's newest version did not arrive in time.\nFor that one, give skein.load a checkpoint of the leader.",
          )
        const finishing = loop.finish(
          isBehind ? undefined : await this.#results.checkpointer.newest(),
          isOver,
        )
        const waiting = withNotices(this.parts.reporter, 'waiting for your program to end', finishing)
        await (stop.aborted ? waiting : unlessStopped(waiting, stop))
      }
      return hasLoopEnded && !isOver ? { kind: 'finished', reason: loopEnded } : outcome
    } finally {
      stop.removeEventListener('abort', requestStop)
    }
  }

  /** The leader, if this peer knows it. */
  leader(): KnownLeader {
    const { mesh } = this.parts
    const { leader = null, replica, replicas } = this.#swarms?.state ?? {}
    if (leader === null) return { leader, leaderAddresses: [] }
    const told = replicas?.find(({ peer }) => peer === leader)?.addresses
    const addresses =
      leader === mesh.self ? ownAddresses(mesh) : replica?.ledger.members.get(leader)?.addresses
    return { leader, leaderAddresses: addresses ?? told ?? [] }
  }

  states(): readonly PeerState[] {
    return this.#swarms?.states() ?? []
  }

  async close(): Promise<void> {
    const statusWritten = this.#watch?.close()
    this.#peerRefresh?.close()
    await this.#runStop?.close()
    await this.#swarms?.upper?.close()
    this.#swarms?.driver.close()
    await this.#history?.close()
    await this.#trainer?.close()
    await this.#workerFiles.close()
    await this.#evaluation?.close()
    // Last, because the engines read from these files.
    await this.#ownStates.closeUpper()
    await this.#ownStates.close()
    await statusWritten
  }

  async #start(stop: AbortSignal): Promise<void> {
    const { options, disk, mesh, reporter, entered } = this.parts
    const { effectiveGenesis, dataset, run, base, external } = entered
    const { frozen } = effectiveGenesis
    const trains = options.role !== 'holder'
    // Served this early so that peers that join while the engine is being prepared can prepare theirs.
    const isSite = isPrivate(effectiveGenesis.run)
    const corpus = new CorpusCopy(
      isSite ? withoutText(dataset) : dataset,
      effectiveGenesis.run.data.shards,
      base && frozen ? baseContent(base, frozen) : null,
      external ? tensorBytes(external.tensors) : null,
    )
    mesh.serve(corpus.serve)
    const setup = trainerSetup(effectiveGenesis, dataset, this.#figures, options, base)
    const { layout, frozen: weights = layout.size } = this.#figures.model
    const open = external?.program ? openerOf(external.program, this.#onValidated) : this.parts.openTrainer
    const training = trains
      ? await withReplaySetup(setup, effectiveGenesis.run, dataset.tokenizer, options.name)
      : setup
    const warn = (message: string) => reporter.warn(message)
    const { vocabulary } = dataset.tokens
    // A site's conversations may quote its dataset, which stays out of the run folder.
    const storable = isPrivate(effectiveGenesis.run) ? undefined : training.replay
    const stored = storable && (await loadReplay(disk.paths.replay, storable, vocabulary))
    // The download runs while the engine is being prepared.
    const fetched = stored
      ? Promise.resolve(stored)
      : fetchReplay(effectiveGenesis, mesh, training.replay, vocabulary, (text) => reporter.note(text))
    const trainer = trains
      ? await withNotices(
          reporter,
          preparingEngine(weights),
          open({ ...training, devices: options.devices, folder: disk.paths.trainer }, warn),
        )
      : noTrainer(layout.size)
    this.#trainer = trainer
    stop.throwIfAborted()
    const { parameters, name: engine } = trainer.info
    this.#evaluation = new Evaluation(
      effectiveGenesis.run,
      // Samples use the int8 matrices only if the memory plan includes them.
      { ...setup, int8: trainer.info.memory?.int8 !== undefined },
      engine,
      dataset,
      () => questionsOf({ ...effectiveGenesis, data: dataset.manifest }, dataset),
      (isSite ? reporter.privately : reporter).report,
      validatesBetweenRounds(engine) ? async () => trainer : open,
    )
    const { name, run: config, base: pretrained } = effectiveGenesis
    const rules = this.#rules
    const { cluster } = entered
    const validates = validationSize(config, dataset, this.#figures.model.rowLength)
    const mayBeSeen = mayValidateOnTrained(effectiveGenesis)
    if (mayBeSeen && entered.founds && validates !== undefined)
      warn(
        'The validation set may include examples that an earlier stage trained on, so this stage does not stop early, and its result is the last version.',
      )
    reporter.report({
      type: 'run-started',
      run,
      name,
      cluster,
      config: { ...config, stop: rules.requestedStop ?? rules.stop },
      ...(pretrained?.name !== undefined && { base: pretrained.name }),
      ...(isContinuation(effectiveGenesis) && {
        stage: stageOf(effectiveGenesis),
        ...(!mayBeSeen && { isValidationUnseen: true }),
      }),
      ...(validates && { validates }),
      parameters,
      vocabulary: this.#figures.model.vocabulary,
      ...textLengthOf(effectiveGenesis),
      tokensPerStep: this.#figures.tokensPerStep,
      pass: this.#figures.epochPlan,
      // A machine that stays resumes its folder even for a run that is new to it.
      resumed: options.checkedStage === undefined ? options.resume : entered.isKept,
      program: programVersion(),
      session: this.#session,
    })
    const workerTicket = this.parts.membership?.invitationOf(mesh.self)?.limits?.role === 'worker'
    const asked = withValues(config, effectiveGenesis.written)
    // The peers of a swarm file share a terminal, so only the first one says it.
    if ((options.swarm?.peers[0].name ?? options.name) === options.name || !trains)
      notices(asked, { tabs: options.link, holders: !trains, workerTicket }).forEach(warn)
    if (options.resume && trains) await this.#apart.restore()
    const speed = trains ? await calibrate(this.parts, trainer, stop) : null
    if (trains) {
      const askOthers =
        storable && (() => fetchFinishedReplay(mesh, this.#trustedPeers(), storable, vocabulary))
      const replayed = fetched.then((given) =>
        prepareReplay(effectiveGenesis, trainer, reporter, given, askOthers),
      )
      const conversations = await unlessStopped(replayed, stop)
      corpus.replay = offeredReplay(effectiveGenesis, conversations ?? undefined)
      if (storable && conversations && !stored) await saveReplay(disk.paths.replay, storable, conversations)
    }
    stop.throwIfAborted()
    const record = options.resume && trains ? await this.#workerFiles.restore(trainer) : null
    const held = await this.#ownStates.begin(trainer, stop)
    const hasUpperLog = (await disk.owner(disk.paths.upper)) !== null
    const siteDataset = isSite && trains ? await this.#ownText(this.#evaluation) : undefined
    if (speed !== null) this.#evaluation.delayOpening(1000 / speed)
    const revoked = entered.genesis.founder === mesh.self ? await revokedBetweenRuns(options.folder) : {}
    this.#connect(trainer, this.#evaluation, corpus, { held, record, speed, hasUpperLog, siteDataset })
    // A resumed run has yet to learn whom its founder revoked while it was stopped.
    for (const [who, reason] of entriesOf<PeerId, string>(revoked))
      if (held?.ledger.revoked[who] === undefined) this.#swarms?.requestShutOut(who, reason)
  }

  /** The connected peers whose tickets let them hold the run's state. */
  #trustedPeers(): readonly PeerId[] {
    const { mesh, membership } = this.parts
    return mesh.peers().filter((peer) => membership?.invitationOf(peer)?.limits?.role !== 'worker')
  }

  /** Every machine tells its user how the run ended, and where its copy of the model is. */
  async #shareEnd(stop: AbortSignal): Promise<void> {
    const { reporter } = this.parts
    if (this.#history === null || stop.aborted) return
    const shared = withNotices(
      reporter,
      'exchanging the results with the other machines',
      this.#history.finish(),
    )
    const end = await unlessStopped(shared, stop)
    if (end == null) return
    this.#results.checkpointer.reportNewest()
    reporter.report(end)
  }

  async #startingModel(evaluation: Evaluation): Promise<Float32Array> {
    const engine = await evaluation.engine()
    // Training is over, and its memory makes room for a second set of parameters.
    if (engine !== this.#trainer) await this.#trainer?.close()
    return this.#ownStates.startingModel(engine)
  }

  /** A user's loop has validated its own model, which is closest to the newest version. */
  readonly #onValidated = (loss: number): void => {
    const version = this.#swarms?.state.replica?.applied
    if (version !== undefined) this.#swarms?.driver.dispatch({ type: 'validated', version, loss })
  }

  /** Adapters of zero leave their base as it is, so even a site that joins late can measure that. */
  async #ownText(evaluation: Evaluation): Promise<SiteDataset> {
    const { entered, identity, disk, membership, mesh } = this.parts
    const { run } = entered.effectiveGenesis
    const key = await loadSiteKey(disk.paths, identity.key, membership?.invitationOf(mesh.self)?.limits)
    const text = declared({ dataset: entered.dataset, run }, this.#figures, key)
    if (run.adapter === undefined || !hasHeldOut(run)) return text
    const zeros = new Float32Array(this.#figures.model.layout.size)
    const { loss } = await (await evaluation.engine()).evaluate(zeros, run.validation.batches)
    return Number.isFinite(loss) ? { ...text, baseLoss: loss } : text
  }

  #connect(
    trainer: Trainer,
    evaluation: Evaluation,
    corpus: CorpusCopy,
    { held, record, speed, hasUpperLog, siteDataset }: RestoredState,
  ): void {
    const { options, disk, mesh, inbox, reporter, entered, membership, revocations } = this.parts
    const { effectiveGenesis, run } = entered
    const through = membership?.invitationOf(mesh.self) ?? null
    const self = {
      id: mesh.self,
      cluster: entered.cluster,
      addresses: ownAddresses(mesh),
      siteDataset,
      through,
    }
    const genesis = withTicketLimits(effectiveGenesis, through)
    const swarms: SwarmMemberships = new SwarmMemberships({
      ...this.parts,
      setup: {
        ...peerSetup(genesis, this.#rules, this.#figures, options, self, held),
        isOnGpu: trainer.info.isOnGpu,
        validatesBetweenRounds: validatesBetweenRounds(trainer.info.name),
        knowsInitialModel: this.#ownStates.knowsInitialModel,
        finishedBefore: lastEnd(disk.paths.status, run),
        revokedBefore: revocations.all(),
      },
      ownStates: this.#ownStates,
      trainer,
      record,
      common: {
        account: this.#account,
        evaluation,
        apart: this.#apart,
        workerFiles: this.#workerFiles,
        bestStore: this.#results.checkpointer,
        checkpoint: (...checkpoint) => this.#results.checkpointer.keep(...checkpoint),
        corpus,
        shutOut: (revocation) => {
          revocations.add([revocation])
          mesh.reconsider()
        },
        beforeEffect: (_, { finishing, joined }) => {
          if (finishing !== null) this.#account.finish()
          if (joined) this.#keepGenesisOnce()
        },
        fail: this.#fail,
      },
      stepped: (...step) => this.#history?.stepped(...step),
      report: (swarm) => {
        const write = swarm === null ? reporter.report : reporter.of(swarm)
        const isUpper = swarm === null && effectiveGenesis.run.hierarchy !== undefined
        return (record) => {
          if (record.type === 'run-stopped') return this.#onRunStopped(record.by)
          watch.heard(record, isUpper)
          write(record)
          if (swarm === null && record.type === 'validated') this.#results.validated(evaluation, record)
        }
      },
    })
    this.#swarms = swarms
    if (membership !== null) membership.checks.cores = swarms.drivers
    this.#history = new RunHistory({
      run,
      mesh,
      reporter,
      name: options.name,
      session: this.#session,
      paths: disk.run,
      states: swarms.states,
      upperPeers: () => swarms.upper?.peers() ?? null,
    })
    const addresses = new AddressWatch(self.addresses, () => ownAddresses(mesh), swarms.moved)
    const watch = new Monitor({
      paths: disk.paths,
      run,
      clusterFounder: genesis.heads?.[self.cluster],
      state: () => swarms.driver.state,
      states: swarms.states,
      upper: (leads) => swarms.upperStatus(leads),
      traffic: () => mesh.traffic(),
      reached: () => mesh.paths(),
      ask: (peer, brief) => mesh.status(peer, brief),
      report: reporter.report,
      look: () => addresses.look(),
      order: ({ shutOut: who, reason }) => swarms.requestShutOut(who, reason),
      pause: (paused) => swarms.driver.dispatch({ type: 'pause-requested', paused }),
      releaseGpu: () =>
        void trainer.releaseGpu?.().catch((error: Error) => {
          if (!(error instanceof RoundAborted))
            reporter.warn(
              `Cannot free the GPU's memory during the pause (${error.message}). Stop this peer to free it.`,
            )
        }),
      keepAwake: this.parts.keepAwake,
      deserted: ({ reason }) => {
        // Whoever has the swarm file may be continuing the run, and waits for the others.
        if (options.swarm !== null || this.#deserted !== null) return
        this.#deserted = { kind: 'finished', reason }
        swarms.requestStop(true)
      },
    })
    this.#watch = watch
    this.#peerRefresh = new PeerRefresh(mesh, swarms.states, new Contacts(disk.paths.relayCandidates))
    mesh.tellStatus((from, brief) => watch.answer(from, brief))
    mesh.serve((name) => serveFrom(swarms.stages, name))
    // A peer that has voted in the upper swarm does so again, even if it is no longer one of its cluster's voters.
    swarms.start(speed, entered.founds || hasUpperLog)
    const runStop = new RunStop({
      paths: disk.paths,
      states: swarms.states,
      connected: inbox.connectedPeers,
      stopRun: () => swarms.stopRun(options.name),
    })
    this.#runStop = runStop
    const handlers = routingHandlers(swarms.stages)
    inbox.open({
      ...handlers,
      message: (from, message, channel) => {
        runStop.heard(from, message)
        handlers.message(from, message, channel)
      },
    })
  }

  /** In a hierarchical run, the order arrives in one of this peer's swarms, and goes on through the other. */
  #onRunStopped(by: string): void {
    if (this.#isRunStopped) return
    this.#isRunStopped = true
    this.#swarms?.stopRun(by)
    this.parts.reporter.report({ type: 'run-stopped', by })
  }

  /** Saves the genesis once the peer has been admitted, so that it can return without the others' help. */
  #keepGenesisOnce(): void {
    if (this.#keepsGenesis) return
    this.#keepsGenesis = true
    const { disk, entered } = this.parts
    saveGenesis(disk.run.genesis, entered.genesis).catch(this.#fail)
  }

  #openApart(): ApartCheckpointer {
    const { options, reporter } = this.parts
    return new ApartCheckpointer(this.#checkpointed(), options.name, (text) => reporter.warn(text))
  }

  #checkpointed(): CheckpointedRun {
    const { disk, entered } = this.parts
    const { effectiveGenesis: genesis, run: id, dataset } = entered
    const { checkpoints: folder } = disk.run
    return { id, genesis, figures: this.#figures, tokenizer: dataset.tokenizer, folder }
  }

  /** Saves the newest model when a peer stops or the run ends. */
  async #keepNewest(): Promise<void> {
    await this.#results.checkpointer
      .close()
      .catch((error) => this.parts.reporter.warn(`Could not save a checkpoint: ${reasonOf(error)}`))
  }

  async #keepInner(): Promise<void> {
    if (this.#trainer === null || this.parts.options.role === 'holder') return
    await this.#workerFiles
      .finish(this.#trainer)
      .catch((error) => this.parts.reporter.warn(`Could not save the optimizer's state: ${reasonOf(error)}`))
  }
}

/** Waits for optional work, but only until the peer is asked to stop; closing it then ends the work. */
function unlessStopped<Result>(work: Promise<Result>, stop: AbortSignal): Promise<Result | undefined> {
  const stopped = new Promise<undefined>((resolve) => {
    if (stop.aborted) resolve(undefined)
    else stop.addEventListener('abort', () => resolve(undefined), { once: true })
  })
  return Promise.race([work, stopped])
}
