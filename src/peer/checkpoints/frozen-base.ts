// Finds the frozen base model of a run with adapters on this machine, or rebuilds it from the original model.
import { existsSync } from 'node:fs'
import { readdir, readFile, realpath, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { sha256 } from '../../base/node/sha256.js'
import { skeinCache } from '../../base/node/user-cache.js'
import { UserError } from '../../base/user-error.js'
import { copyToCache } from '../../data/hub/cache.js'
import type { HubListener } from '../../data/hub/hub.js'
import type { BaseBits } from '../../protocol/swarmfile/adapter-schema.js'
import { type FrozenBase, frozenBaseSchema } from '../../protocol/swarmfile/base-model.js'
import { cachedBase, findBase, writeBase } from '../pretrained/base-file.js'
import { ensureLocalModel } from '../pretrained/hub-model.js'
import { decoderOf, openPretrained, type WholeModel } from '../pretrained/pretrained.js'
import { writeFileAtomically } from '../store/atomic.js'
import { ensureFolder } from '../store/versioned-files.js'

export interface BaseListener extends HubListener {
  /** Receives the progress of quantizing a model, from 0 to 1. */
  rounding?(done: number): void
}

export const basePathIn = (checkpoints: string): string => join(checkpoints, 'base.bin')

/**
 * Writes a model to the cache as a frozen base. A model in a folder is quantized only once, as that can take minutes.
 */
export function cacheFrozenBase(
  { model, vocabulary, tensors, baseFolder }: WholeModel & { readonly baseFolder?: string },
  bits: BaseBits,
  listener?: BaseListener,
): Promise<FrozenBase> {
  const write = () => writeBase(tensors, decoderOf(model, vocabulary), bits, listener?.rounding)
  return baseFolder === undefined ? write() : memoizeBase(baseFolder, bits, write)
}

/**
 * Returns the path of a frozen base, after rebuilding it from its public model if this machine does not have it.
 * Returns null if the base is neither local nor public.
 *
 * @param checkpoints the folder of the run's checkpoints
 * @throws UserError if the public model cannot be downloaded, or has different weights
 */
export async function findOrRebuildBase(
  frozen: FrozenBase,
  bits: BaseBits,
  checkpoints: string,
  listener?: BaseListener,
): Promise<string | null> {
  const found = await findBase(frozen, basePathIn(checkpoints))
  if (found !== null || frozen.from === undefined) return found
  const made = await cacheFrozenBase(
    await openPretrained(await ensureLocalModel(frozen.from, listener)),
    bits,
    listener,
  )
  if (made.content === frozen.content) return cachedBase(frozen)
  throw new UserError(
    'data',
    `${frozen.from} does not have the weights that the run's adapters were trained on`,
    `copy ${cachedBase(frozen)} from a machine of the run`,
  )
}

/** Returns the path of the frozen base that a checkpoint's adapters need. @throws UserError if it is unavailable */
export async function checkpointBase(
  checkpoint: string,
  frozen: FrozenBase,
  bits: BaseBits,
  listener?: BaseListener,
): Promise<string> {
  const path = await findOrRebuildBase(frozen, bits, dirname(checkpoint), listener)
  if (path !== null) return path
  throw new UserError(
    'storage',
    `${checkpoint} has only adapters, and their base model is missing or damaged: ${basePathIn(dirname(checkpoint))}`,
    'copy base.bin there from the checkpoints of a peer that trained in the run',
  )
}

/**
 * Stores a base beside the checkpoints if it is not public, because it could not be downloaded again after the cache is
 * cleared. The file is linked, so it takes no extra space unless the cache is on another disk.
 */
export async function keepBase(frozen: FrozenBase, checkpoints: string): Promise<void> {
  const [kept, cached] = [basePathIn(checkpoints), cachedBase(frozen)]
  if (frozen.from === undefined && !existsSync(kept) && existsSync(cached)) await copyToCache(kept, cached)
}

/**
 * Returns the cached base of a model folder. Calls `write` if the folder has changed, or the base is
 * missing or damaged.
 */
async function memoizeBase(
  folder: string,
  bits: BaseBits,
  write: () => Promise<FrozenBase>,
): Promise<FrozenBase> {
  const indexFolder = skeinCache(process.env, 'rounded')
  const indexFile = join(
    indexFolder,
    `${sha256(Buffer.from(`${bits} ${await fingerprintFolder(folder)}`))}.json`,
  )
  const known = await readFile(indexFile, 'utf8')
    .then((text) => frozenBaseSchema.parse(JSON.parse(text)))
    .catch(() => null)
  if (known !== null && (await findBase(known)) !== null) return known
  const made = await write()
  await ensureFolder(indexFolder)
  await writeFileAtomically(indexFile, [Buffer.from(JSON.stringify(made))])
  return made
}

/**
 * Returns a fingerprint that changes with every write to a model's files, even if their modification
 * times are restored.
 */
async function fingerprintFolder(folder: string): Promise<string> {
  const names = (await readdir(folder)).filter((name) => /^config\.json$|\.safetensors/.test(name)).sort()
  const stamps = names.map(async (name) => {
    const file = await stat(join(folder, name), { bigint: true }).catch(() => null)
    return [name, file?.ino, file?.size, file?.mtimeNs, file?.ctimeNs]
  })
  return [await realpath(folder), await Promise.all(stamps)].join()
}
