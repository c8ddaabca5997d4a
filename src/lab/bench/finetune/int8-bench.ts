// Takes the same steps of a fine-tune in float32 and in int8, in turns, and compares their times and gradients.
import { cosineSimilarity } from '../../../base/statistics.js'
import { UserError } from '../../../base/user-error.js'
import { copyOf } from '../../../base/vectors.js'
import { initialParameters, warmStartOf } from '../../../peer/checkpoints/warm-start.js'
import { cachedBase } from '../../../peer/pretrained/base-file.js'
import { runFigures, trainerSetup, withReplaySetup } from '../../../peer/setup.js'
import type { ReplaySample } from '../../../protocol/inner/packed-row.js'
import type { Trainer, TrainerSetup } from '../../../protocol/ports/trainer.js'
import type { SwarmFile } from '../../../protocol/swarmfile/schema.js'
import { LANES } from '../../../training/engine/generation/lanes.js'
import { int8FileOf } from '../../../training/engine/int8/int8-file.js'
import { exactRange } from '../../../training/engine/int8/processor-check.js'
import { dataOf } from '../../../training/engine/local-trainer.js'
import { openTrainer } from '../../../training/engine/threads/thread-trainer.js'
import { trainedModel } from '../../../training/model/models.js'
import { loadTexts } from '../../experiments/texts.js'
import { type BenchResult, packageVersion, thisMachine } from '../result.js'
import { type ProfileRow, profileGradient } from './step-profile.js'

export interface Int8Job {
  readonly file: SwarmFile
  readonly corpus: string
  readonly steps: number
  readonly profile: boolean
}

export interface Int8Result extends BenchResult<Int8Row> {
  readonly profile?: readonly ProfileRow[]
}

/** The seconds are processor time. */
type Measured = Readonly<Record<'seconds' | 'loss', number>>

export interface Int8Row {
  readonly step: number
  readonly float32: Measured
  readonly int8: Measured
  /** Between the two gradients. */
  readonly cosine: number
}

/** @param say told what happens next @throws UserError if a peer would not use int8 here */
export async function measureInt8(
  { file, corpus, steps, profile }: Int8Job,
  say: (what: string) => void,
): Promise<Int8Result> {
  const [{ run, dataset }] = await loadTexts(file, corpus)
  const start = await warmStartOf(run, dataset)
  const figures = runFigures({ run, ...start }, dataset)
  const options = { engine: 'onnx-cpu', device: null, threads: 1, slowdown: 1, microBatch: null }
  const plain = trainerSetup({ run }, dataset, figures, options, start.frozen && cachedBase(start.frozen))
  const { replay, ...setup } = await withReplaySetup(plain, run, dataset)
  await using trainers = new AsyncDisposableStack()
  const open = async (int8: boolean) => {
    say(`preparing ${int8 ? 'int8' : 'float32'} ...`)
    const few = replay && { ...replay, scripts: [{ ...replay.scripts[0], count: LANES }] }
    // Without momentum, the first moment is the last gradient.
    const trainer = await openTrainer(
      { ...setup, int8, replay: few, inner: { ...setup.inner, beta1: 0 } },
      say,
    )
    return trainers.adopt(trainer, () => trainer.close())
  }
  const fast = await open(true)
  if (fast.info.memory?.int8 === undefined)
    throw new UserError(
      'engine',
      `a peer would not use int8 for this model (${fast.info.remarks?.join('; ') || 'it is too small, or has no adapters'})`,
      'try another model with --from',
    )
  const replayed = await fast.prepareReplay?.(() => {})
  const exact = await open(false)
  await exact.prepareReplay?.(() => {}, replayed)
  const theta = await initialParameters(run.warmStart, figures.model, exact)
  const rows: Int8Row[] = []
  // Step 0 compiles the programs.
  for (let step = 0; step <= steps; step++) {
    say(step === 0 ? 'warming up ...' : `step ${step} of ${steps} ...`)
    const { gradient: a, ...float32 } = await takeStep(exact, theta, step)
    const { gradient: b, ...int8 } = await takeStep(fast, theta, step)
    if (step > 0) rows.push({ step, float32, int8, cosine: cosineSimilarity(a, b) })
  }
  const machine = thisMachine({ onnxruntime: packageVersion('onnxruntime-node'), torch: null })
  if (!profile) return { bench: 'int8', machine, rows }
  await trainers.disposeAsync()
  say('profiling ...')
  return {
    bench: 'int8',
    machine,
    rows,
    profile: await profileFirstRow({ ...setup, replay }, theta, replayed),
  }
}

async function profileFirstRow(
  setup: TrainerSetup,
  theta: Float32Array,
  replayed: readonly ReplaySample[] = [],
): Promise<ProfileRow[]> {
  const model = trainedModel(setup)
  const int8 = await int8FileOf(model.base!, (await exactRange())!)
  const batch = dataOf(model, setup, () => replayed).batch(setup.inner.batch, 0, setup.shards, 1, setup.seed)
  return profileGradient({ ...model, int8 }, theta, batch.slice(0, model.rowLength))
}

async function takeStep(trainer: Trainer, theta: Float32Array, position: number) {
  const before = process.cpuUsage()
  let seconds = 0
  const { inner, meanLoss } = await trainer.train({ theta, shard: 0, position, steps: 1 }, () => {
    const { user, system } = process.cpuUsage(before)
    seconds = (user + system) / 1e6
  })
  return { seconds, loss: meanLoss, gradient: await copyOf(inner.m) }
}
