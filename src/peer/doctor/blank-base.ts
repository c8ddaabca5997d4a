// Lets an engine be tried on adapters whose base is not on this machine.
import { mkdtemp, rm, truncate, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { Adapted } from '../../protocol/ports/trainer.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { baseBytes, baseLayout } from '../../training/model/adapters/base-layout.js'
import { decoderOf } from '../pretrained/pretrained.js'

/** Speed and memory do not depend on the weights, so the base is a file of zeros, which most disks do not store. */
export async function withBlankBase<Result>(
  { model, adapter }: RunConfig,
  vocabulary: number,
  use: (adapted?: Adapted) => Promise<Result>,
): Promise<Result> {
  if (adapter === undefined) return use()
  const folder = await mkdtemp(join(tmpdir(), 'skein-doctor-'))
  try {
    const base = join(folder, 'base.bin')
    await writeFile(base, '')
    await truncate(base, baseBytes(baseLayout(decoderOf(model, vocabulary), adapter.baseBits)))
    return await use({ adapter, base })
  } finally {
    await rm(folder, { recursive: true, force: true })
  }
}
