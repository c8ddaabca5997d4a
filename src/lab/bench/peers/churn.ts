// Workers that come and go and change their speeds during a training, on the same schedule for every contestant.
import type { SwarmFile } from '../../../protocol/swarmfile/schema.js'
import { defaultTiming } from './measures.js'
import type { Start, Training, TrainingEvent } from './training.js'

/** A machine is killed at one interval, and started again a little before the next is killed. Speeds change at another. */
export const churnTiming = { everyMs: 25_000, awayMs: 15_000, tradeMs: 20_000 }

/**
 * The machines that leave, in turn: from both clusters, and of every speed. The first machine stays, because
 * torchft cannot continue without it.
 */
const LEAVING = [4, 1, 6, 3, 5, 2, 7]

/** Two machines of each cluster trade their speeds, so all together are always worth the same. */
const TRADING = [
  [0, 2],
  [5, 7],
]

/** The machines trade their speeds and trade them back, for as long as a turn can take. */
export function speedChanges({ peers }: SwarmFile): SwarmFile['devices']['changes'] {
  const { tradeMs } = churnTiming
  const partners = TRADING.flatMap((pair) => [pair, pair.toReversed()])
  return Array.from({ length: defaultTiming.lossMs / tradeMs }, (_, turn) =>
    partners.map(([peer, partner]) => ({
      atMinutes: ((turn + 1) * tradeMs) / 60_000,
      peer,
      factor: turn % 2 === 0 ? peers[partner].slowdown / peers[peer].slowdown : 1,
    })),
  ).flat()
}

export interface Rejoinable extends Training {
  /** Kills a machine without warning. */
  leave(machine: number): void
  rejoin(machine: number): void
}

export const withChurn =
  (start: (listener: (event: TrainingEvent) => void) => Rejoinable): Start =>
  (listener) => {
    const { everyMs, awayMs } = churnTiming
    let timer: NodeJS.Timeout | undefined
    const leaveAfter = (ms: number, turn: number) => {
      const machine = LEAVING[turn % LEAVING.length]
      timer = setTimeout(() => {
        training.leave(machine)
        timer = setTimeout(() => {
          training.rejoin(machine)
          leaveAfter(everyMs - awayMs, turn + 1)
        }, awayMs)
      }, ms)
    }
    const training = start((event) => {
      if (event.type === 'began') leaveAfter(everyMs - awayMs, 0)
      listener(event)
    })
    return {
      kill: (victim) => training.kill(victim),
      end: () => {
        clearTimeout(timer)
        return training.end()
      },
    }
  }
