// Summarizes a run from its records, which look the same for virtual and real runs.

import { mean, sum } from '../../base/statistics.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import { batchesIn, changesIn, type RecordOf, recordsOf, timeOf } from '../../protocol/records.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { resolveModel } from '../../training/model/config.js'
import { llamaLayout, resolveLlama } from '../../training/model/llama-sizes.js'
import { layoutOf, withoutEmbeddings } from '../../training/model/parameters.js'
import { maximum, minimum } from './statistics.js'

/** A validation, and the resources used until then. */
export interface Point {
  readonly version: number
  /** Local steps of all workers whose contributions were applied. */
  readonly updates: number
  /** Tokens trained on in these steps. */
  readonly tokens: number
  /** Since the first assignment. */
  readonly seconds: number
  /** Total size of all contributions, which depends on method and codec. */
  readonly bytes: number
  /** In nats per token; infinite if it was not a number. */
  readonly loss: number
}

/** Steps, tokens and bytes are totals of all peers. */
export interface Measures {
  /** The version of skein that computed the run; null if no peer introduced itself. */
  readonly version: string | null
  /**
   * Number of parameters of the model, and of peers that started. Both are 0 if no peer introduced
   * itself, as in a forecast.
   */
  readonly parameters: number
  /** Parameters without embeddings, as counted by scaling laws. */
  readonly nonEmbedding: number
  readonly peers: number
  /** Applied local steps, the tokens in them, and the number of versions they produced. */
  readonly updates: number
  readonly tokens: number
  readonly serverUpdates: number
  /** How often the training text was read; absent if the records do not say how long it is. */
  readonly passes?: number
  /** From the first assignment to the last contribution; in virtual time for simulations. */
  readonly seconds: number
  /** Mean number of local steps per assignment. */
  readonly meanSteps: number
  /** Versions created between the start of a contribution's round and its application. */
  readonly meanStaleness: number
  readonly maxStaleness: number
  /** Bytes sent and received by peers other than leaders. */
  readonly bytesUp: number
  readonly bytesDown: number
  /** Bytes sent by the last leader. */
  readonly leaderBytesUp: number
  /** Bytes sent from one cluster to another. */
  readonly interClusterBytes: number
  /** In the order of versions, starting with the initial parameters. */
  readonly curve: readonly Point[]
  /** Share of held-out samples classified correctly at the end, or of answers that match exactly; null without either. */
  readonly accuracy: number | null
  /**
   * Set if the run failed, or if its last version has no loss or a useless one. Such
   * results must not be compared.
   */
  readonly diverged: boolean
}

/** The summary of a run by its last leader. */
export type End = Pick<
  RecordOf<'run-finished'>,
  'ok' | 'versions' | 'steps' | 'tokens' | 'interClusterBytes'
> & {
  /** The version whose loss counts as that of the run; the last one by default. */
  readonly judged?: number
}

type Applied = RecordOf<'applied'>

/** Whether a run has finished and no more records will follow. Only complete runs count. */
export const isComplete = (records: readonly EventRecord[]): boolean =>
  recordsOf(records, 'run-finished').length > 0

/**
 * @param records of a complete run
 * @param end progress of a run that is not complete
 */
export function measuresOf(records: readonly EventRecord[], end?: End): Measures {
  const finished: End | undefined = end ?? recordsOf(records, 'run-finished').at(-1)
  if (finished === undefined) throw new Error('the records do not belong to a complete run')
  const started = recordsOf(records, 'run-started')
  const assigned = firstOf(recordsOf(records, 'assigned'), ({ assignment }) => assignment)
  const applied = firstOf(recordsOf(records, 'applied'), ({ version }) => version)
  // A time limit can end a run before its first round.
  const beganAt = assigned.length === 0 ? 0 : minimum(assigned.map(timeOf))
  const staleness = applied.map((record) => record.staleness)
  const curve = curveOf(records, applied, beganAt, tokensBy([...changesIn(records), finished]))
  const updates = Math.floor(sum(applied.map(batchesIn)))
  const trainTokens = started.at(0)?.trainTokens
  const { judged = finished.versions } = finished
  // Validators do not report a loss that is not a number.
  const last = recordsOf(records, 'validated').find((record) => record.version === judged)
  return {
    version: started[0]?.program ?? null,
    ...sizesOf(started.at(0)),
    peers: new Set(started.map(({ peer }) => peer)).size,
    updates,
    tokens: finished.tokens,
    serverUpdates: finished.versions,
    ...(trainTokens !== undefined && { passes: finished.tokens / trainTokens }),
    seconds: (maximum([beganAt, ...applied.map(timeOf)]) - beganAt) / 1000,
    meanSteps: mean(assigned.map(({ steps }) => steps)),
    meanStaleness: mean(staleness),
    maxStaleness: maximum([0, ...staleness]),
    ...bytesOf(records),
    interClusterBytes: finished.interClusterBytes,
    curve,
    accuracy: last?.accuracy ?? (last?.exact ? last.exact.right / last.exact.of : null),
    diverged: finished.ok === false || last === undefined || isLost(curve, started.at(0)),
  }
}

/**
 * Whether the final loss is both higher than the initial loss and higher than that of guessing. A run that
 * started from trained parameters and ends slightly worse is still a valid result; omitting it would make
 * its row look better.
 */
function isLost(curve: readonly Point[], started?: RecordOf<'run-started'>): boolean {
  const { loss } = curve[curve.length - 1]
  return loss === Infinity || loss > Math.max(curve[0].loss, Math.log(started?.vocabulary ?? 1))
}

function sizesOf(started?: RecordOf<'run-started'>): Pick<Measures, 'parameters' | 'nonEmbedding'> {
  const { parameters = 0 } = started ?? {}
  const { model } = configOf(started)
  if (model?.kind === 'llama')
    return { parameters, nonEmbedding: withoutEmbeddings(llamaLayout(resolveLlama(model, 1))) }
  // The other kinds have no embeddings.
  if (model?.kind !== 'gpt') return { parameters, nonEmbedding: parameters }
  return { parameters, nonEmbedding: withoutEmbeddings(layoutOf(resolveModel(model, 1))) }
}

const configOf = (started?: RecordOf<'run-started'>) => (started?.config ?? {}) as Partial<RunConfig>

/** Keeps the first record of each entry, because a new leader may report entries again. */
export function firstOf<One extends EventRecord>(
  records: readonly One[],
  id: (record: One) => unknown,
): readonly One[] {
  const latestFirst = [...records].sort((a, b) => timeOf(b) - timeOf(a))
  return [...new Map(latestFirst.map((record) => [id(record), record])).values()]
}

/**
 * Validations by version. Each is dated to when its version was created, no matter how long validating took.
 */
function curveOf(
  records: readonly EventRecord[],
  work: readonly Applied[],
  beganAt: number,
  tokensAfter: (updates: number) => number,
): readonly Point[] {
  const madeAt = new Map(work.map((record) => [record.version, timeOf(record)]))
  const validated = new Map(recordsOf(records, 'validated').map(({ version, loss }) => [version, loss]))
  const contributed = firstOf(recordsOf(records, 'contributed'), ({ assignment }) => assignment)
  const wentBack = new Set(changesIn(records).map(({ version }) => version + 1))
  const stepsUntil = totalUntil(work, batchesIn)
  const bytesUntil = totalUntil(contributed, ({ bytes }) => bytes)
  return [...validated]
    .sort(([a], [b]) => a - b)
    .map(([version, loss]) => {
      // No contribution has made the version with which a run goes back.
      const at =
        madeAt.get(version) ?? (wentBack.has(version) ? madeAt.get(version - 1) : undefined) ?? beganAt
      const updates = stepsUntil(at)
      const seconds = (at - beganAt) / 1000
      // JSON can represent a loss that is not a number only as null.
      return {
        version,
        updates,
        tokens: tokensAfter(updates),
        seconds,
        bytes: bytesUntil(at),
        loss: loss ?? Infinity,
      }
    })
}

/** Interpolates the tokens between known points, as the steps of each stage may have another size. */
const tokensBy = (known: readonly Pick<End, 'steps' | 'tokens'>[]) => (updates: number) => {
  const from = known.slice(0, -1).findLast(({ steps }) => steps < updates) ?? { steps: 0, tokens: 0 }
  const to = known.find(({ steps }) => steps >= updates) ?? known[known.length - 1]
  return (
    from.tokens + (updates - from.steps) * ((to.tokens - from.tokens) / Math.max(1, to.steps - from.steps))
  )
}

/** Returns a function for the total up to a given time, which must be called with increasing times. */
function totalUntil<One extends EventRecord>(records: readonly One[], amount: (record: One) => number) {
  const inTime = records.map((record) => ({ at: timeOf(record), amount: amount(record) }))
  inTime.sort((a, b) => a.at - b.at)
  let next = 0
  let total = 0
  return (at: number): number => {
    while (next < inTime.length && inTime[next].at <= at) total += inTime[next++].amount
    return total
  }
}

type Bytes = Pick<Measures, 'bytesUp' | 'bytesDown' | 'leaderBytesUp'>

function bytesOf(records: readonly EventRecord[]): Bytes {
  const leader = recordsOf(records, 'leader').at(-1)?.leader
  const accounts = recordsOf(records, 'peer-finished')
  const workers = accounts.filter(({ peer }) => peer !== leader)
  const sentBy = (some: typeof accounts) => sum(some.flatMap(({ bytesSent }) => Object.values(bytesSent)))
  return {
    bytesUp: sentBy(workers),
    bytesDown: sum(workers.flatMap(({ bytesReceived }) => Object.values(bytesReceived))),
    leaderBytesUp: sentBy(accounts.filter(({ peer }) => peer === leader)),
  }
}
