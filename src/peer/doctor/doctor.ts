// The complete examination: the machine, the swarm if one is given, and whether training would work.

import { readFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { arch, cpus, release } from 'node:os'
import { packageRoot } from '../../base/node/package-root.js'
import { packageVersion } from '../../base/node/program-version.js'
import {
  hearOwnMulticast,
  whyNoDatagrams,
  whyNotListen,
  whyNoWebRtc,
} from '../../network/reach/machine-probe.js'
import { isPrivateIp } from '../../network/reach/paths.js'
import { findForwardingRouter } from '../../network/reach/router-probe.js'
import { adapterSchema } from '../../protocol/swarmfile/adapter-schema.js'
import type { DataLayout } from '../../protocol/swarmfile/data-layout.js'
import { isExternal } from '../../protocol/swarmfile/external.js'
import type { ModelChoice } from '../../protocol/swarmfile/model-schema.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import { type RunConfig, runSchema } from '../../protocol/swarmfile/run-schema.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { trialModel, tryEngine } from '../../training/engine/checks/gpu-check.js'
import { listGpus } from '../../training/engine/gpus.js'
import { providerForGpu } from '../../training/engine/onnx/providers.js'
import { type EngineChoice, type LoadEngine, loaders } from '../../training/engine/open-engine.js'
import { requireTransformers } from '../../training/external/launches.js'
import { architectureOf } from '../../training/model/kinds.js'
import { lazy, toPretrained } from '../../training/model/pretrained/tensors.js'
import { customModelAmong } from '../checkpoints/custom-model.js'
import { fittingBits, usableMemory } from '../preflight/least-memory.js'
import { cachedBase, writeBase } from '../pretrained/base-file.js'
import { configOf } from '../pretrained/hub-model.js'
import { decoderOf, sizesIn, whyTransformersIn } from '../pretrained/pretrained.js'
import { type OnFact, problemOf, skipped, type WithProgress } from './facts.js'
import { examineSwarm, type SwarmRequest } from './swarm.js'
import { examineTraining, type TrainingRequest } from './training.js'

export interface DoctorRequest extends SwarmRequest, Omit<TrainingRequest, 'run' | 'genesis' | 'text'> {
  /** Whether to ask the router if it forwards ports. */
  readonly upnp: boolean
  readonly swarm: SwarmFile | null
  readonly corpus: string | null
  /** The columns to read, unless a run has fixed them. */
  readonly layout: DataLayout
  /** The file of the run's own model, if no swarm file names it. */
  readonly model: string | null
  /** A model to fine-tune with the run of `swarm`: a folder, or hf://OWNER/NAME. */
  readonly trained?: string
}

const trainingChecks = ['corpus', 'engine', 'memory', 'step', 'disk']
const trainedElsewhere = skipped(trainingChecks, 'the model is trained in another process, by PyTorch')

/**
 * Reports one fact after another.
 *
 * @throws UserError for invalid input, such as a relay address without a peer id
 */
export async function examine(request: DoctorRequest, tell: OnFact, watch: WithProgress): Promise<void> {
  const { swarm, corpus, addresses, relays } = request
  const asksOthers = addresses.length + relays.length > 0
  await examineMachine(request, tell, watch)
  if (!asksOthers) tell(skipped(['swarm'], 'no ticket, address or relay was given'))
  if (request.trained !== undefined && swarm !== null)
    return examineTrained(request, request.trained, swarm.run, tell, watch)
  const genesis = asksOthers ? await examineSwarm(request, tell, watch) : null
  const asked: RunConfig = genesis?.run ?? swarm?.run ?? runSchema.parse({})
  if (isExternal(asked)) return tell(trainedElsewhere)
  const places = [request.model, swarm?.run.model.module].flatMap((path) => path ?? [])
  const model = await examineModel(asked.model, places, tell)
  if (model === null) return tell(skipped(trainingChecks, 'the model is not available'))
  const layout = genesis === null || isPrivate(asked) ? request.layout : {}
  const run = { ...asked, model, data: { ...asked.data, ...layout } }
  const named = genesis?.run.data.corpus ?? swarm?.run.data.corpus ?? null
  const path = corpus ?? named
  const text = path === null ? null : { path, isGiven: corpus !== null }
  await examineTraining({ ...request, run, genesis, text }, tell, watch)
}

/** Needs only the model's configuration. The base model gets the highest precision that fits in memory. */
async function examineTrained(
  request: DoctorRequest,
  place: string,
  asked: RunConfig,
  tell: OnFact,
  watch: WithProgress,
): Promise<void> {
  const sizes = await watch(`looking for ${place}`, async () => {
    const config = await configOf(place)
    const why = whyTransformersIn(config, place)
    if (why === null) return sizesIn(config, place)
    requireTransformers(`${why}, so transformers has to train it`)
    return void tell(trainedElsewhere)
  }).catch((error) =>
    tell({ about: 'unreadable', name: 'model', problem: problemOf(error, 'check the name') }),
  )
  if (sizes === undefined) return
  const { choice: model, vocabulary } = sizes
  const usual = asked.adapter ?? adapterSchema.parse({})
  const baseBits = fittingBits(decoderOf(model, vocabulary), usual, usableMemory(request.maxMemory)) ?? 4
  tell({ about: 'trained-model', place, parameters: architectureOf(model, sizes).layout.size, baseBits })
  const run = { ...asked, model, adapter: { ...usual, baseBits } }
  const text = request.corpus === null ? null : { path: request.corpus, isGiven: true }
  await examineTraining({ ...request, run, genesis: null, text, vocabulary }, tell, watch)
}

/**
 * The model with the path of its file on this machine; null if it cannot be used.
 *
 * @param places paths given by this machine's user
 */
export async function examineModel(
  model: ModelChoice,
  places: readonly string[],
  tell: OnFact,
): Promise<ModelChoice | null> {
  if (model.module === undefined) return model
  try {
    const placed = await customModelAmong(places, model)
    tell({ about: 'model', path: placed.module ?? model.module, problem: null })
    return placed
  } catch (error) {
    const problem = problemOf(error, 'give the path of its file with --model')
    tell({ about: 'model', path: model.module, problem })
    return null
  }
}

/** TensorFlow comes last, as it never frees the GPU's memory. */
const engines = ['torch', 'onnx-cuda', 'onnx-webgpu', 'tensorflow'] as const

/** Examines the machine's GPU. Without a visible GPU, only an engine that is asked for by name is tried. */
export async function examineGpu(
  { engine: asked, device, threads }: EngineChoice,
  tell: OnFact,
  watch: WithProgress,
) {
  const hasGpu = providerForGpu() !== null
  const system = `skein ${packageVersion()}, Node ${process.versions.node}, ${process.platform} ${release()} on ${arch()}, ${cpus()[0]?.model.trim()}`
  tell({ about: 'gpu-machine', system, hasGpu, nvidia: listGpus() })
  for (const engine of engines.filter((name) => name === asked || (asked === 'auto' && hasGpu))) {
    const trial = await watch(`trying ${engine}`, () =>
      tryWithBase(loaders[engine], { engine, device, threads, ...(device === null && { devices: 'idle' }) }),
    ).catch((error) =>
      problemOf(error, `send in this output with the issue form "GPU report" in skein's repository`),
    )
    tell({ about: 'gpu-engine', engine, trial })
  }
}

export async function tryWithBase(load: LoadEngine, choice: EngineChoice, model = trialModel()) {
  const adapter = adapterSchema.parse({})
  const tensors = toPretrained(model.initial(1), model.decoder).map(lazy)
  const base = cachedBase(await writeBase(tensors, model.decoder, adapter.baseBits))
  // Windows keeps a file that an engine has mapped. The next examination writes the same one.
  return tryEngine(load, choice, model, { adapter, base }).finally(() => rm(base).catch(() => {}))
}

/** Examines what a peer would use on this machine: Node, clock, WebRTC, ports and multicast. */
async function examineMachine(
  { listen, upnp, staysHere }: DoctorRequest,
  tell: OnFact,
  watch: WithProgress,
): Promise<void> {
  tell({ about: 'node', version: process.versions.node, least: minimumNode() })
  tell({ about: 'clock', nowMs: Date.now() })
  tell({ about: 'webrtc', reason: await watch('loading WebRTC', whyNoWebRtc) })
  for (const address of listen) tell({ about: 'listen', address, reason: await whyNotListen(address) })
  tell({ about: 'datagrams', reason: await whyNoDatagrams() })
  const heard = await watch('listening for multicast', () => hearOwnMulticast(staysHere))
  tell({ about: 'mdns', heard, staysHere })
  if (upnp) {
    const found = await watch('asking the router', findForwardingRouter)
    tell({ about: 'upnp', found, isPrivate: 'outside' in found && isPrivateIp(found.outside) })
  }
}

/** The oldest Node version that the package supports. */
function minimumNode(): string {
  const text = readFileSync(new URL('package.json', packageRoot), 'utf8')
  return (JSON.parse(text) as { engines: { node: string } }).engines.node.replace(/^>=/, '')
}
