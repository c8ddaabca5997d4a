// How many cores this process may keep busy. A container's limit may be set on any control group above its own.
import { availableParallelism } from 'node:os'
import { type ControlGroup, controlGroups, type ReadText, readText } from './control-groups.js'

export function availableCores(read: ReadText = readText, machine = availableParallelism()): number {
  const shares = controlGroups('cpu', read).map((group) => shareOf(group, read))
  return Math.max(1, Math.floor(Math.min(machine, ...shares)))
}

/** Cores that a group may keep busy: its quota divided by the period. */
function shareOf({ folder, version }: ControlGroup, read: ReadText): number {
  const [quota, period] =
    version === 2
      ? (read(`${folder}/cpu.max`) ?? '').split(' ')
      : [read(`${folder}/cpu.cfs_quota_us`) ?? '', read(`${folder}/cpu.cfs_period_us`) ?? '']
  const cores = Number.parseInt(quota, 10) / Number.parseInt(period, 10)
  // `max`, -1 or a missing file means no limit.
  return cores > 0 ? cores : Number.POSITIVE_INFINITY
}
