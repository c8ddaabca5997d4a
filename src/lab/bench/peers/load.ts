// How busy other programs keep this machine while a contestant is measured.
import { sum } from '../../../base/statistics.js'
import { procFile, statOf, treeOf } from '../process-tree.js'

const TICKS_PER_SECOND = 100

/** Processor time of all processes but the bench's, and what a hypervisor gave to other guests. */
function secondsOfOthers(): number {
  // Interrupts are left out: they mostly carry the contestant's packets.
  const [user, nice, system, , , , , steal] = (procFile('stat').match(/\d+/g) ?? []).map(Number)
  // The times of each process and of its ended children, as user and as system.
  const own = treeOf(process.pid).flatMap((pid) => statOf(pid).slice(11, 15))
  return (user + nice + system + steal - sum(own)) / TICKS_PER_SECOND
}

/** @returns how many cores others have used on average since this call; null except on Linux */
export function watchLoad(): () => number | null {
  if (process.platform !== 'linux') return () => null
  const [before, beganMs] = [secondsOfOthers(), performance.now()]
  return () => Math.max(0, (1000 * (secondsOfOthers() - before)) / (performance.now() - beganMs))
}
