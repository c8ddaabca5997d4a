// The default number of compute threads: one for each physical performance core. Two hyperthreads share their core's
// arithmetic units, and every parallel loop of a step waits for its slowest thread.
import { execFileSync } from 'node:child_process'
import { sum } from '../statistics.js'
import { type ReadText, readText } from './control-groups.js'
import { availableCores } from './cores.js'

/** A parameter, so that tests don't depend on the machine. */
export interface System {
  readonly platform: NodeJS.Platform
  readonly read: ReadText
  /** Returns what a program prints, or nothing if it fails. */
  readonly run: (program: string, ...args: string[]) => string
  /** The logical processors that this process may keep busy. */
  readonly available: number
}

interface PhysicalCores {
  /** 0 if the system does not tell. */
  readonly all: number
  readonly efficiency: number
}

/** Efficiency cores are used too if they are more than this share, as in a laptop with eight of them among ten. */
const maxUnusedShare = 2 / 3

export function computeThreadsOn(system: System): number {
  const count = system.platform === 'darwin' ? onMac : system.platform === 'win32' ? onWindows : onLinux
  const { all, efficiency } = count(system)
  if (all === 0) return system.available
  return Math.min(system.available, efficiency > maxUnusedShare * all ? all : all - efficiency)
}

let onThisMachine: number | undefined

export function computeThreads(): number {
  onThisMachine ??= computeThreadsOn({
    platform: process.platform,
    read: readText,
    run,
    available: availableCores(),
  })
  return onThisMachine
}

function run(program: string, ...args: string[]): string {
  try {
    return execFileSync(program, args, {
      encoding: 'utf8',
      stdio: 'pipe',
      timeout: 10_000,
      windowsHide: true,
    })
  } catch {
    return ''
  }
}

/** Counts only the cores that this process may run on, which Slurm or `taskset` may have limited. */
function onLinux({ read }: System): PhysicalCores {
  const allowed = processorsIn(/^Cpus_allowed_list:(.*)$/m.exec(read('/proc/self/status') ?? '')?.[1])
  const processors = allowed.flatMap((id) => {
    const folder = `/sys/devices/system/cpu/cpu${id}`
    const core = read(`${folder}/topology/thread_siblings_list`)
    return core === null ? [] : [{ id, core, capacity: Number(read(`${folder}/cpu_capacity`)) }]
  })
  // Intel's efficiency cores are listed by name, and Arm's have a small capacity.
  const atoms = processorsIn(read('/sys/devices/cpu_atom/cpus'))
  const largest = Math.max(...processors.map(({ capacity }) => capacity))
  const slow = processors.filter(({ id, capacity }) => atoms.includes(id) || capacity < 0.6 * largest)
  const [all, efficiency] = [processors, slow].map((some) => new Set(some.map(({ core }) => core)).size)
  return { all, efficiency }
}

/** Expands a list such as `0-3,8`. */
const processorsIn = (list: string | null | undefined): number[] =>
  [...(list ?? '').matchAll(/(\d+)(?:-(\d+))?/g)].flatMap(([, first, last = first]) =>
    Array.from({ length: Number(last) - Number(first) + 1 }, (_, i) => Number(first) + i),
  )

function onMac({ run }: System): PhysicalCores {
  const lines = run('/usr/sbin/sysctl', 'hw')
  const coresOf = (prefix: string) =>
    Number(new RegExp(`^${prefix}\\.physicalcpu: (\\d+)`, 'm').exec(lines)?.[1] ?? 0)
  const level = /^(hw\.perflevel\d+)\.name: Efficiency/m.exec(lines)?.[1]
  return { all: coresOf('hw'), efficiency: level === undefined ? 0 : coresOf(level) }
}

/** Windows does not name the kinds. If only some cores have hyperthreads, the others are efficiency cores. */
function onWindows({ run }: System): PhysicalCores {
  const query = 'Get-CimInstance Win32_Processor | Format-List NumberOfCores,NumberOfLogicalProcessors'
  const lines = run('powershell.exe', '-NoProfile', '-NonInteractive', '-Command', query)
  const [all, logical] = [/NumberOfCores\s*: (\d+)/g, /NumberOfLogicalProcessors\s*: (\d+)/g].map((field) =>
    sum(Array.from(lines.matchAll(field), ([, count]) => Number(count))),
  )
  return { all, efficiency: logical > all ? Math.max(0, 2 * all - logical) : 0 }
}
