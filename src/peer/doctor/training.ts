// Checks whether this machine could train: the text, the engine, its memory needs and speed, and the disk.

import { rm, stat, truncate } from 'node:fs/promises'
import { join } from 'node:path'
import { temporaryPath } from '../../base/node/write-aside.js'
import { sum } from '../../base/statistics.js'
import { tokensFrom } from '../../base/tokens.js'
import { builtinName, isTooLarge } from '../../data/corpus/corpus.js'
import { hubDataset, silentListener } from '../../data/corpus/source.js'
import { writeToCache } from '../../data/hub/cache.js'
import { isHubReference } from '../../data/hub/reference.js'
import { openTokenizer } from '../../data/tokenizers/open-tokenizer.js'
import { needsWide } from '../../data/tokenizers/tokenizer.js'
import { supportsMuon as isDecoder } from '../../protocol/inner/muon-work.js'
import { allocateRecords } from '../../protocol/inner/sample-records.js'
import type { CorpusSummary } from '../../protocol/ports/corpus-summary.js'
import type { Adapted, EngineInfo, Trainer, TrainerSetup } from '../../protocol/ports/trainer.js'
import type { Genesis } from '../../protocol/swarmfile/genesis.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { openTrainer } from '../../training/engine/threads/thread-trainer.js'
import { baseBytes, baseLayout } from '../../training/model/adapters/base-layout.js'
import { isOfLanguage, predictionsOf } from '../../training/model/config.js'
import { architectureOf, type DataShape } from '../../training/model/kinds.js'
import { checkDataset } from '../dataset/check-dataset.js'
import { loadDataset } from '../dataset/load-dataset.js'
import { noOwnText } from '../dataset/site-dataset.js'
import { blockCacheBytes } from '../dataset/stream/block-cache.js'
import { isMissingHere } from '../join/local-text.js'
import { basesFolder } from '../pretrained/base-file.js'
import { decoderOf } from '../pretrained/pretrained.js'
import { besideTrainer, microBatchLimit } from '../setup.js'
import { textsBeside } from '../store/run-paths.js'
import { spaceIn, storedBy } from './disk.js'
import { isProblem, type OnFact, type Problem, problemOf, skipped, type WithProgress } from './facts.js'

/** An engine that has not taken a few steps within this time is too slow to be of use. */
const CALIBRATION_MS = 120_000

export interface TrainingRequest {
  /** The configuration to be trained. */
  readonly run: RunConfig
  /** The run's genesis; null if no member provided it. */
  readonly genesis: Genesis | null
  /** The given text, or else the one that the run names; null if no text has to be read. */
  readonly text: { readonly path: string; readonly isGiven: boolean } | null
  readonly engine: string
  readonly device: number | null
  readonly devices?: TrainerSetup['devices']
  readonly threads: number
  readonly microBatch: number | null
  /** The user's limit on memory, in bytes. */
  readonly maxMemory: number | null
  /** That of a trained model, whose tokenizer is not here. */
  readonly vocabulary?: number
  /** The folder in which the run would be stored. */
  readonly folder: string
}

export async function examineTraining(
  request: TrainingRequest,
  tell: OnFact,
  watch: WithProgress,
): Promise<void> {
  const { tokens, data } = await examineCorpus(request, tell, watch)
  const { folder, run, vocabulary } = request
  const shape = vocabulary === undefined ? (data ?? (await builtinData(request))) : { vocabulary }
  let base = 0
  const parameters = await withBlankBase(run, shape.vocabulary, async (adapted) => {
    if (adapted !== undefined) base = (await stat(adapted.base)).size
    return examineEngine({ ...calibrationSetup(request, shape), adapted }, tell, watch)
  })
  const space = await spaceIn(folder)
  const stored = [
    ...storedBy(run, parameters ?? 0),
    { what: 'the tokens of the dataset', bytes: 2 * tokens },
    { what: 'the base in the cache', bytes: base },
  ]
  const neededBytes = sum(stored.map(({ bytes }) => bytes))
  const keeps = stored.flatMap(({ what, bytes }) => (bytes > 0 ? what : [])).join(', ')
  tell({ about: 'disk', folder, space: isProblem(space) ? space : { ...space, neededBytes, keeps } })
}

/**
 * Lets the engine be tried without the run's own data. Falls back to bytes if the tokenizer cannot be read,
 * which has been reported already.
 */
const builtinData = async ({ run }: TrainingRequest): Promise<DataShape> =>
  isOfLanguage(run.model)
    ? openTokenizer(run.data.tokenizer).catch(() => openTokenizer('byte'))
    : (await loadDataset(run, builtinName)).tokens

/** The tokens of two bytes that fill the cache of a streamed dataset. */
const cachedTokens = blockCacheBytes / 2

interface Corpus {
  /** The number of tokens that would be stored. */
  readonly tokens: number
  /** The shape of the dataset; null if nothing is known about it. */
  readonly data: DataShape | null
}

export async function examineCorpus(
  { run, genesis, text, folder }: Pick<TrainingRequest, 'run' | 'genesis' | 'text' | 'folder'>,
  tell: OnFact,
  watch: WithProgress,
): Promise<Corpus> {
  const known = genesis?.data ?? null
  const skip = (why: string, tokens = 0): Corpus => {
    tell(skipped(['corpus'], why))
    return { tokens, data: known }
  }
  if (text === null) return skip('no dataset was given; name one with --corpus or in a swarm file')
  const isOwn = isPrivate(run)
  const isMissing = known !== null && !text.isGiven && isMissingHere(text.path)
  try {
    if (isOwn && isMissing) throw noOwnText()
    if (known?.stream !== undefined)
      return skip('the dataset is streamed, and is looked for when this peer joins', cachedTokens)
    if (isMissing) {
      const tokens = known.trainTokens + known.heldOutTokens
      tell({ about: 'corpus', state: { kind: 'from-members', tokens } })
      return { tokens, data: known }
    }
    if (isHubReference(text.path)) {
      const lookUp = () => hubDataset(text.path, silentListener, run.data)
      const { train, heldOut } = await watch('looking up the dataset', lookUp)
      const megabytes = sum([...train, ...heldOut].map(({ bytes }) => bytes)) / 1e6
      const exists = `${text.path} exists; its ${megabytes.toFixed(1)} MB will be fetched`
      return isTooLarge(train)
        ? skip(`${exists} only as far as training needs them`, cachedTokens)
        : skip(`${exists} when the peer starts`)
    }
    if (known?.tokenizer !== undefined)
      return skip("the run's tokenizer is fetched from members when this peer joins")
    const looks: CorpusSummary[] = []
    const listener = { ...silentListener, found: (look: CorpusSummary) => looks.push(look) }
    const dataset = await watch('reading the dataset', () =>
      loadDataset(run, text.path, listener, {
        packing: isOwn ? undefined : known?.packing,
        texts: textsBeside(join(folder, 'run')),
        mayStream: genesis === null && !isOwn,
      }),
    )
    if (genesis !== null && !isOwn) checkDataset(dataset, genesis)
    const { stream, ...data } = dataset.tokens
    tell({
      about: 'corpus',
      state: {
        kind: 'read',
        source: dataset.source,
        trainTokens: dataset.manifest.stream?.tokens ?? data.train.length,
        heldOutTokens: data.heldOut.length,
        look: looks.at(-1) ?? null,
      },
    })
    return { tokens: stream === undefined ? 0 : cachedTokens, data }
  } catch (error) {
    const problem = problemOf(error, 'choose another dataset with --corpus')
    tell({ about: 'corpus', state: { kind: 'wrong', problem } })
    return { tokens: 0, data: known }
  }
}

/** The model's parameter count; null if no engine could open it. */
async function examineEngine(setup: TrainerSetup, tell: OnFact, watch: WithProgress): Promise<number | null> {
  const warnings: string[] = []
  let trainer: Trainer
  try {
    const open = () => openTrainer(setup, (warning) => warnings.push(warning))
    trainer = await watch('trying engines', open)
  } catch (error) {
    tell({ about: 'engine', engine: problemOf(error, 'choose another engine with --engine') })
    return null
  }
  try {
    const { name, reason, threads, parameters, memory, idleGpu } = trainer.info
    tell({ about: 'engine', engine: { name, reason, threads, parameters, warnings, idleGpu } })
    if (memory !== undefined) tell({ about: 'memory', plan: memory })
    const isShort = memory !== undefined && memory.available !== null && memory.total > memory.available
    if (isShort) tell(skipped(['step'], 'there is not enough memory'))
    else {
      const stepsPerSecond = await watch('timing a training step', () =>
        isSlow(setup, trainer.info) ? estimatedSpeed(setup, trainer.info) : measuredSpeed(trainer),
      )
      const { model, inner } = setup
      const tokens = isOfLanguage(model) ? inner.batch * predictionsOf(model) : undefined
      tell({ about: 'step', stepsPerSecond, batch: inner.batch, tokens })
    }
    return parameters
  } finally {
    await trainer.close()
  }
}

const TIMED_LAYERS = 2
/** A CPU needs about half a minute for a step with this product of parameters and tokens. */
const maxTimedWork = 3e11

const isSlow = ({ adapted, model, inner }: TrainerSetup, { parameters, isOnGpu }: EngineInfo): boolean =>
  adapted !== undefined ||
  (!isOnGpu && isDecoder(model) && parameters * inner.batch * predictionsOf(model) > maxTimedWork)

/** A whole step of a large model would take minutes. So one row is timed on its first layers. */
async function estimatedSpeed(setup: TrainerSetup, { name, memory }: EngineInfo): Promise<number | Problem> {
  const { model, inner, tokens } = setup
  const layers = Math.min(TIMED_LAYERS, decoderOf(model, tokens.vocabulary).config.layers)
  const shallow = { ...model, layers }
  const [some, all] = [shallow, model].map((one) => architectureOf(one, tokens).layout.size)
  const trainer = await openTrainer(
    { ...setup, engine: name, model: shallow, inner: { ...inner, batch: 1 } },
    () => {},
  )
  const speed = await measuredSpeed(trainer).finally(() => trainer.close())
  // Two passes through the model, or three.
  return isProblem(speed) ? speed : ((speed * some) / all / inner.batch) * (memory?.recomputes ? 2 / 3 : 1)
}

async function measuredSpeed(trainer: Trainer): Promise<number | Problem> {
  const remedy = 'choose a smaller model or batch size, or another engine with --engine'
  const what = `the engine took no step within ${CALIBRATION_MS / 1000} s`
  const timeout = Promise.withResolvers<Problem>()
  const timer = setTimeout(timeout.resolve, CALIBRATION_MS, { what, remedy })
  return Promise.race([timeout.promise, trainer.initial().then((theta) => trainer.calibrate(theta))])
    .catch((error) => problemOf(error, remedy))
    .finally(() => clearTimeout(timer))
}

/** Uses made-up tokens, because a step's speed does not depend on them. */
function calibrationSetup(
  { run, engine, device, devices, threads, microBatch, maxMemory }: TrainingRequest,
  { vocabulary, sample }: DataShape,
): TrainerSetup {
  const model = architectureOf(run.model, { vocabulary, sample }, run.adapter)
  const { rowLength } = model
  const made = (rows: number) =>
    sample === undefined
      ? tokensFrom(
          needsWide(vocabulary),
          Array.from({ length: rows * rowLength }, (_, i) => i % vocabulary),
        )
      : allocateRecords(rows, rowLength)
  return {
    model: run.model,
    inner: run.inner,
    seed: run.seed,
    tokens: { train: made(4 * run.inner.batch), heldOut: made(run.inner.batch), vocabulary, sample },
    shards: 1,
    scheduleSteps: [1_000],
    engine,
    device,
    devices,
    threads,
    slowdown: 1,
    ...microBatchLimit(model, microBatch),
    maxMemory: maxMemory ?? undefined,
    beside: besideTrainer(model, run),
  }
}

/** Speed and memory do not depend on the weights, so the base is a file of zeros, which most disks do not store. */
export async function withBlankBase<Result>(
  { model, adapter }: RunConfig,
  vocabulary: number,
  use: (adapted?: Adapted) => Promise<Result>,
): Promise<Result> {
  if (adapter === undefined) return use()
  // The temporary folder may be a tmpfs, which allocates the holes that are read through a mapping.
  const base = temporaryPath(join(basesFolder(), 'blank'))
  await writeToCache(base, '')
  try {
    await truncate(base, baseBytes(baseLayout(decoderOf(model, vocabulary), adapter.baseBits)))
    return await use({ adapter, base })
  } finally {
    await rm(base, { force: true })
  }
}
