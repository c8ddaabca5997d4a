// Small trials for the tests, with a model that takes a millisecond or two per step.
import type { Hash } from '../../../src/base/ids.js'
import { runTrial, type TrialOptions } from '../../../src/lab/experiments/trial.js'
import type { TrainerSetup } from '../../../src/protocol/ports/trainer.js'
import type { RunRecord } from '../../../src/protocol/records.js'
import { parseSwarmFile } from '../../../src/protocol/swarmfile/parse.js'
import type { Engine } from '../../../src/training/engine/engine.js'
import { EngineInUse } from '../../../src/training/engine/engine-in-use.js'
import { LocalTrainer } from '../../../src/training/engine/local-trainer.js'
import { openPlanned } from '../../../src/training/engine/open-engine.js'
import { loadCustomModel } from '../../../src/training/model/custom/load.js'
import type { Model } from '../../../src/training/model/model.js'
import { modelOf } from '../../../src/training/model/models.js'

/**
 * Four unequal peers in two clusters, for eight versions. The corpus can be any text that loads
 * faster than stories are generated.
 */
export const four = `
name: four
run:
  recipe: off
  model: { preset: nano, width: 16, context: 16, layers: 1 }
  data: { corpus: 'src/protocol/outer/*.ts' }
  inner: { batch: 4, learningRate: 0.01, warmupSteps: 2, scheduleSteps: 200 }
  outer: { bufferSize: 4, momentum: 0.5 }
  localSteps: 6
  startPeers: 4
  validation: { everyVersions: 4, batches: 2 }
  stop: { versions: 8 }
clusters: [{ name: north }, { name: south }]
devices: { count: 4, secondsPerStep: [1, 1, 2, 3] }
`

const uncontrolled = { isAborted: () => false, sleep: () => {} }

/**
 * Trials that train in this thread, because starting a thread and compiling a model would
 * take longer than the trials.
 */
export class Trials {
  readonly #engines = new Map<string, Promise<Engine>>()

  /** All records of a trial. @param changes assignments as for `--set` */
  async records(...trial: Parameters<Trials['run']>): Promise<RunRecord[]> {
    return (await this.run(...trial)).records
  }

  async run(
    text: string,
    changes: readonly string[] = [],
    options: Partial<TrialOptions> = {},
  ): Promise<{ records: RunRecord[]; fingerprint: Hash | null }> {
    const records: RunRecord[] = []
    const { signal } = new AbortController()
    const record = (one: RunRecord) => void records.push(one)
    const file = parseSwarmFile(text, 'test.yaml', changes)
    const { open } = this
    const fingerprint = await runTrial(file, {
      engine: 'onnx-cpu',
      threads: 1,
      open,
      record,
      signal,
      ...options,
    })
    return { records, fingerprint }
  }

  readonly open: TrialOptions['open'] = async (setup) => {
    await loadCustomModel(setup.model)
    const model = modelOf(setup.model, setup.tokens)
    const engine = await this.#engineFor(setup, model)
    const noOther = () => Promise.reject(new Error('there is no other engine'))
    const trainer = new LocalTrainer(new EngineInUse(engine, noOther, () => {}), model, setup)
    const { name, reason, threads } = engine
    return {
      info: { name, reason, threads, parameters: model.layout.size },
      initial: async () => trainer.initial(),
      restore: async (inner) => trainer.restore(inner),
      train: (round, onStep) => trainer.train(round, { ...uncontrolled, onStep }),
      evaluate: (theta, batches) => trainer.evaluate(theta, batches),
      close: async () => {},
    }
  }

  /** Trainers are shared by all trials of a model, so that it is compiled only once. */
  #engineFor(
    { engine, device, threads, inner, microBatch, ...data }: TrainerSetup,
    model: Model,
  ): Promise<Engine> {
    const { method, weightDecay, beta1, beta2, epsilon, clip, batch } = inner
    const options = { method, weightDecay, beta1, beta2, epsilon, clip }
    const { vocabulary, sample } = data.tokens
    const key = JSON.stringify([data.model, vocabulary, sample, options, batch, microBatch])
    const opened =
      this.#engines.get(key) ??
      openPlanned({ engine, device, threads }, { model, options, batch, microBatch })
    this.#engines.set(key, opened)
    return opened
  }
}
