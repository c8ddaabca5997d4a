// Chooses the checkpoints that a run keeps: the newest few, and older ones that thin out with their age.

import type { Version } from '../../base/ids.js'
import { clamp } from '../../base/statistics.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'

export type Retention = Required<RunConfig['checkpoints']>

const usualOlder = { bytes: 10e9, most: 8 }

export function retentionOf({ checkpoints }: Pick<RunConfig, 'checkpoints'>, parameters: number): Retention {
  const fitting = Math.floor(usualOlder.bytes / (Float32Array.BYTES_PER_ELEMENT * parameters))
  return { older: clamp(fitting, 1, usualOlder.most), ...checkpoints }
}

/**
 * A version that is not scheduled stays only while it is the newest. Among the older ones, that one goes first whose
 * neighbours are closest in the ratio of their ages. So the oldest stays, and their ages grow about geometrically.
 *
 * @param versions newest first
 */
export function keptVersions(
  versions: readonly Version[],
  { keep, older, everyVersions }: Retention,
): Version[] {
  const kept = versions.filter((version, at) => at === 0 || version % everyVersions === 0)
  const age = (at: number) => kept[0] - kept[at] + everyVersions
  while (older > 0 && kept.length > keep + older) {
    const gaps = kept.slice(keep, -1).map((_, i) => age(keep + i + 1) / age(keep + i - 1))
    kept.splice(keep + gaps.indexOf(Math.min(...gaps)), 1)
  }
  return kept.slice(0, keep + older)
}
