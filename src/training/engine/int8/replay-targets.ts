// Replay holds a model to the predictions of its base. If those were computed with other rounding than the steps use,
// the adapters would learn the difference. So a peer computes them again for conversations from such a machine.
import { idOf } from '../../../base/tokens.js'
import type { ReplaySample } from '../../../protocol/inner/packed-row.js'
import type { ReplayScript } from '../../../protocol/inner/replay.js'
import type { Engine } from '../engine.js'
import { Lanes, laneCount } from '../generation/lanes.js'

/** Marks conversations whose targets this engine has computed. */
export const computedOn = ({ int8 }: Engine, replayed: readonly ReplaySample[]): ReplaySample[] =>
  replayed.map(({ tokens, means }) => ({ tokens, means, ...(int8 && { int8 }) }))

/**
 * Returns replay samples whose targets have this engine's rounding. Recomputing is as slow as generating, so a peer
 * that already has such samples recomputes only enough others to reach `count`.
 */
export async function withOwnTargets(
  engine: Engine,
  { start, length, count }: ReplayScript,
  replayed: readonly ReplaySample[],
  onShare: (done: number) => void,
): Promise<readonly ReplaySample[]> {
  const own = replayed.filter(({ int8 }) => int8 === engine.int8)
  const wanted = own.length === 0 ? replayed.length : Math.max(0, count - own.length)
  const others = replayed.filter(({ int8 }) => int8 !== engine.int8).slice(0, wanted)
  if (others.length === 0) return own
  const shared = start.length - 1
  const redone = others.map(({ tokens, means }) => ({ tokens, means: new Float32Array(means.length) }))
  const atOnce = laneCount(engine, redone.length, length)
  const compute = async (lanes: Lanes) => {
    for (let first = 0; first < redone.length; first += atOnce) {
      const batch = redone.slice(first, first + atOnce)
      const targets = batch.map(() => 0)
      for (let at = shared; batch.some(({ tokens }) => at + 1 < tokens.length); at++) {
        onShare((first + (batch.length * (at - shared)) / length) / redone.length)
        const ids = batch.map(({ tokens }) => idOf(tokens[at] ?? 0))
        for (const [lane, { means }] of (await lanes.read(ids, at - shared)).entries())
          if (batch[lane].tokens[at + 1] >= 0) batch[lane].means.set(means, means.length * targets[lane]++)
      }
    }
  }
  await Lanes.with(engine, start.slice(0, shared), length, compute, atOnce)
  return [...own, ...computedOn(engine, redone)]
}
