// Opens an engine and plans its memory before training.

import type { Engine } from '../engine.js'
import { type EngineChoice, openEngine, type Work } from '../open-engine.js'
import { availableTo } from './available-memory.js'
import { footprintOf } from './footprints.js'
import { withMemoryPlan } from './memory-plan.js'

/** @throws UserError as openEngine does. If memory is short, the engine throws when training is requested */
export async function openPlanned(choice: EngineChoice, work: Work): Promise<Engine> {
  const engine = await openEngine(choice, work)
  const { model, options, batch: rows, microBatch = Number.POSITIVE_INFINITY } = work
  const footprint = footprintOf(engine.name, { model, options }, engine.free !== undefined)
  const available = engine.free === undefined ? availableTo(engine.name, choice.device) : engine.free
  return withMemoryPlan(engine, footprint, { rows, microBatch }, available)
}
