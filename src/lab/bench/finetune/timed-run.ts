// Runs a program to its end, and measures its time and memory.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { sum } from '../../../base/statistics.js'
import { UserError } from '../../../base/user-error.js'
import type { Command } from '../engine/contestant.js'
import { watchMemory } from '../peak-memory.js'
import { statOf, TICKS_PER_SECOND } from '../process-tree.js'

export interface Cost {
  /** From the start of the program to its end. */
  readonly seconds: number
  /** Of all its processes, like the next; null except on Linux. */
  readonly processorSeconds: number | null
  readonly peakBytes: number | null
}

const ticksOfEndedChildren = () => sum(statOf(process.pid).slice(13, 15))

/** @throws UserError if the program fails */
export async function timedRun(
  { label, file, arguments: args, remedy }: Command,
  stop: AbortSignal,
): Promise<{ output: string; cost: Cost }> {
  stop.throwIfAborted()
  const [beganMs, ticks] = [performance.now(), ticksOfEndedChildren()]
  const child = spawn(file, args, { stdio: ['ignore', 'pipe', 'pipe'] })
  const interrupt = () => child.kill('SIGINT')
  stop.addEventListener('abort', interrupt)
  const peak = child.pid === undefined ? () => null : watchMemory(child.pid)
  let [output, errors] = ['', '']
  child.stdout.setEncoding('utf8').on('data', (text) => {
    output += text
  })
  child.stderr.setEncoding('utf8').on('data', (text) => {
    errors = (errors + text).slice(-2_000)
  })
  const [code] = await once(child, 'close').catch((error: Error) => {
    errors = error.message
    return [null]
  })
  stop.removeEventListener('abort', interrupt)
  const cost = {
    seconds: (performance.now() - beganMs) / 1000,
    processorSeconds:
      process.platform === 'linux' ? (ticksOfEndedChildren() - ticks) / TICKS_PER_SECOND : null,
    peakBytes: peak(),
  }
  if (code === 0) return { output, cost }
  throw new UserError('engine', `${label} failed: ${errors.trim().split('\n').slice(-2).join(' ')}`, remedy)
}
