// The complete examination: the machine, the swarm if one is given, and whether training would work.

import type { RunId } from '../../base/ids.js'
import { adapterSchema } from '../../protocol/swarmfile/adapter-schema.js'
import type { DataLayout } from '../../protocol/swarmfile/data-layout.js'
import { isExternal } from '../../protocol/swarmfile/external.js'
import type { ModelChoice } from '../../protocol/swarmfile/model-schema.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import { type RunConfig, runSchema } from '../../protocol/swarmfile/run-schema.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import type { Invitation } from '../../protocol/wire/certificates.js'
import { requireTransformers } from '../../training/external/launches.js'
import { architectureOf } from '../../training/model/kinds.js'
import { customModelAmong } from '../checkpoints/custom-model.js'
import { fittingBits, usableMemory } from '../least-memory.js'
import { configOf } from '../pretrained/hub-model.js'
import { decoderOf, foreignTypeIn, sizesIn } from '../pretrained/pretrained.js'
import { type OnFact, problemOf, type WithProgress } from './facts.js'
import { examineMachine, type MachineRequest } from './machine.js'
import { examineSwarm } from './swarm.js'
import { examineTraining } from './training.js'

export { examineGpu } from './gpu.js'

export interface DoctorRequest extends MachineRequest {
  readonly swarm: SwarmFile | null
  /** Addresses of members of the run, from a ticket or given directly. */
  readonly addresses: readonly string[]
  readonly run: RunId | null
  readonly invitation: Invitation | null
  readonly relays: readonly string[]
  readonly psk: Uint8Array | null
  readonly corpus: string | null
  /** The columns to read, unless a run has fixed them. */
  readonly layout: DataLayout
  /** The file of the run's own model, if no swarm file names it. */
  readonly model: string | null
  readonly folder: string
  readonly engine: string
  readonly device: number | null
  readonly threads: number
  readonly microBatch: number | null
  /** In bytes. */
  readonly maxMemory: number | null
  /** A model to fine-tune with the run of `swarm`: a folder, or hf://OWNER/NAME. */
  readonly trained?: string
  readonly log: (line: string) => void
}

/**
 * Reports one fact after another.
 *
 * @throws UserError for invalid input, such as a relay address without a peer id
 */
export async function examine(request: DoctorRequest, tell: OnFact, watch: WithProgress): Promise<void> {
  const { swarm, corpus } = request
  await examineMachine(request, tell, watch)
  if (!asksOthers(request))
    tell({
      about: 'skipped',
      names: ['swarm'],
      why: 'no ticket, address or relay was given',
    })
  if (request.trained !== undefined && swarm !== null)
    return examineTrained(request, request.trained, swarm.run, tell, watch)
  const genesis = asksOthers(request) ? await examineSwarm(request, tell, watch) : null
  const asked: RunConfig = genesis?.run ?? swarm?.run ?? runSchema.parse({})
  if (isExternal(asked)) return tellExternal(tell)
  const places = [request.model, swarm?.run.model.module].flatMap((path) => path ?? [])
  const model = await examineModel(asked.model, places, tell)
  if (model === null)
    return tell({
      about: 'skipped',
      names: ['corpus', 'engine', 'memory', 'step', 'disk'],
      why: 'the model is not available',
    })
  const layout = genesis === null || isPrivate(asked) ? request.layout : {}
  const run = { ...asked, model, data: { ...asked.data, ...layout } }
  const named = genesis?.run.data.corpus ?? swarm?.run.data.corpus ?? null
  const path = corpus ?? named
  const text = path === null ? null : { path, isGiven: corpus !== null }
  await examineTraining({ ...request, run, genesis, text }, tell, watch)
}

/** Needs only the model's configuration. Its base gets the most bits that leave room for the rest. */
async function examineTrained(
  request: DoctorRequest,
  place: string,
  asked: RunConfig,
  tell: OnFact,
  watch: WithProgress,
): Promise<void> {
  const sizes = await watch(`looking for ${place}`, async () => {
    const config = await configOf(place)
    const type = foreignTypeIn(config, place)
    if (type === null) return sizesIn(config, place)
    requireTransformers(`skein does not implement the architecture ${type}, so transformers has to train it`)
    return tellExternal(tell)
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

const tellExternal = (tell: OnFact): undefined =>
  void tell({
    about: 'skipped',
    names: ['corpus', 'engine', 'memory', 'step', 'disk'],
    why: 'the model is trained in another process, by PyTorch',
  })

const asksOthers = ({ addresses, relays }: DoctorRequest): boolean => addresses.length + relays.length > 0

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
    tell({
      about: 'model',
      path: model.module,
      problem: problemOf(error, 'give the path of its file with --model'),
    })
    return null
  }
}
