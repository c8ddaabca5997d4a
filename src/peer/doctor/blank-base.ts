// Lets an engine be tried on adapters whose base is not on this machine.
import { rm, truncate } from 'node:fs/promises'
import { join } from 'node:path'
import { writeToCache } from '../../data/hub/cache.js'
import type { Adapted } from '../../protocol/ports/trainer.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { baseBytes, baseLayout } from '../../training/model/adapters/base-layout.js'
import { basesFolder } from '../pretrained/base-file.js'
import { decoderOf } from '../pretrained/pretrained.js'
import { temporaryPath } from '../store/atomic.js'

/** Speed and memory do not depend on the weights, so the base is a file of zeros, which most disks do not store. */
export async function withBlankBase<Result>(
  { model, adapter }: RunConfig,
  vocabulary: number,
  use: (adapted?: Adapted) => Promise<Result>,
): Promise<Result> {
  if (adapter === undefined) return use()
  // The temporary folder may be a tmpfs, which allocates the holes that are read through a mapping.
  const base = temporaryPath(join(basesFolder(), 'blank'))
  await writeToCache(base, '')
  try {
    await truncate(base, baseBytes(baseLayout(decoderOf(model, vocabulary), adapter.baseBits)))
    return await use({ adapter, base })
  } finally {
    await rm(base, { force: true })
  }
}
