// A set of versions that stays small, as they mostly arrive in order.

/** First and last version of each range, ascending. */
export type VersionRanges = readonly (readonly [number, number])[]

/** With more ranges, the oldest gap is given up. */
const MAX_RANGES = 256

export const hasVersion = (ranges: VersionRanges, version: number): boolean =>
  ranges.some(([first, last]) => first <= version && version <= last)

export function withVersion(ranges: VersionRanges, version: number): VersionRanges {
  const touching = [
    version,
    ...ranges.filter(([first, last]) => first - 1 <= version && version <= last + 1).flat(),
  ]
  const all: VersionRanges = [
    ...ranges.filter(([, last]) => last + 1 < version),
    [Math.min(...touching), Math.max(...touching)],
    ...ranges.filter(([first]) => first - 1 > version),
  ]
  return all.length > MAX_RANGES ? all.toSpliced(0, 2, [all[0][0], all[1][1]]) : all
}
