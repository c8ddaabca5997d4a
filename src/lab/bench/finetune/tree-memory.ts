// The memory of a process and all its descendants. Pages that several of them map, such as a base, count once.
import { sum } from '../../../base/statistics.js'
import { procFile, treeOf } from '../process-tree.js'

const SAMPLE_MS = 500

const bytesOf = (pid: number): number =>
  Number(/^Pss:\s+(\d+) kB/m.exec(procFile(`${pid}/smaps_rollup`))?.[1] ?? 0) * 1024

/** @returns ends the watch, and gives the peak in bytes; null except on Linux */
export function watchMemory(pid: number): () => number | null {
  if (process.platform !== 'linux') return () => null
  let peak = 0
  const timer = setInterval(() => {
    peak = Math.max(peak, sum(treeOf(pid).map(bytesOf)))
  }, SAMPLE_MS)
  return () => {
    clearInterval(timer)
    return peak
  }
}
