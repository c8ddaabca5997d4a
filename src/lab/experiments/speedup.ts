// The speedup of a row to the final loss of another, measured with shortened runs. The loss curve of a longer
// run would understate it, because its learning rate has not decayed yet at that point.
import type { SweepConfig } from '../../protocol/swarmfile/schema.js'
import { hasAll, type Setting } from '../../protocol/swarmfile/sweep.js'
import type { Stat } from './statistics.js'

export interface Speedup {
  readonly times: number
  /** Even its shortest run reaches the loss, so it may be sooner still. */
  readonly isAtLeast: boolean
}

interface Ended {
  readonly settings: Setting
  readonly seconds: Stat | null
  readonly loss: Stat | null
}

/**
 * For each row to compare with, by its name; null if no run reaches that loss. Empty unless the row is the longest of
 * several that differ only on the axis.
 */
export function speedupOf(
  row: Ended,
  rows: readonly Ended[],
  { axis, than }: NonNullable<SweepConfig['sooner']>,
): Readonly<Record<string, Speedup | null>> {
  const { [axis]: _, ...others } = row.settings
  const ends = endsOf(rows.filter(({ settings }) => hasAll(settings, others)))
  if (ends.length < 2 || ends.at(-1)?.seconds !== row.seconds?.mean) return {}
  return Object.fromEntries(
    Object.entries(than).flatMap(([name, values]) => {
      const target = endsOf(rows.filter(({ settings }) => hasAll(settings, { ...others, ...values }))).at(-1)
      return target === undefined || hasAll(row.settings, values) ? [] : [[name, against(ends, target)]]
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
