// A process and its descendants, as Linux lists them.
import { readdirSync, readFileSync } from 'node:fs'

/** A file of /proc. Empty if the process has ended meanwhile. */
export function procFile(path: string): string {
  try {
    return readFileSync(`/proc/${path}`, 'utf8')
  } catch {
    return ''
  }
}

/** The fields of /proc/PID/stat after the name, which may contain spaces. The first is the state. */
export const statOf = (pid: number): number[] =>
  (procFile(`${pid}/stat`).split(') ').at(-1) ?? '').split(' ').map(Number)

export function treeOf(pid: number): number[] {
  // Each thread lists the children that it started.
  const children = threadsOf(pid).flatMap(
    (thread) => procFile(`${pid}/task/${thread}/children`).match(/\d+/g) ?? [],
  )
  return [pid, ...children.flatMap((child) => treeOf(Number(child)))]
}

function threadsOf(pid: number): string[] {
  try {
    return readdirSync(`/proc/${pid}/task`)
  } catch {
    return []
  }
}

/** The unit of the processor times in /proc. */
export const TICKS_PER_SECOND = 100
