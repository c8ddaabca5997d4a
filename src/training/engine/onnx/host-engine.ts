// The compiled CPU engine. Its state is in this process's memory, where programs and kernels update it.

import type { Model } from '../../model/model.js'
import { type InnerOptions, muonPart } from '../../model/muon.js'
import type { Engine } from '../engine.js'
import { FlatBuffers } from './flat-buffers.js'
import { compileFlatKernels } from './flat-kernels.js'
import { HostInference } from './host-inference.js'
import { HostPrograms } from './host-programs.js'
import { buffersFor, HostTraining } from './host-training.js'
import { baseReader } from './reading.js'
import { loadRuntime } from './runtime.js'

/**
 * @param microBatch maximum number of rows processed at once
 * @throws UserError if ONNX Runtime fails to load
 */
export async function hostEngine(
  model: Model,
  options: InnerOptions,
  threads: number,
  microBatch = Number.POSITIVE_INFINITY,
): Promise<Engine> {
  const count = buffersFor(microBatch)
  const muon = muonPart(model, options)
  const cuts = muon === null ? [] : [muon.first, muon.end]
  const programs = new HostPrograms(await loadRuntime(), model, threads, microBatch, muon)
  const kernels = await compileFlatKernels()
  // Buffers are reused by the next round: they are large, and the system has already allocated their pages.
  const free: FlatBuffers[] = []
  return {
    name: 'onnx-cpu',
    reason: '',
    threads,
    train: (theta, inner) => {
      const buffers = free.pop() ?? new FlatBuffers(model.layout, count, kernels, cuts)
      return new HostTraining(programs, options, buffers, (given) => free.push(given), theta, inner)
    },
    stateOf: (session) => (session as HostTraining).state,
    infer: (theta) => new HostInference(programs, theta),
    readBase: (lanes, slots) => baseReader(programs, lanes, slots),
  }
}
