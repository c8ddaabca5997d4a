// A trial runs one swarm file in virtual time with real gradients. Every peer is the production `step`, and
// the records are the same as those of a real run.

import { type Hash, peerId, type Version } from '../../base/ids.js'
import { programVersion } from '../../base/node/program-version.js'
import { sha256 } from '../../base/node/sha256.js'
import { writeCheckpoint } from '../../peer/checkpoints/run-checkpoints.js'
import { initialParameters, warmStartOf } from '../../peer/checkpoints/warm-start.js'
import type { Dataset } from '../../peer/dataset/dataset.js'
import { declared } from '../../peer/dataset/site-dataset.js'
import { effectiveGenesis, foundRun } from '../../peer/join/founding.js'
import { cachedBase } from '../../peer/pretrained/base-file.js'
import { runFigures, trainerSetup, withReplaySetup } from '../../peer/setup.js'
import { runPaths } from '../../peer/store/run-paths.js'
import { versionPath } from '../../peer/store/versioned-files.js'
import type { SiteDataset } from '../../protocol/outer/site-shares.js'
import type { Trainer, TrainerSetup } from '../../protocol/ports/trainer.js'
import type { RunRecord } from '../../protocol/records.js'
import { runIdOf } from '../../protocol/swarmfile/genesis.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import type { PeerConfig, SwarmFile } from '../../protocol/swarmfile/schema.js'
import { type OpenTrainer, openTrainer } from '../../training/engine/threads/thread-trainer.js'
import { RealTask } from '../simulator/real-task.js'
import {
  engineOf,
  FingerprintTask,
  scheduleFingerprint,
  wentAsPredicted,
  withResults,
} from './schedule-fingerprint.js'
import { loadTexts } from './texts.js'
import { play } from './virtual/play.js'
import { timeAt } from './virtual/virtual-records.js'
import { introduce, type VirtualRun, type VirtualSwarm } from './virtual/virtual-swarm.js'

/** The part of a trainer that a trial uses. */
export type TrialTrainer = Pick<Trainer, 'info' | 'initial' | 'restore' | 'train' | 'evaluate' | 'close'>

export interface TrialOptions {
  /** `builtin` or a path, in place of the corpus in the file. */
  readonly corpus?: string
  /** The engine that computes the gradients. With one thread, the same file produces identical records. */
  readonly engine: string
  readonly device?: number
  readonly threads: number
  /** Opens the trainer; by default one in its own thread. */
  readonly open?: (...asked: Parameters<OpenTrainer>) => Promise<TrialTrainer>
  /**
   * Run folder for checkpoints, from which other trials can start (`run.warmStart`).
   * By default none are written.
   */
  readonly folder?: string
  /**
   * Finds the records of a run that has the same schedule (`scheduleFingerprint`), so that this one can
   * reuse its results. This requires a dry run without gradients first, which is wasted if no
   * other run can learn the same.
   */
  readonly findCached?: (fingerprint: Hash) => Promise<readonly RunRecord[] | null>
  readonly record: (record: RunRecord) => void
  readonly signal: AbortSignal
}

/**
 * Executes a run to its end. If it fails because its losses are no longer numbers, its last record says so.
 *
 * @returns its schedule, if other runs that have the same one can reuse its records
 * @throws UserError for a file that cannot be run
 * @throws the reason of the signal if it is aborted
 */
export async function runTrial(written: SwarmFile, options: TrialOptions): Promise<Hash | null> {
  const { findCached, record } = options
  const trial = await prepare(written, options)
  const { file } = trial
  // If losses end the run or decide its merges, its schedule cannot be predicted without training.
  if (
    findCached === undefined ||
    file.run.stop.loss !== undefined ||
    file.run.stop.epochs === 'auto' ||
    file.run.apart === 'train' ||
    isPrivate(file.run)
  ) {
    await compute(trial, record)
    return null
  }
  const predicted = await predict(trial)
  const fingerprint = scheduleFingerprint(file.run, trial.inputs, predicted)
  const cached = await findCached(fingerprint)
  if (cached !== null) {
    introduce(file, { ...trial.run, engine: engineOf(cached), record })
    for (const one of withResults(predicted, cached)) record(one)
    return null
  }
  const records: RunRecord[] = []
  await compute(trial, (one) => {
    records.push(one)
    record(one)
  })
  return wentAsPredicted(records, predicted) ? fingerprint : null
}

interface Trial {
  readonly file: SwarmFile
  readonly options: TrialOptions
  /** One for all peers, or in a federated run one for each. */
  readonly texts: readonly { readonly setup: TrainerSetup; readonly text?: SiteDataset }[]
  readonly run: Pick<VirtualRun, 'id' | 'genesis' | 'figures' | 'tokenizer'>
  readonly streams: readonly Dataset['stream'][]
  /** Everything that gradients depend on besides the configuration and rounds of the run. */
  readonly inputs: Readonly<Record<string, unknown>>
}

async function prepare(written: SwarmFile, options: TrialOptions): Promise<Trial> {
  const { engine, device = null, threads } = options
  const loaded = await loadTexts(written, options.corpus)
  const [{ dataset, run }] = loaded
  const file = { ...written, run }
  const { peers } = file
  const { manifest, tokenizer } = dataset
  const start = await warmStartOf(run, dataset)
  const figures = runFigures({ run, ...start }, dataset)
  const microBatch = leastMicroBatch(peers)
  const own = { engine, device, threads, slowdown: 1, microBatch, int8: 'off' as const }
  const texts = await Promise.all(
    loaded.map(async (text) => {
      const its = runFigures({ run: text.run, ...start }, text.dataset)
      const plain = trainerSetup(text, text.dataset, its, own, start.frozen && cachedBase(start.frozen))
      const setup = await withReplaySetup(plain, text.run, { ...text.dataset, tokenizer })
      return { setup, ...(isPrivate(run) && { text: declared(text, its, new Uint8Array(1)) }) }
    }),
  )
  // Without a random nonce, the same file and text always give the same run id.
  const genesis = { ...foundRun(file, manifest, start, peerId(peers[0].name)), nonce: 'virtual' }
  const inputs = { manifest, start, engine, device, threads, microBatch, program: programVersion() }
  return {
    file,
    options,
    texts,
    run: { id: runIdOf(genesis, sha256), genesis, figures, tokenizer },
    streams: loaded.map((text) => text.dataset.stream),
    inputs,
  }
}

/** Executes the run with real gradients. */
async function compute(trial: Trial, record: TrialOptions['record']): Promise<void> {
  const { file, texts, run, options } = trial
  const { open = openTrainer, folder } = options
  const signal = AbortSignal.any([
    options.signal,
    ...trial.streams.flatMap((one) => one?.simulation.signal ?? []),
  ])
  const warn = (message: string) =>
    record({ time: timeAt(0), peer: file.peers[0].name, type: 'warning', message })
  const trainers: TrialTrainer[] = []
  try {
    for (const { setup } of texts) trainers.push(await open(setup, warn))
    const [trainer] = trainers
    const theta = await initialParameters(file.run.warmStart, run.figures.model, trainer)
    const tasks = trainers.map((one) => new RealTask(one, theta, file.run.validation.batches))
    const siteData = texts.map(({ text }, at) => text && { text, task: tasks[at] })
    const write = folder === undefined ? undefined : writerOf(trial, folder)
    introduce(file, { ...run, engine: trainer.info, record })
    await play(file, {
      figures: run.figures,
      task: tasks[0],
      siteData,
      write,
      record,
      recordFault: record,
      signal,
    })
  } finally {
    for (const trainer of trainers) await trainer.close()
    for (const stream of trial.streams) await stream?.close()
  }
}

/** Executes the run without gradients, to find out what every peer will do, and when. */
async function predict({ file, run: { figures }, options: { folder, signal } }: Trial): Promise<RunRecord[]> {
  const records: RunRecord[] = []
  const record = (one: RunRecord) => void records.push(one)
  const task = new FingerprintTask(figures.model.layout.size)
  const write =
    folder === undefined
      ? undefined
      : async (version: Version) => versionPath(runPaths(folder).checkpoints, version)
  await play(file, { figures, task, write, record, recordFault: record, signal })
  return records
}

function writerOf({ file, run }: Trial, folder: string): VirtualSwarm['write'] {
  // With the local path of the file that defines a custom model.
  const genesis = effectiveGenesis(run.genesis, file, file.run.model)
  const checkpointed = { ...run, genesis, folder: runPaths(folder).checkpoints }
  return (version, theta, loss) => writeCheckpoint(checkpointed, version, theta, loss)
}

/** The smallest micro-batch of all peers, because one engine trains for all of them. */
function leastMicroBatch(peers: readonly PeerConfig[]): number | null {
  const given = peers.flatMap(({ microBatch }) => microBatch ?? [])
  return given.length === 0 ? null : Math.min(...given)
}
