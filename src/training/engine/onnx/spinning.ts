// Whether the idle threads of ONNX Runtime spin or sleep between the operators of a program.
import os from 'node:os'

/** The load per core at which other programs must be competing for the cores. A peer alone keeps it at about 1. */
const OVERLOADED = 1.5

/** The load average per core, or 0 outside Linux. Windows and browsers have none, and macOS overstates it. */
function loadPerCore(): number {
  if (process.platform !== 'linux') return 0
  return os.loadavg()[0] / (os.cpus().length || os.availableParallelism())
}

/**
 * A spinning thread starts the next operator sooner, as long as it has a core to itself. On an overloaded machine
 * it takes the core from the thread that it is waiting for, which nearly doubles the time of a step.
 */
export const shouldSpin = (load = loadPerCore()): boolean => load < OVERLOADED
