// Finds the base of a run with adapters on this machine, or makes it again from the model that it came from.
import { existsSync } from 'node:fs'
import { readdir, readFile, realpath, stat } from 'node:fs/promises'
import { dirname, join } from 'node:path'
import { sha256 } from '../../base/node/sha256.js'
import { UserError } from '../../base/user-error.js'
import { copyToCache } from '../../data/hub/cache.js'
import type { HubListener } from '../../data/hub/hub.js'
import { userCache } from '../../data/hub/huggingface-home.js'
import type { BaseBits } from '../../protocol/swarmfile/adapter-schema.js'
import { type FrozenBase, frozenBaseSchema } from '../../protocol/swarmfile/base-model.js'
import { cachedBase, findBase, writeBase } from '../pretrained/base-file.js'
import { ensureLocalModel } from '../pretrained/hub-model.js'
import { decoderOf, openPretrained, type WholeModel } from '../pretrained/pretrained.js'
import { writeFileAtomically } from '../store/atomic.js'
import { ensureFolder } from '../store/versioned-files.js'

export interface BaseListener extends HubListener {
  /** Receives the progress of rounding a model, from 0 to 1. */
  rounding?(done: number): void
}

export const baseIn = (checkpoints: string): string => join(checkpoints, 'base.bin')

/** Puts a model's base into the cache. A model in a folder is quantized only once, as that can take minutes. */
export function baseOf(
  { model, vocabulary, tensors, baseFolder }: WholeModel & { readonly baseFolder?: string },
  bits: BaseBits,
  listener?: BaseListener,
): Promise<FrozenBase> {
  const write = () => writeBase(tensors, decoderOf(model, vocabulary), bits, listener?.rounding)
  return baseFolder === undefined ? write() : rememberedBase(baseFolder, bits, write)
}

/**
 * The path of the base; null if it is neither here nor public.
 *
 * @param checkpoints the folder of the run's checkpoints
 * @throws UserError if the public model cannot be fetched, or gives another base
 */
export async function ownOrPublicBase(
  frozen: FrozenBase,
  bits: BaseBits,
  checkpoints: string,
  listener?: BaseListener,
): Promise<string | null> {
  const found = await findBase(frozen, baseIn(checkpoints))
  if (found !== null || frozen.from === undefined) return found
  const made = await baseOf(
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

/** The base of a checkpoint with adapters. @throws UserError if there is none */
export async function checkpointBase(
  checkpoint: string,
  frozen: FrozenBase,
  bits: BaseBits,
  listener?: BaseListener,
): Promise<string> {
  const path = await ownOrPublicBase(frozen, bits, dirname(checkpoint), listener)
  if (path !== null) return path
  throw new UserError(
    'storage',
    `${checkpoint} has only adapters, and their base model is missing or damaged: ${baseIn(dirname(checkpoint))}`,
    'copy base.bin there from the checkpoints of a peer that trained in the run',
  )
}

/** A base that is not public has to outlive the cache. The link takes no space, unless the two are on different disks. */
export async function keepBase(frozen: FrozenBase, checkpoints: string): Promise<void> {
  const [kept, cached] = [baseIn(checkpoints), cachedBase(frozen)]
  if (frozen.from === undefined && !existsSync(kept) && existsSync(cached)) await copyToCache(kept, cached)
}

/** Caches the base of a model's folder until its files change. `write` makes it if it is unknown or damaged. */
async function rememberedBase(
  folder: string,
  bits: BaseBits,
  write: () => Promise<FrozenBase>,
): Promise<FrozenBase> {
  const notes = join(userCache(process.env), 'skein', 'rounded')
  const note = join(notes, `${sha256(Buffer.from(`${bits} ${await stampOf(folder)}`))}.json`)
  const known = await readFile(note, 'utf8')
    .then((text) => frozenBaseSchema.parse(JSON.parse(text)))
    .catch(() => null)
  if (known !== null && (await findBase(known)) !== null) return known
  const made = await write()
  await ensureFolder(notes)
  await writeFileAtomically(note, [Buffer.from(JSON.stringify(made))])
  return made
}

/** Changes with every write to the model's files, even one that restores their dates. */
async function stampOf(folder: string): Promise<string> {
  const names = (await readdir(folder)).filter((name) => /^config\.json$|\.safetensors/.test(name)).sort()
  const stamps = names.map(async (name) => {
    const file = await stat(join(folder, name), { bigint: true }).catch(() => null)
    return [name, file?.ino, file?.size, file?.mtimeNs, file?.ctimeNs]
  })
  return [await realpath(folder), await Promise.all(stamps)].join()
}
