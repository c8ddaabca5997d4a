// The compiled GPU engine.

import type { Model } from '../../model/model.js'
import type { InnerOptions } from '../../model/muon.js'
import type { Engine } from '../engine.js'
import { DeviceInference } from './device-inference.js'
import { DevicePrograms } from './device-programs.js'
import { DeviceTraining } from './device-training.js'
import { baseReader } from './reading.js'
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
    train: (theta, inner) => new DeviceTraining(programs, theta, inner),
    infer: (theta) => new DeviceInference(programs, theta),
    readBase: (lanes, slots) => baseReader(programs, lanes, slots),
  }
}
