// Notes in the cache which base a model's folder gives, for as long as its files do not change.
import { readdir, readFile, realpath, stat } from 'node:fs/promises'
import { join } from 'node:path'
import { sha256 } from '../../base/node/sha256.js'
import { userCache } from '../../data/hub/huggingface-home.js'
import type { BaseBits } from '../../protocol/swarmfile/adapter-schema.js'
import { type FrozenBase, frozenBaseSchema } from '../../protocol/swarmfile/base-model.js'
import { writeFileAtomically } from '../store/atomic.js'
import { ensureFolder } from '../store/versioned-files.js'
import { findBase } from './base-file.js'

/** @param write makes the base, if it is not known or no longer intact */
export async function rememberedBase(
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
