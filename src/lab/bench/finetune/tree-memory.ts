// The memory of a process and all its descendants. Pages that several of them map, such as a base, count once.
import { readdirSync, readFileSync } from 'node:fs'

const SAMPLE_MS = 500

/** Empty if the process has ended meanwhile. */
function read(path: string): string {
  try {
    return readFileSync(path, 'utf8')
  } catch {
    return ''
  }
}

function bytesUnder(pid: number): number {
  const own = Number(/^Pss:\s+(\d+) kB/m.exec(read(`/proc/${pid}/smaps_rollup`))?.[1] ?? 0) * 1024
  if (own === 0) return 0
  // Each thread lists the children that it started.
  const children = threadsOf(pid).flatMap(
    (thread) => read(`/proc/${pid}/task/${thread}/children`).match(/\d+/g) ?? [],
  )
  return children.reduce((sum, child) => sum + bytesUnder(Number(child)), own)
}

function threadsOf(pid: number): string[] {
  try {
    return readdirSync(`/proc/${pid}/task`)
  } catch {
    return []
  }
}

/** @returns ends the watch, and gives the peak in bytes; null except on Linux */
export function watchMemory(pid: number): () => number | null {
  if (process.platform !== 'linux') return () => null
  let peak = 0
  const timer = setInterval(() => {
    peak = Math.max(peak, bytesUnder(pid))
  }, SAMPLE_MS)
  return () => {
    clearInterval(timer)
    return peak
  }
}
