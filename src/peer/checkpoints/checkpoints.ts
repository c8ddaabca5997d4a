// Reads, writes and prunes checkpoints. A checkpoint is a safetensors file with a version's parameters as named
// tensors, which is used for sampling, evaluation and warm starts.

import { stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import type { Vector } from '../../base/vectors.js'
import { type Layout, viewOf } from '../../protocol/vectors/layout.js'
import { sweepTemporary } from '../store/atomic.js'
import { contentOf, encodeSafetensors, type Tensor, type TensorFile } from '../store/safetensors.js'
import { readSafetensors, writeSafetensors } from '../store/safetensors-file.js'
import { errorCode, StoreError, storeError } from '../store/store-error.js'
import { ensureFolder, keepVersions, listVersions, namesIn, versionPath } from '../store/versioned-files.js'
import { markedBest } from './best-checkpoint.js'
import { lossText } from './checkpoint-file.js'
import { finishedVersions } from './finished-versions.js'
import { keptVersions, type Retention } from './thinning.js'

export interface CheckpointMetadata {
  readonly run: string
  readonly version: number
  /** The model's configuration as plain data. */
  readonly model: unknown
  readonly tokenizer: string
  /** Validation loss in nats per token; null if this version was not validated. */
  readonly loss: number | null
  /** Validation loss of the version that the run began with; absent if it was not known. */
  readonly firstLoss?: number
  /** The template that turns conversations into text; absent if the model has learned none. */
  readonly template?: string
  /** The special tokens of the model, as plain data; absent if it names none. */
  readonly specialTokens?: unknown
  /** The model that the run started from and the manifest of its data, as plain data. */
  readonly origin?: unknown
  /** The adapter settings and the frozen base model, as plain data. It is absent unless the parameters are adapters. */
  readonly adapted?: unknown
  /** The training without a leader since `version`, as plain data. It is absent for a regular version of the run. */
  readonly apart?: unknown
  /** The run's optimizer and how far it had read, as plain data. */
  readonly progress?: unknown
}

export interface Checkpoint {
  readonly theta: Float32Array
  /** What skein stored with the tensors; null for a safetensors file that another program wrote. */
  readonly metadata: CheckpointMetadata | null
}

/** Marks files written by this program. The number is the version of the metadata's layout. */
const format = 'skein-1'

/** The optional fields of the metadata that are stored as JSON. */
const jsonFields = ['specialTokens', 'origin', 'adapted', 'apart', 'progress'] as const

/** Writes the checkpoint of a version, and returns its path. @throws StoreError */
export async function saveCheckpoint(
  folder: string,
  theta: Vector,
  layout: Layout,
  metadata: CheckpointMetadata,
): Promise<string> {
  const path = versionPath(folder, metadata.version)
  await saveCheckpointAt(path, theta, layout, metadata)
  return path
}

/**
 * Removes all checkpoints except those that `retention` keeps, the best, the marked ones and the `spared` versions.
 *
 * @throws StoreError
 */
export async function pruneCheckpoints(
  folder: string,
  retention: Retention,
  ...spared: number[]
): Promise<void> {
  const best = await markedBest(folder)
  const kept = [...spared, ...(best === null ? [] : [best.version]), ...(await finishedVersions(folder))]
  await keepVersions(folder, (versions) => [...kept, ...keptVersions(versions, retention)])
}

/** Writes a checkpoint under any name. @throws StoreError */
export async function saveCheckpointAt(
  path: string,
  theta: Vector,
  layout: Layout,
  metadata: CheckpointMetadata,
): Promise<void> {
  await ensureFolder(dirname(path))
  await sweepTemporary(dirname(path))
  const tensors = layout.tensors.map(({ name, shape, offset, size }) => ({
    name,
    shape,
    data: contentOf(theta, offset, offset + size),
  }))
  await writeSafetensors(path, tensors, metadataEntries(metadata))
}

/** Serializes a checkpoint in memory. */
export const checkpointBytes = (
  theta: Float32Array,
  layout: Layout,
  metadata: CheckpointMetadata,
): readonly Uint8Array[] => encodeSafetensors(tensorsOf(theta, layout), metadataEntries(metadata))

const tensorsOf = (theta: Float32Array, layout: Layout): Tensor[] =>
  layout.tensors.map((placed) => ({ name: placed.name, shape: placed.shape, data: viewOf(theta, placed) }))

const metadataEntries = (metadata: CheckpointMetadata): Readonly<Record<string, string>> => ({
  format,
  run: metadata.run,
  version: String(metadata.version),
  model: JSON.stringify(metadata.model),
  tokenizer: metadata.tokenizer,
  loss: lossText(metadata.loss),
  firstLoss: lossText(metadata.firstLoss ?? null),
  ...(metadata.template !== undefined && { template: metadata.template }),
  ...Object.fromEntries(
    jsonFields.flatMap((key) => (metadata[key] === undefined ? [] : [[key, JSON.stringify(metadata[key])]])),
  ),
})

const apartName = /^apart-.+\.safetensors$/

export const apartPath = (folder: string, peer: string): string => join(folder, `apart-${peer}.safetensors`)

/**
 * Returns the path of the newest checkpoint in a folder, or null if there is none. Models that were trained without a
 * leader count too, and are compared with the newest version by modification time.
 *
 * @throws StoreError
 */
export async function latestCheckpoint(folder: string): Promise<string | null> {
  const [newest] = await listVersions(folder)
  const apart = (await namesIn(folder)).filter((name) => apartName.test(name))
  if (apart.length === 0) return newest?.path ?? null
  const paths = [...apart.map((name) => join(folder, name)), ...(newest === undefined ? [] : [newest.path])]
  const written = await Promise.all(paths.map(async (path) => ({ path, at: await writtenAt(path) })))
  return written.sort((a, b) => b.at - a.at)[0].path
}

/** Returns a file's modification time in ms, or 0 if the file has been removed in the meantime. */
async function writtenAt(path: string): Promise<number> {
  try {
    return (await stat(path)).mtimeMs
  } catch (error) {
    if (errorCode(error) === 'ENOENT') return 0
    throw storeError('read', path, error)
  }
}

/**
 * Reads parameters into one flat buffer.
 *
 * @param layoutOf returns the expected layout, given the file's metadata on its model
 * @throws StoreError if the file cannot be read or its tensors do not match the layout
 */
export async function loadCheckpoint(
  path: string,
  layoutOf: (metadata: CheckpointMetadata | null) => Layout | Promise<Layout>,
): Promise<Checkpoint> {
  const file = await readSafetensors(path)
  const metadata = metadataOf(path, file)
  const layout = await layoutOf(metadata)
  const problem = mismatch(file, layout)
  if (problem !== null) {
    throw new StoreError(
      path,
      `${path} contains a different model: ${problem}`,
      'use the model configuration it was trained with (run.model in the swarm file)',
    )
  }
  const theta = new Float32Array(layout.size)
  for (const { name, offset } of layout.tensors) theta.set(file.tensors.get(name)!.data, offset)
  return { theta, metadata }
}

/** Reads a checkpoint's metadata without loading its parameters. @throws StoreError */
export const checkpointMetadata = async (path: string): Promise<CheckpointMetadata | null> =>
  metadataOf(path, await readSafetensors(path, false))

function metadataOf(path: string, { metadata }: TensorFile): CheckpointMetadata | null {
  if (metadata.get('format') !== format) return null
  const template = metadata.get('template')
  const stored = jsonFields.filter((key) => metadata.has(key))
  try {
    const firstLoss: number | null = JSON.parse(metadata.get('firstLoss') ?? 'null')
    return {
      ...(firstLoss !== null && { firstLoss }),
      ...(template !== undefined && { template }),
      ...Object.fromEntries(stored.map((key) => [key, JSON.parse(metadata.get(key)!)])),
      run: metadata.get('run') ?? '',
      version: Number(metadata.get('version')),
      model: JSON.parse(metadata.get('model') ?? ''),
      tokenizer: metadata.get('tokenizer') ?? '',
      loss: JSON.parse(metadata.get('loss') ?? ''),
    }
  } catch (cause) {
    throw new StoreError(
      path,
      `cannot read the metadata of ${path}: ${(cause as Error).message}`,
      'use an older checkpoint of the run',
      { cause },
    )
  }
}

/** Describes how a file's tensors differ from a layout; null if they match. */
function mismatch({ tensors }: TensorFile, layout: Layout): string | null {
  for (const { name, shape } of layout.tensors) {
    const tensor = tensors.get(name)
    if (tensor === undefined) return `it has no tensor ${name}`
    if (!(tensor.data instanceof Float32Array)) return `its tensor ${name} is not of type F32`
    if (tensor.shape.join() !== shape.join()) {
      return `its tensor ${name} has shape [${tensor.shape.join(', ')}], not [${shape.join(', ')}]`
    }
  }
  const expected = new Set(layout.tensors.map(({ name }) => name))
  const extra = [...tensors.keys()].find((name) => !expected.has(name))
  return extra === undefined ? null : `this model has no tensor ${extra}`
}
