// Chooses how much of a batch a tab processes at once, so that it fits in the memory of a page.
import type { MemoryPlan } from '../../../protocol/ports/trainer.js'
import { footprintsOf } from '../../../training/engine/memory/footprints.js'
import { bestPlan } from '../../../training/engine/memory/memory-plan.js'
import type { Work } from '../../../training/engine/open-engine.js'

/**
 * @param engine the engine whose memory use is planned
 * @param available memory in bytes
 * @throws Error if even a single row does not fit
 */
export async function tabPlan(
  engine: 'onnx-webgpu' | 'onnx-cuda',
  { model, options, batch: rows, microBatch = rows }: Work,
  available: number,
): Promise<MemoryPlan> {
  const needed = await bestPlan(footprintsOf(engine, { model, options }), { rows, microBatch }, available)
  if (needed.total <= available) return needed
  const gigabytes = (bytes: number) => `${(bytes / 1e9).toFixed(1)} GB`
  throw new Error(
    `This model is too large for a browser on this machine: training it takes ${gigabytes(needed.total)}, but a page gets only ${gigabytes(available)}. A peer in Node can use all of the memory: ask for a ticket instead of a link.`,
  )
}
