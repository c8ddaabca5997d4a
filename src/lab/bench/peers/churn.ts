// Workers that come and go during a training, on the same schedule for every contestant.
import type { Start, Training, TrainingEvent } from './training.js'

/** A machine is killed at this interval, and started again a little before the next one is killed. */
export const churnTiming = { everyMs: 25_000, awayMs: 15_000 }

/**
 * The machines that leave, in turn: from both clusters, and of every speed. The first machine stays, because
 * `torchrun` cannot continue without it.
 */
const LEAVING = [4, 1, 6, 3, 5, 2, 7]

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
