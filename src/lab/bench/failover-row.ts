// The rows of `skein bench failover`: the cost of losing a leader, computed from the events of the peers.
import * as z from 'zod'
import { mean, median } from '../../base/statistics.js'
import { type RecordOf, type RunRecord, recordsOf, timeOf } from '../../protocol/records.js'
import { judge } from '../faults/verdict.js'
import type { LeaderKill } from './failover-kills.js'
import { type Loss, lossesIn } from './failover-losses.js'
import { resultSchema } from './result.js'

const ms = z.number().nonnegative()
const wholeNumber = z.number().int().nonnegative()

export const failoverRowSchema = z.strictObject({
  killedAt: z.string().describe('ISO 8601.'),
  killed: z.string(),
  electedMs: ms.describe('From SIGKILL until the first entry of a new leader is committed.'),
  nextVersionMs: ms.describe('From SIGKILL until any peer applies a new version.'),
  beyondMs: ms.describe('The part of nextVersionMs that exceeds the usual wait for a version.'),
  contributionsLost: wholeNumber.describe(
    'Contributions made around this kill that were never applied and were not pending at the end.',
  ),
  unequalDigests: wholeNumber.describe(
    'Versions around this kill for which two peers got different results.',
  ),
  trainingLost: z
    .number()
    .describe(
      'Share of the time until the new version in which the other peers did not train, minus the usual share.',
    ),
})
export type FailoverRow = z.infer<typeof failoverRowSchema>

export const failoverSummarySchema = z.strictObject({
  kills: wholeNumber,
  peers: wholeNumber,
  voters: wholeNumber,
  electedMedianMs: ms,
  electedWorstMs: ms,
  medianMs: ms.describe('Median of nextVersionMs.'),
  worstMs: ms,
  usualGapMs: ms.describe('Mean time between versions while all peers were alive.'),
  usualRoundMs: ms.describe('Median time of a round, from its assignment to its contribution.'),
  medianBeyondMs: ms.describe('Median of beyondMs, which is nextVersionMs minus usualGapMs, at least 0.'),
  worstBeyondMs: ms,
  lost: wholeNumber,
  losses: z.array(z.string()).default([]).describe('Each lost contribution, with its worker and the reason.'),
  unequal: wholeNumber,
  trainingLost: z.number().describe('Mean of the rows.'),
  brokenPromises: z.array(z.string()),
})
export type FailoverSummary = z.infer<typeof failoverSummarySchema>

export const failoverResultSchema = resultSchema('failover', failoverRowSchema).extend({
  summary: failoverSummarySchema,
})

/** The data for all rows, collected once. */
interface History {
  readonly records: readonly RunRecord[]
  readonly applied: readonly (RecordOf<'applied'> & { readonly ms: number })[]
  readonly steps: readonly (RecordOf<'step-loss'> & { readonly endMs: number })[]
  readonly losses: readonly Loss[]
  readonly unequalMs: readonly number[]
  readonly workers: readonly string[]
}

/** @param kills in chronological order; a kill has no row if the recording ends before the recovery */
export function failoverRows(records: readonly RunRecord[], kills: readonly LeaderKill[]): FailoverRow[] {
  const history = historyOf(records)
  return kills.flatMap((_, number) => rowOf(history, kills, number) ?? [])
}

export function failoverSummary(
  records: readonly RunRecord[],
  kills: readonly LeaderKill[],
  rows: readonly FailoverRow[],
): FailoverSummary {
  const history = historyOf(records)
  const of = (value: (row: FailoverRow) => number) => rows.map(value)
  const worst = (values: readonly number[]) => Math.max(0, ...values)
  const gaps = kills.map((kill) => usualGapMs(history, kill))
  const broken = judge(records).checked.filter((checked) => checked.broken.length > 0)
  return {
    kills: rows.length,
    peers: history.workers.length,
    voters: recordsOf(records, 'voters').at(-1)?.voters.length ?? 1,
    electedMedianMs: median(of(({ electedMs }) => electedMs)),
    electedWorstMs: worst(of(({ electedMs }) => electedMs)),
    medianMs: median(of(({ nextVersionMs }) => nextVersionMs)),
    worstMs: worst(of(({ nextVersionMs }) => nextVersionMs)),
    usualGapMs: mean(gaps),
    usualRoundMs: median(roundsMs(records)),
    medianBeyondMs: median(of(({ beyondMs }) => beyondMs)),
    worstBeyondMs: worst(of(({ beyondMs }) => beyondMs)),
    lost: history.losses.length,
    losses: history.losses.map(({ what }) => what),
    unequal: history.unequalMs.length,
    trainingLost: mean(of(({ trainingLost }) => trainingLost)),
    brokenPromises: broken.flatMap((checked) => checked.broken),
  }
}

function rowOf(history: History, kills: readonly LeaderKill[], number: number): FailoverRow | null {
  const kill = kills[number]
  const { atMs, peer, term, calmSinceMs } = kill
  const elected = recordsOf(history.records, 'leader').find(
    (record) => record.term > term && timeOf(record) >= atMs,
  )
  const reached = versionAt(history, atMs)
  const next = history.applied.find((record) => record.version > reached && record.ms >= atMs)
  if (elected === undefined || next === undefined) return null
  const nextVersionMs = next.ms - atMs
  const others = history.workers.filter((worker) => worker !== peer)
  const idle = (from: number, to: number) =>
    mean(others.map((worker) => 1 - trainedShare(history, worker, from, to)))
  const nearest = (times: readonly number[]) =>
    times.filter((time) => nearestKill(kills, time) === number).length
  return {
    killedAt: new Date(atMs).toISOString(),
    killed: peer,
    electedMs: timeOf(elected) - atMs,
    nextVersionMs,
    beyondMs: Math.max(0, nextVersionMs - usualGapMs(history, kill)),
    contributionsLost: nearest(history.losses.map((loss) => loss.atMs)),
    unequalDigests: nearest(history.unequalMs),
    trainingLost: idle(atMs, next.ms) - idle(calmSinceMs, atMs),
  }
}

function historyOf(records: readonly RunRecord[]): History {
  const applied = recordsOf(records, 'applied').map((record) => ({ ...record, ms: timeOf(record) }))
  applied.sort((a, b) => a.ms - b.ms)
  const steps = recordsOf(records, 'step-loss').map((record) => ({ ...record, endMs: timeOf(record) }))
  return {
    records,
    applied,
    steps,
    losses: lossesIn(records),
    unequalMs: unequalVersions(records),
    workers: [...new Set(recordsOf(records, 'step-loss').map(({ peer }) => peer))],
  }
}

/** The highest version that any peer had before this time. */
function versionAt({ records }: History, atMs: number): number {
  return records.reduce((most, record) => {
    if (record.type !== 'applied' && record.type !== 'digest') return most
    return timeOf(record) < atMs ? Math.max(most, record.version) : most
  }, 0)
}

/**
 * Mean time between versions while all peers were alive, as
 * an estimate for the next version without the kill.
 */
function usualGapMs({ applied }: History, { calmSinceMs, atMs }: LeaderKill): number {
  const versions = new Set(
    applied.flatMap(({ ms: at, version }) => (at > calmSinceMs && at <= atMs ? [version] : [])),
  )
  return versions.size === 0 ? 0 : (atMs - calmSinceMs) / versions.size
}

function trainedShare({ steps }: History, worker: string, fromMs: number, toMs: number): number {
  if (toMs <= fromMs) return 0
  let trainedMs = 0
  for (const { peer, endMs, ms: tookMs } of steps) {
    if (peer !== worker) continue
    trainedMs += Math.max(0, Math.min(endMs, toMs) - Math.max(endMs - tookMs, fromMs))
  }
  return Math.min(1, trainedMs / (toMs - fromMs))
}

function unequalVersions(records: readonly RunRecord[]): number[] {
  const first = new Map<number, string>()
  const unequal = new Map<number, number>()
  for (const record of recordsOf(records, 'digest')) {
    if (first.getOrInsert(record.version, record.digest) !== record.digest)
      unequal.getOrInsert(record.version, timeOf(record))
  }
  return [...unequal.values()]
}

/** Times from a round's assignment to its contribution. */
function roundsMs(records: readonly RunRecord[]): number[] {
  const given = new Map(recordsOf(records, 'assigned').map((record) => [record.assignment, timeOf(record)]))
  return recordsOf(records, 'contributed').flatMap((record) => {
    const at = given.get(record.assignment)
    return at === undefined || at > timeOf(record) ? [] : [timeOf(record) - at]
  })
}

function nearestKill(kills: readonly LeaderKill[], atMs: number): number {
  const distances = kills.map((kill) => Math.abs(kill.atMs - atMs))
  return distances.indexOf(Math.min(...distances))
}
