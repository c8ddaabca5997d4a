// Measures the sides of a row in turns. Each side has a turn
// in every round, so disturbances affect all of them equally.

import { setTimeout as pause } from 'node:timers/promises'
import { clamp, sum } from '../../../base/statistics.js'
import type { Contestant } from './contestant.js'
import type { Measurements, SideMeasurements } from './engine-row.js'

/** One process for training steps, and one for the maximum speed of matrix products on the same hardware. */
export interface Side {
  readonly steps: Pick<Contestant, 'steps' | 'peakBytes'>
  readonly products: Pick<Contestant, 'sgemm'> | null
}

export interface Contest {
  readonly engine: Side
  readonly torch: Side | null
  readonly onGpu: boolean
}

const ROUNDS = 5
/** The first step compiles, and the second still has to allocate memory and fill caches. */
const WARM_UP_STEPS = 2
/** Target for the total time of a side's steps if their number is not given, and limits of that number. */
const TIMED_MS = 10_000
const MIN_STEPS = 10
const MAX_STEPS = 200
/** Threads of the other side may spin this long while they wait for more work. */
const SETTLE_MS = 250
/** Matrix sizes that are large enough for full speed. */
const MATRIX = { cpu: 2048, gpu: 4096 } as const

/**
 * @param steps number of timed steps for each side, or null for as many as fit in TIMED_MS
 * @param progressed called with the finished share and the remaining milliseconds
 */
export async function takeTurns(
  { engine, torch, onGpu }: Contest,
  steps: number | null,
  progressed: (share: number, leftMs: number) => void,
  settleMs = SETTLE_MS,
): Promise<Measurements> {
  const matrix = onGpu ? MATRIX.gpu : MATRIX.cpu
  const runs = [engine, ...(torch === null ? [] : [torch])].map((side) => new Run(side, matrix, settleMs))
  for (const run of runs) await run.warmUp()
  const paces = runs.map(({ paceMs }) => paceMs)
  const count = steps ?? clamp(Math.ceil(TIMED_MS / Math.max(...paces)), MIN_STEPS, MAX_STEPS)
  const rounds = Math.min(ROUNDS, count)

  const start = performance.now()
  let leftMs = sum(paces) * (count + rounds)
  for (let round = 0; round < rounds; round++) {
    progressed(round / rounds, leftMs)
    for (const run of runs) await run.takeTurn(stepsOfRound(count, rounds, round))
    leftMs = ((performance.now() - start) / (round + 1)) * (rounds - round - 1)
  }
  progressed(1, 0)
  const [ours, theirs] = await Promise.all(runs.map((run) => run.measurements()))
  return { engine: onGpu ? { ...ours, peakBytes: null } : ours, torch: theirs ?? null }
}

/** The measurements of one side over all rounds. */
class Run {
  readonly #ms: number[] = []
  #best: number | null = null
  paceMs = 0

  constructor(
    private readonly side: Side,
    private readonly matrix: number,
    private readonly settleMs: number,
  ) {}

  async warmUp(): Promise<void> {
    await pause(this.settleMs)
    this.paceMs = (await this.side.steps.steps(WARM_UP_STEPS)).at(-1)!
  }

  /** The first step is not counted, because the caches still contain data of the other side. */
  async takeTurn(count: number): Promise<void> {
    await pause(this.settleMs)
    this.#ms.push(...(await this.side.steps.steps(count + 1)).slice(1))
    if (this.side.products === null) return
    await pause(this.settleMs)
    this.#best = Math.max(this.#best ?? 0, await this.side.products.sgemm(this.matrix))
  }

  async measurements(): Promise<SideMeasurements> {
    return { ms: this.#ms, peakBytes: await this.side.steps.peakBytes(), sgemmGflops: this.#best }
  }
}

/** Distributes `count` steps over the rounds as evenly as possible. */
function stepsOfRound(count: number, rounds: number, round: number): number {
  return Math.floor((count * (round + 1)) / rounds) - Math.floor((count * round) / rounds)
}
