// The speedup of a row to the final loss of another, measured with shortened runs. The loss curve of a longer
// run would understate it, because its learning rate has not decayed yet at that point.
import type { SweepConfig } from '../../protocol/swarmfile/schema.js'
import { hasAll, type Setting } from '../../protocol/swarmfile/sweep.js'
import type { Stat } from './statistics.js'

export interface Speedup {
  readonly times: number
  /** The loss lies beyond those of the runs, so the speedup may be higher. */
  readonly isAtLeast: boolean
  /** The same if it may be lower. */
  readonly isAtMost?: true
}

interface Ended {
  readonly settings: Setting
  readonly seconds: Stat | null
  readonly loss: Stat | null
}

/**
 * For each row to compare with, by its name; null if no run reaches that loss. Empty unless the row is the longest of
 * those that differ only on the axis. If it is the only one, its loss is looked up among the other row's runs instead.
 */
export function speedupOf(
  row: Ended,
  rows: readonly Ended[],
  { axis, than }: NonNullable<SweepConfig['sooner']>,
): Readonly<Record<string, Speedup | null>> {
  const { [axis]: _, ...others } = row.settings
  const endsWith = (values: Setting) => endsOf(rows.filter(({ settings }) => hasAll(settings, values)))
  const ends = endsWith(others)
  if (ends.length === 0 || ends.at(-1)?.seconds !== row.seconds?.mean) return {}
  return Object.fromEntries(
    Object.entries(than).flatMap(([name, values]) => {
      const theirs = endsWith({ ...others, ...values })
      if (theirs.length === 0 || hasAll(row.settings, values)) return []
      if (ends.length > 1) return [[name, against(ends, theirs[theirs.length - 1])]]
      return theirs.length > 1 ? [[name, among(theirs, ends[0])]] : []
    }),
  )
}

interface End {
  readonly seconds: number
  readonly loss: number
}

/** Means over the seeds, shortest first. */
const endsOf = (rows: readonly Ended[]): End[] =>
  rows
    .flatMap(({ seconds, loss }) => (seconds && loss ? [{ seconds: seconds.mean, loss: loss.mean }] : []))
    .sort((a, b) => a.seconds - b.seconds)

/** Between two runs, the loss is taken to fall in a line with the logarithm of time. It really falls sooner. */
function against(ends: readonly End[], target: End): Speedup | null {
  const at = ends.findIndex(({ loss }) => loss <= target.loss)
  if (at < 0) return null
  if (at === 0) return { times: target.seconds / ends[0].seconds, isAtLeast: true }
  const [short, long] = [ends[at - 1], ends[at]]
  const share = (short.loss - target.loss) / (short.loss - long.loss)
  return {
    times: target.seconds / (short.seconds * (long.seconds / short.seconds) ** share),
    isAtLeast: false,
  }
}

/** The speedup of a run over other runs of several lengths. */
function among(theirs: readonly End[], own: End): Speedup {
  const inverse = against(theirs, own)
  if (inverse === null) return { times: theirs[theirs.length - 1].seconds / own.seconds, isAtLeast: true }
  return { times: 1 / inverse.times, isAtLeast: false, ...(inverse.isAtLeast && { isAtMost: true }) }
}
