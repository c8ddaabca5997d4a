// Chooses how much of a batch a tab processes at once, so that it fits in the memory of a page.
import type { MemoryPlan } from '../../../protocol/ports/trainer.js'
import { footprintsOf } from '../../../training/engine/memory/footprints.js'
import { bestPlan } from '../../../training/engine/memory/memory-plan.js'
import type { Work } from '../../../training/engine/open-engine.js'
import { storedBytes } from '../../../training/model/adapters/base-layout.js'
import type { Model } from '../../../training/model/model.js'
import { bytes as size } from '../../../views/format/numbers.js'
import { BASE_COPIES } from './page-memory.js'

/**
 * @param engine the engine whose memory use is planned
 * @param available memory in bytes
 * @throws Error if even a single row does not fit
 */
export async function tabPlan(
  engine: 'onnx-webgpu' | 'onnx-cuda',
  { model, options, batch: rows, microBatch = rows }: Work,
  available: number,
): Promise<Pick<MemoryPlan, 'microBatch' | 'recomputes'>> {
  const base = model.base && bytesInPage(model.base)
  const footprints = footprintsOf(engine, { model, options }).map((footprint) => ({ ...footprint, base }))
  const needed = await bestPlan(footprints, { rows, microBatch }, available)
  if (needed.total <= available)
    return base === undefined ? needed : { ...needed, microBatch: equalParts(needed) }
  throw new Error(
    `This model is too large for a browser on this machine: training it takes ${size(needed.total)}, but a page gets only ${size(available)}. A peer in Node can use all of the memory: ask for a ticket instead of a link.`,
  )
}

/** A session has the embeddings twice if they are also the head: whole, and in parts. No tensor is larger. */
const bytesInPage = ({ bytes, tensors }: NonNullable<Model['base']>): number =>
  BASE_COPIES * bytes + Math.max(...tensors.map(storedBytes))

/** Parts of two sizes would take two sessions, each with a copy of the base. */
function equalParts({ rows, microBatch }: MemoryPlan): number {
  let part = microBatch
  while (rows % part !== 0) part--
  return part
}
