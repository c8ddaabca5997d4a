// The compiled GPU engine.

import { viewOf } from '../../../protocol/vectors/layout.js'
import { textOf } from '../../model/architecture.js'
import type { Model } from '../../model/model.js'
import type { InnerOptions } from '../../model/muon.js'
import type { BatchProgram, BatchShape, Engine, InferenceSession, Measures } from '../engine.js'
import { jointCache } from '../generation/lane-cache.js'
import type { TextReader } from '../generation/text-reader.js'
import { meanOverParts } from '../memory/micro-batches.js'
import { deviceOf } from './device.js'
import { copyOf, DevicePrograms, floats, fresh, named, type Tensors } from './device-programs.js'
import { DeviceTraining } from './device-training.js'
import { fetchesOf, measuresOf } from './measures.js'
import { baseReader, batchReader, textReader } from './reading.js'
import { loadRuntime, type Provider } from './runtime.js'
import { modelFor, webgpuFeatures, widensHalves } from './targets.js'

/**
 * @param device index of one of several GPUs, for CUDA
 * @param microBatch maximum number of sequences processed at once
 */
export async function deviceEngine(
  provider: Provider,
  model: Model,
  options: InnerOptions,
  device: number,
  microBatch = Number.POSITIVE_INFINITY,
): Promise<Engine> {
  if (provider === 'webgpu' && model.base !== undefined) webgpuFeatures.hasHalves ??= await widensHalves()
  const programs = new DevicePrograms(
    await loadRuntime(),
    provider,
    device,
    modelFor(provider, model),
    options,
    microBatch,
  )
  return {
    name: `onnx-${provider}`,
    reason: provider === 'cuda' ? `GPU ${device}` : '',
    // The GPU does the work; this thread only controls it.
    threads: 1,
    release: () => deviceOf(provider, device).release(),
    train: (theta, inner) => new DeviceTraining(programs, theta, inner),
    infer: (theta) => new DeviceInference(programs, theta),
    readBase: (lanes, slots) => baseReader(programs, lanes, jointCache(textOf(model).memory, lanes, slots)),
  }
}

/** Evaluation and generation on a GPU. The parameters are copied there once, as separate tensors. */
export class DeviceInference implements InferenceSession {
  readonly #leaves: Promise<Tensors>
  #reader: TextReader | null = null

  constructor(
    private readonly programs: DevicePrograms,
    theta: Float32Array,
  ) {
    this.#leaves = this.#upload(theta)
    // A failure is reported when the parameters are used.
    this.#leaves.catch(() => {})
  }

  evaluate(tokens: Int32Array): Promise<Measures> {
    const { model, microBatch } = this.programs
    return meanOverParts(tokens, model, microBatch, async (part) => {
      const ids = this.programs.idsFor('evaluation', part, tokens)
      const program = await this.programs.evaluation(ids.dims[0])
      const feeds = { ...(await this.#leaves), tokens: ids }
      return measuresOf(await program.run(feeds, fetchesOf(model)))
    })
  }

  nextLogits(tokens: readonly number[]): Promise<Float32Array> {
    this.#reader ??= textReader(this.programs, async (rows) => {
      return { program: await this.programs.reading(rows), leaves: await this.#leaves }
    })
    return this.#reader.nextLogits(tokens)
  }

  async compileBatch(shape: BatchShape): Promise<BatchProgram> {
    const leaves = await this.#leaves
    return batchReader(this.programs, shape, () => leaves)
  }

  dispose(): void {
    const free = (leaves: Tensors) => {
      for (const tensor of Object.values(leaves)) tensor.dispose()
    }
    this.#leaves.then(free, () => {})
  }

  async #upload(theta: Float32Array): Promise<Tensors> {
    const { runtime, model, isResident } = this.programs
    const { tensors } = model.layout
    const values = Float32Array.from(theta)
    const leaves = tensors.map((tensor) => floats(runtime, viewOf(values, tensor), tensor.shape))
    const names = tensors.map(({ name }) => name)
    if (!isResident) return named(names, leaves)
    const program = await this.programs.upload()
    const outputs = await program.run(named(names, leaves), fresh(names.map(copyOf)))
    return Object.fromEntries(names.map((name) => [name, outputs[copyOf(name)]]))
  }
}
