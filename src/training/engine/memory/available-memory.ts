// How much memory this process can still allocate. Linux counts its file cache as used but releases it on
// demand, so the relevant figure is available memory, not free memory.
import { spawnSync } from 'node:child_process'
import os from 'node:os'
import {
  type ControlGroup,
  controlGroups,
  type ReadText,
  readText,
} from '../../../base/node/control-groups.js'
import { sum } from '../../../base/statistics.js'
import type { Engine } from '../engine.js'
import { freeGpuMemory } from '../gpus.js'

/** Bytes available on the machine, or in the process's control group if that is less. */
export function availableMemory(read: ReadText = readText, free: () => number = freeMemory): number {
  return Math.min(machineAvailable(read) ?? free(), ...groupsAvailable(read))
}

/** macOS compresses memory and releases caches, so its free memory is far below what is available. */
const freeMemory = (): number => (process.platform === 'darwin' ? os.totalmem() : os.freemem())

/** Bytes that another process can take while training goes on. On a Mac, `availableMemory` counts all memory. */
export function spareMemory(platform = process.platform, statistics: () => string = vmStat): number {
  if (platform !== 'darwin') return availableMemory()
  const text = statistics()
  const pageBytes = /page size of (\d+) bytes/.exec(text)?.[1]
  if (pageBytes === undefined) return os.freemem()
  const unused = [...text.matchAll(/^(?:Pages free|Pages purgeable|File-backed pages): +(\d+)/gm)]
  return Number(pageBytes) * sum(unused.map(([, pages]) => Number(pages)))
}

const vmStat = (): string => spawnSync('/usr/bin/vm_stat', { encoding: 'utf8' }).stdout ?? ''

function machineAvailable(read: ReadText): number | null {
  const kilobytes = /^MemAvailable:\s+(\d+) kB$/m.exec(read('/proc/meminfo') ?? '')?.[1]
  return kilobytes === undefined ? null : Number(kilobytes) * 1024
}

/** Bytes available in the process's control group and in each of its parents. */
const groupsAvailable = (read: ReadText): number[] =>
  controlGroups('memory', read).map((group) => groupAvailable(read, group))

/** By version of the interface. `cache` matches the entries of memory.stat for file cache that is released on demand. */
const files = {
  1: {
    limit: 'memory.limit_in_bytes',
    used: 'memory.usage_in_bytes',
    cache: /^total_(?:in)?active_file (\d+)$/gm,
  },
  2: { limit: 'memory.max', used: 'memory.current', cache: /^(?:in)?active_file (\d+)$/gm },
}

function groupAvailable(read: ReadText, { folder, version }: ControlGroup): number {
  const { limit, used, cache } = files[version]
  const limitBytes = Number.parseInt(read(`${folder}/${limit}`) ?? '', 10)
  const taken = Number.parseInt(read(`${folder}/${used}`) ?? '', 10)
  // `max`, or no such file: no limit.
  if (Number.isNaN(limitBytes) || Number.isNaN(taken)) return Number.POSITIVE_INFINITY
  const givenUp = sum(
    [...(read(`${folder}/memory.stat`) ?? '').matchAll(cache)].map(([, bytes]) => Number(bytes)),
  )
  return Math.max(0, limitBytes - taken + givenUp)
}

export interface MachineMemory {
  readonly platform: NodeJS.Platform
  main(): number
  /** All main memory, whether it is in use or not. */
  total(): number
  /** The free memory of a GPU; null if unknown. */
  ofGpu(device: number | null): number | null
}

export const thisMachine: MachineMemory = {
  platform: process.platform,
  main: availableMemory,
  total: () => Math.min(os.totalmem(), process.constrainedMemory() || Number.POSITIVE_INFINITY),
  ofGpu: freeGpuMemory,
}

/** The memory available to an engine, in bytes. */
interface Room {
  /** The free memory; null if unknown. Training that needs more is refused. */
  readonly free: number | null
  /** What a plan should stay within. */
  readonly budget: number
  /** Whether the rest of the peer uses the same memory. */
  readonly isShared: boolean
}

/** The share of memory that a plan may use. The rest is left for allocator overhead and other programs. */
export const PLANNED_SHARE = 0.9
/** About what Metal recommends as a working set. Beyond it, a Mac swaps. */
const MAC_SHARE = 2 / 3
/** The budget in bytes for a GPU that does not report its memory. A large model then takes one row at a time. */
const SMALL_GPU = 2e9

/**
 * What each of several peers on a machine may plan with. They start together, so each would find the same memory free.
 *
 * @param common bytes of each plan that the machine needs only once
 */
export function shareOfMachine(peers: number, common: number, machine: MachineMemory): number {
  const usable = PLANNED_SHARE * (machine.platform === 'darwin' ? MAC_SHARE : 1) * machine.total()
  return common + (usable - common) / peers
}

/** @param held bytes of its plan that the engine has already taken */
export function roomFor(
  engine: Pick<Engine, 'name' | 'free'>,
  device: number | null,
  held: number,
  machine: MachineMemory,
): Room {
  if (machine.platform === 'darwin')
    return { free: machine.main(), budget: PLANNED_SHARE * MAC_SHARE * machine.main(), isShared: true }
  const free = ['onnx-webgpu', 'onnx-cuda'].includes(engine.name) ? machine.ofGpu(device) : engine.free
  if (free !== undefined)
    return { free, budget: free === null ? SMALL_GPU : PLANNED_SHARE * free, isShared: false }
  const main = machine.main() + held
  return { free: main, budget: main, isShared: true }
}
