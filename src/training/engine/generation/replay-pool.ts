// Fills a peer's pool of replay samples, from all scripts of a run.

import { idOf } from '../../../base/tokens.js'
import type { ReplaySample } from '../../../protocol/inner/packed-row.js'
import type { ReplayScript } from '../../../protocol/inner/replay.js'
import type { Engine } from '../engine.js'
import { computedOn, withOwnTargets } from '../int8/replay-targets.js'
import { generateReplay } from './replay-writer.js'

/** @param given the samples of another peer or an earlier start; without them, the base writes new ones */
export async function replayPool(
  engine: Engine,
  scripts: readonly ReplayScript[],
  given: readonly ReplaySample[] | null,
  onShare: (done: number) => void,
  isCutShort?: () => boolean,
): Promise<ReplaySample[]> {
  // One start may be the beginning of another. Scripts with the same start can compute each other's targets.
  const byLength = scripts.toSorted((a, b) => b.start.length - a.start.length)
  const scriptOf = ({ tokens }: ReplaySample) =>
    byLength.find(({ start }) => start.every((id, at) => id === idOf(tokens[at])))
  const pool: ReplaySample[] = []
  for (const [index, script] of scripts.entries()) {
    const report = (done: number) => onShare((index + done) / scripts.length)
    const own = given?.filter((sample) => scriptOf(sample) === script)
    pool.push(
      ...(own === undefined
        ? computedOn(engine, await generateReplay(engine, script, report, isCutShort))
        : await withOwnTargets(engine, script, own, report)),
    )
  }
  return pool
}
