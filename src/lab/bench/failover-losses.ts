// Finds the finished contributions that no version includes, and the reason for each.
import { appliedRounds, type RecordOf, type RunRecord, recordsOf, timeOf } from '../../protocol/records.js'
import { settledBy } from '../faults/verdict.js'

export interface Loss {
  /** When the contribution was finished, in ms since 1970. */
  readonly atMs: number
  readonly what: string
}

/** For runs without rounds in advance, in which a worker's next contribution follows the verdict on its last. */
export function lossesIn(records: readonly RunRecord[]): Loss[] {
  const applied = new Set(appliedRounds(records).map(({ assignment }) => assignment))
  const contributions = recordsOf(records, 'contributed')
  const unlogged = unloggedVersions(records)
  return contributions.flatMap((record, at) => {
    if (applied.has(record.assignment)) return []
    const atMs = timeOf(record)
    const loss = (why: string) => ({ atMs, what: `${record.assignment} of ${record.peer} ${why}` })
    const failure = failureOf(records, record)
    if (failure !== null) return loss(failure)
    const next = contributions.slice(at + 1).find(({ peer }) => peer === record.peer)
    // A worker's newest contribution may still be pending.
    if (next === undefined) return []
    const version = [...unlogged].find(([, ms]) => ms >= atMs && ms <= timeOf(next))?.[0]
    if (version === undefined) return loss('has no verdict in the log')
    unlogged.delete(version)
    return []
  })
}

function failureOf(records: readonly RunRecord[], { assignment }: RecordOf<'contributed'>): string | null {
  const verdict = records.find((record) => settledBy(record) === assignment)
  if (verdict?.type === 'expired') return `expired: ${verdict.reason}`
  return verdict?.type === 'refused' ? verdict.reason.replace(assignment, 'was refused') : null
}

/**
 * When each version without an `applied` record first appeared. Only the leader writes that record, and it may be killed
 * between the commit and the write.
 */
function unloggedVersions(records: readonly RunRecord[]): Map<number, number> {
  const logged = new Set(recordsOf(records, 'applied').map(({ version }) => version))
  const firstMs = new Map<number, number>()
  for (const record of recordsOf(records, 'digest')) {
    const { version } = record
    if (version > 0 && !logged.has(version) && !firstMs.has(version)) firstMs.set(version, timeOf(record))
  }
  return firstMs
}
