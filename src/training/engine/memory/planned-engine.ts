// Fits an engine's training into the available memory, and falls back to a smaller plan if it still runs out.
import { sum } from '../../../base/statistics.js'
import type { MemoryOverhead, MemoryPlan, TrainerSetup } from '../../../protocol/ports/trainer.js'
import type { Architecture } from '../../model/architecture.js'
import type { Model } from '../../model/model.js'
import type { Engine, Footprint } from '../engine.js'
import { type MachineMemory, roomFor, shareOfMachine, thisMachine } from './available-memory.js'
import { bestPlan, shortageOf } from './memory-plan.js'

type Parts = Pick<MemoryPlan, 'microBatch' | 'recomputes' | 'int8'>
type Make = (parts: Parts) => Promise<Engine>

interface Needs
  extends Pick<
    TrainerSetup,
    'device' | 'microBatch' | 'limitsOnlyCpu' | 'maxMemory' | 'onlyReads' | 'hasJoined' | 'localPeers'
  > {
  readonly model: Architecture & Pick<Model, 'base'>
  readonly batch: number
  readonly beside?: MemoryOverhead & { readonly validation?: number }
}

/** Opens an engine with a plan that fits in memory. If none fits, the engine throws when training is requested. */
export async function planned(
  make: Make,
  needs: Needs,
  machine: MachineMemory = thisMachine,
): Promise<Engine> {
  const { batch: rows, microBatch: maxRows = rows, maxMemory: allowed = Number.POSITIVE_INFINITY } = needs
  const first = await make({ microBatch: maxRows })
  const isUnlimited = needs.limitsOnlyCpu && first.isOnGpu && !needs.onlyReads
  const microBatch = Math.min(isUnlimited ? rows : maxRows, Math.ceil(rows / (first.ranks ?? 1)))
  if (needs.onlyReads || first.footprints === undefined) return shrinking(first, make, { microBatch }, false)
  const footprints = await first.footprints()
  const [{ base = 0, isBaseLoaded }] = footprints
  const { free, budget, isShared } = roomFor(first, needs.device, isBaseLoaded ? base : 0, machine)
  const beside = isShared ? { ...needs.beside } : {}
  const reserved = sum(Object.values(beside))
  // Activation checkpointing is too slow to turn on when the available memory is only a guess.
  const isGuessed = free === null && needs.maxMemory === undefined
  const alone = free === null && !isGuessed ? allowed : Math.min(budget, allowed)
  const { localPeers = 1 } = needs
  const sharesBase = localPeers > 1 && isShared && base > 0 && !isBaseLoaded
  // The peers map the same files, and usually only one of them validates.
  const shareFor = ({ base = 0, int8 = 0 }: Footprint) =>
    shareOfMachine(localPeers, base + int8 + (needs.beside?.validation ?? 0), machine)
  const plan = await bestPlan(
    isGuessed ? footprints.slice(0, 1) : footprints,
    { rows, microBatch },
    (footprint) => (sharesBase ? Math.min(alone, shareFor(footprint)) : alone) - reserved,
  )
  const available = isGuessed ? null : Math.min(free ?? allowed, allowed)
  const memory = { ...plan, ...beside, total: plan.total + reserved, available }
  // What is reserved is an estimate, and the system may find more. So only the user's limit is strict.
  const shortage =
    free !== null && plan.total > free
      ? shortageOf(plan, free, needs)
      : plan.total > allowed - reserved && shortageOf(plan, allowed - reserved, needs, { reserved })
  const refuse = () => {
    throw shortage
  }
  const engine = shrinking(await make(plan), make, plan, footprints.length > 1)
  return { ...engine, memory, ...(shortage && { train: refuse }) }
}

const outOfMemory = [
  /out.?of.?(device.?|host.?)?memory|failed to allocate|alloc_failed|bad.alloc|\bOOM\b/i,
  // WebGPU does not report a failed allocation, only the errors that follow from it.
  /\[Invalid Buffer|\[Device\] is lost|Too many storage buffers|Failed to create GPU buffer/,
]

export const isOutOfMemory = ({ message }: Error): boolean => outOfMemory.some((words) => words.test(message))

function shrinking(
  engine: Engine,
  make: Make,
  { microBatch, recomputes, int8 }: Parts,
  canRecompute: boolean,
): Engine {
  if (microBatch === 1 && (recomputes || !canRecompute)) return engine
  const half = Math.ceil(microBatch / 2)
  const smaller: Parts = {
    microBatch: half,
    recomputes: microBatch === 1 || recomputes,
    ...(int8 && { int8 }),
  }
  const what = `ran out of memory; ${microBatch === 1 ? 'activation checkpointing is now on' : `the micro-batch size is now ${half}`}`
  return {
    ...engine,
    recover: async (error) =>
      isOutOfMemory(error)
        ? { engine: shrinking(await make(smaller), make, smaller, canRecompute), what }
        : null,
  }
}
