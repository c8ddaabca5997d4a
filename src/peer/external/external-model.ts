// Starts the program that trains a peer's model, and makes sure that this model is the run's.

import { join } from 'node:path'
import { hash } from '../../base/ids.js'
import { contentName, nameOfFile } from '../../base/node/content-name.js'
import { UserError } from '../../base/user-error.js'
import { isLoop } from '../../protocol/swarmfile/external.js'
import type { Genesis, Start } from '../../protocol/swarmfile/genesis.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { loopLaunch, requireTransformers, trainerLaunch } from '../../training/external/launches.js'
import { type Launch, logOf, TrainerProgram } from '../../training/external/program.js'
import {
  sizesOfTensors,
  type Tensors,
  tensorDifference,
  tensorsSchema,
} from '../../training/model/external.js'
import { baseModelIn } from '../checkpoints/origin.js'
import { corpusReports } from '../dataset/corpus-reports.js'
import { bytesNamed, type CorpusFetch, fetchFromMembers } from '../dataset/fetched-corpus.js'
import { clusterInterfaces } from '../join/team-key.js'
import { withNotices } from '../notices.js'
import type { PeerOptions } from '../options/peer-options.js'
import { checkCapacity } from '../preflight/capacity.js'
import { ensureLocalModel, publicAddress } from '../pretrained/hub-model.js'
import { isPretrained } from '../pretrained/pretrained.js'
import type { Reporter } from '../reporter.js'
import { writeFileAtomically } from '../store/atomic.js'
import { peerPaths, runPaths } from '../store/run-paths.js'
import { ensureFolder } from '../store/versioned-files.js'
import { loadBase, saveBase, type TransformersBase } from './transformers-model.js'

export interface ExternalModel {
  readonly tensors: Tensors
  /** The program that trains the model; null on a peer that only holds the model. */
  readonly program: TrainerProgram | null
}

interface Starting {
  readonly reporter: Reporter
  readonly stop: AbortSignal
}

/** A model with a hundred thousand tensors takes a fifth of this. */
const MAX_TENSORS_BYTES = 64 * 2 ** 20

/** The genesis has no room for them, so it holds the hash of these bytes. */
export const tensorBytes = (tensors: Tensors): Uint8Array => new TextEncoder().encode(JSON.stringify(tensors))

const tensorsPath = ({ folder }: PeerOptions): string => join(runPaths(folder).checkpoints, 'tensors.json')

/** Opens the model of a new run, which the founder's program defines. @throws UserError */
export async function foundExternal(
  run: RunConfig,
  options: PeerOptions,
  starting: Starting,
): Promise<ExternalModel & { readonly start: Start }> {
  const base = isLoop(run) ? null : await baseAt(run.warmStart, run, starting)
  return withProgram(run, base, options, starting, async (program) => {
    const { tensors } = program.hello
    const { size } = sizesOfTensors(tensors).layout
    if (size === 0)
      throw new UserError('usage', 'no parameter of the model requires a gradient', 'unfreeze those to train')
    await checkCapacity(run, size, options.folder, starting.reporter)
    await keep(tensors, base, options)
    const start = { tensors: contentName(tensorBytes(tensors)) }
    if (base === null) return { tensors, program, start }
    await program.fetch('other', size, (file) => ({ do: 'write', file }))
    const warm = {
      warmStart: await nameOfFile(program.pathOf('other')),
      base: await baseModelIn(base.folder),
      ...(base.from !== undefined && { warmStartFrom: base.from }),
    }
    return { tensors, program, start: { ...start, ...warm } }
  })
}

/** Opens the model of an existing run. @throws UserError that names the first tensor in which this peer's model differs */
export async function joinExternal(
  { run, tensors: content = '', warmStartFrom }: Genesis,
  options: PeerOptions,
  starting: Starting & CorpusFetch & { enter(): void },
): Promise<ExternalModel> {
  const { checkpoints } = runPaths(options.folder)
  const stored = await bytesNamed(content, tensorsPath(options))
  if (stored === null) starting.enter()
  const bytes =
    stored ??
    (await fetchFromMembers(starting, { kind: 'tensors' }, hash(content), { atMost: MAX_TENSORS_BYTES }))
  const tensors = tensorsSchema.parse(JSON.parse(new TextDecoder().decode(bytes)))
  await checkCapacity(run, sizesOfTensors(tensors).layout.size, options.folder, starting.reporter)
  if (options.role === 'holder') {
    const { adapter } = run
    await keep(tensors, isLoop(run) ? null : { folder: checkpoints, from: warmStartFrom, adapter }, options)
    return { tensors, program: null }
  }
  const before = (await loadBase(checkpoints))?.folder
  const place =
    options.model ?? [before, options.swarm?.run.warmStart].find((one) => one && isPretrained(one))
  const base = isLoop(run) ? null : await baseAt(place ?? warmStartFrom, run, starting)
  return withProgram(run, base, options, starting, async (program) => {
    const difference = tensorDifference(program.hello.tensors, tensors)
    if (difference !== null)
      throw new UserError(
        'refused',
        `this machine's model is not the run's: ${difference}`,
        base === null
          ? "use the founder's program with the same model and settings; what is frozen must come from the same files"
          : "use the founder's version of transformers, and give a copy of the founder's model with --model FOLDER",
      )
    await keep(tensors, base, options)
    return { tensors, program }
  })
}

async function baseAt(
  place: string | undefined,
  run: RunConfig,
  starting: Starting,
): Promise<TransformersBase> {
  if (place === undefined)
    throw new UserError(
      'usage',
      'the run trains a model of transformers, which is neither on this machine nor on Hugging Face',
      'give its folder: with --from to found the run, with --model to join it',
    )
  requireTransformers('the run trains its model with transformers')
  const listener = corpusReports(starting.reporter, starting.stop)
  const folder = await ensureLocalModel(place, listener)
  return { folder, from: (await publicAddress(folder, listener)) ?? undefined, adapter: run.adapter }
}

/** Ends the program again if `use` fails. */
async function withProgram<Result>(
  { seed }: RunConfig,
  base: TransformersBase | null,
  options: PeerOptions,
  { reporter, stop }: Starting,
  use: (program: TrainerProgram) => Promise<Result>,
): Promise<Result> {
  const { command = [], device, devices = device === null ? null : [device], threads } = options
  const folder = peerPaths(options.folder, options.name).trainer
  const launch: Launch =
    base === null
      ? loopLaunch(command, devices, folder, options.programThreads)
      : trainerLaunch(
          { ...base, seed },
          devices ?? ((options.localPeers ?? 1) > 1 ? null : 'idle'),
          threads,
          folder,
          process.env,
          clusterInterfaces(options).map(({ name }) => name),
        )
  const doing = `waiting for ${launch.name} to load its model, see ${logOf(launch)}`
  const program = await withNotices(reporter, doing, TrainerProgram.start(launch, stop))
  try {
    return await use(program)
  } catch (error) {
    await program.close()
    throw error
  }
}

async function keep(tensors: Tensors, base: TransformersBase | null, options: PeerOptions): Promise<void> {
  const { checkpoints } = runPaths(options.folder)
  await ensureFolder(checkpoints)
  await writeFileAtomically(tensorsPath(options), [tensorBytes(tensors)])
  if (base !== null) await saveBase(checkpoints, base)
}
