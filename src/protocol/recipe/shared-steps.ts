// Divides a batch among the machines of a team, and decides whether averaging their gradients in every step pays.
//
// Machines that take their own steps drift apart, so n of them learn only as much as about n^0.5. With shared steps they
// learn like one machine with a larger batch, but wait for the exchange and for each other, and each repeats the update.

import { sum } from '../../base/statistics.js'
import { fixedShareOfStep } from '../inner/muon-work.js'
import type { BatchShare } from '../inner/round-plan.js'
import { averagingMs } from '../outer/round-costs.js'
import type { GroupBackend } from '../ports/group.js'
import type { RunConfig } from '../swarmfile/run-schema.js'

/** The machines of a cluster share their steps, or this is why they do not. */
export const stepChoices = [
  'shared',
  'unequal',
  'short-steps',
  'slow-network',
  'corrupt',
  'memory',
  'counts-versions',
] as const
export type StepChoice = (typeof stepChoices)[number]

export interface TeamChoice {
  /** In a federated run, this is the name of a site. */
  readonly cluster: string
  readonly choice: StepChoice
  /** What carries the gradients of shared steps, once a round has shown it. */
  readonly by?: GroupBackend | 'skein'
}

/** A machine that could share its steps. */
export interface Sharer {
  /** The duration of a step on its own. */
  readonly stepMs: number
  /** The share of a batch that it reads in such a step, if the run splits its batches. It keeps that share. */
  readonly batch?: BatchShare
}

export interface Division {
  /** Each machine's share of a full batch; null if it is too slow even for the smallest, and takes its own steps. */
  readonly batches: readonly (BatchShare | null)[]
  /** The duration of a shared step, without the exchange. */
  readonly stepMs: number
  /** The team's speedup over its machines taking their own steps, if an exchange takes this long. */
  speedup(exchangeMs: number): number
}

const driftPower = 0.5
/** A shared step may take this much longer than the fastest machine needs, if others then read more rows. */
const stretches = [1.01, 1.1, 1.25]
const wholeBatch = { share: 1, cost: 1 }

/** Returns null if fewer than two machines can keep step with each other. */
export function divideBatch(machines: readonly Sharer[], run: RunConfig): Division | null {
  const fastestMs = Math.min(...machines.map(({ stepMs }) => stepMs))
  const divisions = stretches.flatMap((stretch) => {
    const batches = machines.map(({ stepMs, batch = wholeBatch }) =>
      run.inner.split ? batch : largestShare((stretch * fastestMs) / stepMs, run),
    )
    const members = machines.flatMap(({ stepMs, batch = wholeBatch }, i) => {
      const own = batches[i]
      return own === null ? [] : { ...own, ms: (stepMs * own.cost) / batch.cost, alone: batch.share / stepMs }
    })
    if (members.length < 2) return []
    const stepMs = Math.max(...members.map(({ ms }) => ms))
    const rows = sum(members.map(({ share }) => share))
    const best = Math.max(...members.map(({ alone }) => alone))
    const apart = best * (sum(members.map(({ alone }) => alone)) / best) ** driftPower
    const speedup = (exchangeMs: number) => rows / (stepMs + exchangeMs) / apart
    return { batches, stepMs, speedup, rate: rows / stepMs }
  })
  return divisions.sort((a, b) => b.rate - a.rate).at(0) ?? null
}

/** Shares are no finer than this, because engines compile a program for each number of rows. */
export const maxBatchParts = 8

/** The largest share of a batch, in whole rows, that takes at most `time` full steps. */
function largestShare(time: number, run: RunConfig): BatchShare | null {
  const parts = [maxBatchParts, 4, 2].find((count) => run.inner.batch % count === 0) ?? 1
  const fixed = fixedShareOfStep(run)
  const share = Math.min(1, Math.floor((parts * (time - fixed)) / (1 - fixed)) / parts)
  return share > 0 ? { share, cost: 1 - (1 - fixed) * (1 - share) } : null
}

/**
 * The least that an exchange takes on any network, with its two hops between processes. A trial measures the real time. In a
 * group, the exchange may hide behind the backward pass.
 */
export const leastExchangeMs = (parameters: number, inGroup = false): number =>
  3 + (inGroup ? 0 : averagingMs(parameters))
