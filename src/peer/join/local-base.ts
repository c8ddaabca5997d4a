// Gets a peer the base of a run with adapters: from this machine, from Hugging Face, or else from members.
import { dirname } from 'node:path'
import { hash } from '../../base/ids.js'
import { UserError } from '../../base/user-error.js'
import type { BulkContent } from '../../protocol/ports/mesh.js'
import type { BaseBits } from '../../protocol/swarmfile/adapter-schema.js'
import type { FrozenBase } from '../../protocol/swarmfile/base-model.js'
import { basePathIn, cacheFrozenBase, findOrRebuildBase } from '../checkpoints/frozen-base.js'
import { openStoredModel } from '../checkpoints/stored-model.js'
import { corpusReports } from '../dataset/corpus-reports.js'
import { askMembers } from '../dataset/fetched-corpus.js'
import { cachedBase, findBase } from '../pretrained/base-file.js'
import { ensureLocalModel } from '../pretrained/hub-model.js'
import { waitForLock } from '../store/folder-lock.js'
import { readRange } from '../store/safetensors-file.js'
import { ensureFolder } from '../store/versioned-files.js'
import type { RunFetch } from './local-text.js'

interface BaseFetch extends RunFetch {
  /** The model that this machine's swarm file starts from. */
  readonly own: string | undefined
}

/** @returns its path @throws UserError if nobody provides it */
export async function localBase(frozen: FrozenBase, bits: BaseBits, wanted: BaseFetch): Promise<string> {
  const { paths, reporter, stop } = wanted
  const found = await findBase(frozen, basePathIn(paths.checkpoints))
  if (found !== null) return found
  const path = cachedBase(frozen)
  await ensureFolder(dirname(path))
  // One peer of a machine gets it for all.
  const release = await waitForLock(`${path}.lock`, stop)
  try {
    const made = await fromModel(frozen, bits, wanted).catch((error) => {
      if (!(error instanceof UserError)) throw error
      reporter.warn(`Fetching the run's base model from members instead: ${error.message}`)
      return null
    })
    return made ?? (await fromMembers(frozen, wanted))
  } finally {
    await release()
  }
}

async function fromModel(
  frozen: FrozenBase,
  bits: BaseBits,
  { paths, own, reporter, stop }: BaseFetch,
): Promise<string | null> {
  const listener = { ...corpusReports(reporter, stop), hasOtherSource: true }
  if (own !== undefined && (await findBase(frozen)) === null)
    await cacheFrozenBase(
      await openStoredModel(await ensureLocalModel(own, listener), listener),
      bits,
      listener,
    )
  return findOrRebuildBase(frozen, bits, paths.checkpoints, listener)
}

async function fromMembers(frozen: FrozenBase, wanted: BaseFetch): Promise<string> {
  const [name, path] = [{ kind: 'base' } as const, cachedBase(frozen)]
  wanted.enter()
  await askMembers(wanted, name, (donors) =>
    wanted.mesh.fetchFile(name, donors, hash(frozen.content), path, { atMost: frozen.bytes }),
  )
  return path
}

/** The base model's file, as it is sent to members that ask for it. */
export const baseContent = (path: string, { bytes }: FrozenBase): BulkContent => ({
  bytes,
  read: (start, end) => readRange(path, start, end - start),
})
