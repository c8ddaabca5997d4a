// The fourth phase of a peer's start: it opens and times its engine, prepares replay, and restores its saved state.

import type { Version } from '../../base/ids.js'
import { programVersion } from '../../base/node/program-version.js'
import type { DurableState } from '../../protocol/core/state.js'
import type { WorkerRecord } from '../../protocol/inner/worker-record.js'
import { isLarge } from '../../protocol/outer/memory.js'
import type { SiteDataset } from '../../protocol/outer/site-shares.js'
import type { Trainer } from '../../protocol/ports/trainer.js'
import { notices } from '../../protocol/swarmfile/combinations.js'
import { hasHeldOut } from '../../protocol/swarmfile/data-schema.js'
import { withValues } from '../../protocol/swarmfile/fitted.js'
import { textLengthOf } from '../../protocol/swarmfile/genesis.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import { isContinuation, mayValidateOnTrained, stageOf } from '../../protocol/swarmfile/stages.js'
import { validatesBetweenRounds } from '../../training/engine/names.js'
import type { OpenTrainer } from '../../training/engine/threads/thread-trainer.js'
import { ApartCheckpointer } from '../checkpoints/apart-checkpointer.js'
import { progressOf } from '../checkpoints/continuation.js'
import { Evaluation } from '../checkpoints/evaluation.js'
import { questionsOf } from '../checkpoints/questions.js'
import { Results } from '../checkpoints/results.js'
import { trainingOf } from '../checkpoints/training-facts.js'
import { CorpusCopy } from '../dataset/fetched-corpus.js'
import { declared, withoutText } from '../dataset/site-dataset.js'
import { validationSize } from '../dataset/validation-size.js'
import { tensorBytes } from '../external/external-model.js'
import { openerOf } from '../external/open-external.js'
import { newSession } from '../history/history-files.js'
import { noTrainer } from '../holder.js'
import { baseContent } from '../join/local-base.js'
import { loadSiteKey } from '../join/site-key.js'
import { clusterInterfaces } from '../join/team-key.js'
import { preparingEngine, withNotices } from '../notices.js'
import { stopRules } from '../options/stop-rules.js'
import { calibrate } from '../preflight/calibration.js'
import { loopDelay } from '../real-world.js'
import { beginReplay } from '../replay/begin-replay.js'
import { offeredReplay } from '../replay/shared-replay.js'
import { UsageMeter } from '../runtime/usage.js'
import { type RunFigures, runFigures, type StopRules, trainerSetup, withReplaySetup } from '../setup.js'
import { ReplicaStates } from '../state/replica-states.js'
import { readStatus } from '../status/last-status.js'
import { WorkerFiles } from '../store/worker-files.js'
import type { EnteredPeer } from './enter-run.js'

/** A peer with what follows from its run's genesis, and the stores for its model and its rounds. */
interface PeerWithStores extends EnteredPeer {
  /** Measures how the peer spends its time. */
  readonly account: UsageMeter
  readonly rules: StopRules
  readonly figures: RunFigures
  /** Writes the run's checkpoints and samples. */
  readonly results: Results
  /** Saves what is trained without a leader. */
  readonly apart: ApartCheckpointer
  /** The versions of the outer state that this peer holds. */
  readonly ownStates: ReplicaStates
  /** Saves the inner optimizer's state and the rounds in progress. */
  readonly workerFiles: WorkerFiles
  /** Names this start of the peer in the run's history. */
  readonly session: string
}

/** A peer that is ready to train. */
export interface PreparedPeer extends PeerWithStores {
  /** Serves the dataset and the base model to others. */
  readonly corpus: CorpusCopy
  readonly trainer: Trainer
  readonly evaluation: Evaluation
  /** The calibrated speed in steps per second; null for a peer that does not train. */
  readonly speed: number | null
  /** The rounds that a resumed worker had saved. */
  readonly record: Omit<WorkerRecord, 'inner'> | null
  /** The ledger and the model that a resumed replica had saved. */
  readonly held: DurableState | null
  /** What a site of a federated run declares about its dataset. */
  readonly siteDataset: SiteDataset | undefined
}

/** @throws AbortError if stopped meanwhile */
export async function prepareTrainer(
  member: EnteredPeer,
  openTrainer: OpenTrainer,
  stop: AbortSignal,
): Promise<PreparedPeer> {
  const peer = withStores(member)
  const { options, cleanups, disk, mesh, reporter, warn, entered, figures, apart, ownStates, workerFiles } =
    peer
  const { effectiveGenesis, dataset, base, external } = entered
  const { frozen } = effectiveGenesis
  const trains = options.role !== 'holder'
  await dataset.stream?.start(disk.paths, effectiveGenesis, options.founder ? options.folder : undefined)
  // Served this early so that peers that join while the engine is being prepared can prepare theirs.
  const isSite = isPrivate(effectiveGenesis.run)
  const corpus = new CorpusCopy(
    isSite ? withoutText(dataset) : dataset,
    effectiveGenesis.run.data.shards,
    base && frozen ? baseContent(base, frozen) : null,
    external ? tensorBytes(external.tensors) : null,
  )
  mesh.serve(corpus.serve)
  const setup = trainerSetup(effectiveGenesis, dataset, figures, options, base)
  const { layout, frozen: weights = layout.size } = figures.model
  const open = external?.program ? openerOf(external.program, (loss) => onValidated(peer, loss)) : openTrainer
  const training = trains ? await withReplaySetup(setup, effectiveGenesis.run, dataset, options.name) : setup
  const finishReplay = await beginReplay(peer, training.replay)
  const trainer = trains
    ? await withNotices(
        reporter,
        preparingEngine(weights),
        open(
          {
            ...training,
            devices: options.devices,
            interfaces: clusterInterfaces(options).map(({ name }) => name),
            folder: disk.paths.trainer,
          },
          warn,
        ),
      )
    : noTrainer(layout.size)
  const engine = trainer.info.name
  const evaluation = new Evaluation(
    effectiveGenesis.run,
    // Samples use the int8 matrices only if the memory plan includes them.
    { ...setup, int8: trainer.info.memory?.int8 !== undefined },
    engine,
    dataset,
    () => questionsOf({ ...effectiveGenesis, data: dataset.manifest }, dataset),
    (isSite ? reporter.privately : reporter).report,
    validatesBetweenRounds(engine) ? async () => trainer : open,
  )
  cleanups.push(
    () => evaluation.close(),
    () => workerFiles.close(),
    () => trainer.close(),
  )
  stop.throwIfAborted()
  reportStart(peer, trainer.info.parameters)
  if (options.resume && trains) await apart.restore()
  const speed = trains ? await calibrate(peer, trainer, stop) : null
  if (trains) corpus.replay = offeredReplay(effectiveGenesis, await finishReplay(trainer, stop))
  stop.throwIfAborted()
  const record = options.resume && trains ? await workerFiles.restore(trainer) : null
  const held = await ownStates.begin(trainer)
  const siteDataset = isSite && trains ? await describeSiteDataset(peer, evaluation) : undefined
  if (speed !== null) evaluation.delayOpening(1000 / speed)
  return { ...peer, corpus, trainer, evaluation, speed, record, held, siteDataset }
}

function withStores(peer: EnteredPeer): PeerWithStores {
  const { options, cleanups, disk, reporter, warn, core } = peer
  const { run: id, genesis, effectiveGenesis, dataset, external } = peer.entered
  const last = readStatus(disk.paths.status)
  const earlier = last?.run === id || genesis.handover !== undefined ? last?.sent : undefined
  const account = new UsageMeter(() => performance.now(), loopDelay(), earlier)
  const rules = stopRules(genesis, effectiveGenesis.run.stop, options, Date.now())
  const figures = runFigures(effectiveGenesis, dataset, external?.tensors)
  const run = {
    id,
    genesis: effectiveGenesis,
    figures,
    tokenizer: dataset.tokenizer,
    folder: disk.run.checkpoints,
    training: (version: Version) => trainingOf(effectiveGenesis, version, core.started?.driver.state),
    progress: () => {
      const ledger = core.started?.driver.state.replica?.ledger
      return ledger && progressOf(effectiveGenesis, ledger)
    },
  }
  const results = new Results(
    run,
    effectiveGenesis.warmStart !== undefined,
    () => core.started,
    reporter.report,
  )
  const apart = new ApartCheckpointer(run, options.name, warn)
  const ownStates = new ReplicaStates(peer, figures, results.checkpointer.offer)
  // They close after the engines, which read from their files.
  cleanups.push(() => ownStates.close())
  const workerFiles = new WorkerFiles(disk.paths, isLarge(figures.model.layout.size))
  return { ...peer, account, rules, figures, results, apart, ownStates, workerFiles, session: newSession() }
}

function reportStart(peer: PeerWithStores, parameters: number): void {
  const { options, mesh, reporter, warn, entered, figures, rules, session } = peer
  const { effectiveGenesis, dataset, run, cluster } = entered
  const { name, run: config, base: pretrained } = effectiveGenesis
  const trains = options.role !== 'holder'
  const validates = validationSize(config, dataset, figures.model.rowLength)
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
      fromVersion: effectiveGenesis.handover?.version,
      ...(!mayBeSeen && { isValidationUnseen: true }),
    }),
    ...(validates && { validates }),
    parameters,
    vocabulary: figures.model.vocabulary,
    ...textLengthOf(effectiveGenesis),
    tokensPerStep: figures.tokensPerStep,
    ...(figures.tokensFrom && { tokensFrom: figures.tokensFrom }),
    pass: figures.epochPlan,
    // A machine that stays resumes its folder even for a run that is new to it.
    resumed: options.checkedStage === undefined ? options.resume : entered.isKept,
    program: programVersion(),
    session,
  })
  const workerTicket = peer.membership?.invitationOf(mesh.self)?.limits?.role === 'worker'
  const asked = withValues(config, effectiveGenesis.written)
  // The peers of a swarm file share a terminal, so only the first one says it.
  if ((options.swarm?.peers[0].name ?? options.name) === options.name || !trains)
    for (const notice of notices(asked, { tabs: options.link, holders: !trains, workerTicket }))
      reporter.note(notice)
}

/** A user's loop has validated its own model, which is closest to the newest version. */
function onValidated({ core: { started } }: EnteredPeer, loss: number): void {
  const version = started?.driver.state.replica?.applied
  if (version !== undefined) started?.driver.dispatch({ type: 'validated', version, loss })
}

/**
 * Describes a site's dataset, including the base model's loss on it. Adapters of zero leave their base as it is, so
 * even a late site can measure that.
 */
async function describeSiteDataset(peer: PeerWithStores, evaluation: Evaluation): Promise<SiteDataset> {
  const { entered, identity, disk, membership, mesh, figures } = peer
  const { run } = entered.effectiveGenesis
  const key = await loadSiteKey(disk.paths, identity.key, membership?.invitationOf(mesh.self)?.limits)
  const text = declared({ dataset: entered.dataset, run }, figures, key)
  if (run.adapter === undefined || !hasHeldOut(run)) return text
  const zeros = new Float32Array(figures.model.layout.size)
  const { loss } = await (await evaluation.engine()).evaluate(zeros, run.validation.batches)
  return Number.isFinite(loss) ? { ...text, baseLoss: loss } : text
}
