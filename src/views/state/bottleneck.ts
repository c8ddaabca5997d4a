// Turns the time that machines have spent into shares, and names what holds their swarm back.

import { mean, sum } from '../../base/statistics.js'
import {
  shareOf,
  type TimeRow,
  type TimeSpent,
  type TimeUse,
  timeUses,
  totalOf,
} from '../../protocol/wire/time-spent.js'
import { percent } from '../format/numbers.js'

/** Whole percentages that add up to 100, in the order of `timeUses`. */
export function percentagesOf(ms: TimeSpent): number[] {
  const ends = timeUses.map((_, at) =>
    Math.round(100 * sum(timeUses.slice(0, at + 1).map((use) => shareOf(ms, use)))),
  )
  return ends.map((end, at) => end - (ends[at - 1] ?? 0))
}

/** Keeps the later row of each start. Peers pass on what they have heard, which may be older. */
export function withRows(known: readonly TimeRow[], rows: readonly TimeRow[]): TimeRow[] {
  const all = new Map<string, TimeRow>()
  for (const row of [...known, ...rows]) {
    const key = `${row.start} ${row.name}`
    if (totalOf(row.ms) >= totalOf((all.get(key) ?? row).ms)) all.set(key, row)
  }
  return [...all.values()]
}

export type MachineTime = Pick<TimeRow, 'name' | 'ms'>

/** Adds up the starts of each machine, in the order of their names. */
export function byMachine(rows: readonly TimeRow[]): MachineTime[] {
  const all = new Map<string, TimeSpent>()
  for (const { name, ms } of withRows([], rows)) {
    const added = timeUses.map((use) => [use, ms[use] + (all.get(name)?.[use] ?? 0)])
    all.set(name, Object.fromEntries(added))
  }
  return [...all].map(([name, ms]) => ({ name, ms })).sort((a, b) => a.name.localeCompare(b.name))
}

const causes: Record<Exclude<TimeUse, 'computing'>, readonly [what: string, remedy: string]> = {
  data: ['the dataset', 'give it a copy on a fast local disk with --corpus'],
  gradients: [
    'the exchange of gradients',
    'give its cluster a faster network, or its slowest machine another --cluster',
  ],
  transfers: ['the network', 'give it a faster link, or lift --max-upload and --max-download'],
  saving: ['a disk', 'put its run folder on a faster one'],
  waiting: ['waiting for others', 'leave out the slowest machine, or those that are paused or on standby'],
  validation: ['validation', 'resume with a higher --set run.validation.everyVersions'],
}

/** A use that costs less of the time than this is not worth mending. */
const small = 0.15

/** The use that costs the swarm most. */
export function bottleneckOf(rows: readonly MachineTime[]): TimeUse {
  const shares = (use: TimeUse) => rows.map(({ ms }) => shareOf(ms, use))
  // Everyone waits for the disk of a voter, and waiting is often just the effect of another machine's delay.
  const costOf = (use: TimeUse) =>
    use === 'saving' ? Math.max(...shares(use)) : mean(shares(use)) / (use === 'waiting' ? 2 : 1)
  const others = timeUses.filter((use) => use !== 'computing')
  const worst = others.reduce((a, b) => (costOf(b) > costOf(a) ? b : a))
  return costOf(worst) < small ? 'computing' : worst
}

/** One sentence with the bottleneck and its remedy. @param rows at least one */
export function bottleneckText(rows: readonly MachineTime[]): string {
  const use = bottleneckOf(rows)
  if (use === 'computing')
    return `computing, which takes ${percent(mean(rows.map(({ ms }) => shareOf(ms, use))))} of the time; more or faster machines would help`
  const { name, ms } = rows.reduce((a, b) => (shareOf(b.ms, use) > shareOf(a.ms, use) ? b : a))
  const [what, remedy] = causes[use]
  return `${what}, which costs ${name} ${percentagesOf(ms)[timeUses.indexOf(use)]} % of its time; ${remedy}`
}
