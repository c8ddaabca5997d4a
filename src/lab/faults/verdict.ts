// Checks from the records of a run whether the protocol kept its promises, and describes every violation.

import { finalStatsMs } from '../../protocol/core/deadlines.js'
import { appliedRounds, type RecordOf, type RunRecord, recordsOf, timeOf } from '../../protocol/records.js'

export interface Checked {
  readonly promise: string
  /** Descriptions of the violations; empty if the promise was kept. */
  readonly broken: readonly string[]
}

export interface Verdict {
  readonly checked: readonly Checked[]
  /** Number of faults by kind. */
  readonly faults: Readonly<Record<string, number>>
  readonly versions: number
  readonly leaders: number
  readonly contributions: number
}

/** If there is no new version this long after the last fault, the run is stuck. */
const patienceMs = 30_000

/** @param records all records of a run, in the order in which they were written */
export function judge(records: readonly RunRecord[]): Verdict {
  const checked: Checked[] = [
    { promise: 'at most one leader per term', broken: twoLeaders(records) },
    { promise: "a peer's version never goes back", broken: regressedVersions(records) },
    { promise: 'equal versions have equal digests', broken: unequalDigests(records) },
    { promise: 'no contribution is applied twice', broken: appliedTwice(records) },
    { promise: 'no contribution is lost', broken: lostContributions(records) },
    { promise: 'the ledgers agree, and no deposed leader changes them', broken: ledgerConflicts(records) },
    { promise: 'the run continues after the last fault', broken: stuckRun(records) },
  ]
  const faults: Record<string, number> = {}
  for (const { what } of recordsOf(records, 'fault')) faults[what] = (faults[what] ?? 0) + 1
  return {
    checked,
    faults,
    versions: maximum(records.map((record) => versionIn(record) ?? 0)),
    leaders: new Set(recordsOf(records, 'leader').map(({ term }) => term)).size,
    contributions: recordsOf(records, 'contributed').length,
  }
}

export const hasPassed = ({ checked }: Verdict): boolean => checked.every(({ broken }) => broken.length === 0)

function twoLeaders(records: readonly RunRecord[]): string[] {
  const leaderOf = new Map<number, RecordOf<'leader'>>()
  return recordsOf(records, 'leader').flatMap((record) => {
    const { term, id, leader } = record
    const first = leaderOf.getOrInsert(term, record)
    return first.id === id ? [] : [`term ${term} was led by ${first.leader} and by ${leader}`]
  })
}

/** A peer may only go back to an older version if it restarts or discards its state. */
function regressedVersions(records: readonly RunRecord[]): string[] {
  const held = new Map<string, number>()
  return records.flatMap((record) => {
    const { peer } = record
    if (startsOver(record)) held.delete(peer)
    if (record.type !== 'digest') return []
    const before = held.get(peer) ?? 0
    held.set(peer, record.version)
    return record.version < before ? [`${peer} went back from version ${before} to ${record.version}`] : []
  })
}

const startsOver = (record: RunRecord): boolean =>
  record.type === 'run-started' ||
  record.type === 'recovered' ||
  (record.type === 'refused' && ['own outer state', 'own ledger'].includes(record.what))

interface Digests {
  readonly peer: string
  readonly digest: string
  stateDigest: string | null
}

function unequalDigests(records: readonly RunRecord[]): string[] {
  const known = new Map<number, Digests>()
  return recordsOf(heldSinceRecovery(records), 'digest').flatMap(({ peer, version, digest, stateDigest }) => {
    const first = known.getOrInsert(version, { peer, digest, stateDigest })
    const differs = (a: string | null, b: string | null) => a !== null && b !== null && a !== b
    const state = first.stateDigest
    first.stateDigest ??= stateDigest
    if (!differs(first.digest, digest) && !differs(state, stateDigest)) return []
    const what = differs(first.digest, digest) ? 'theta' : 'outer state'
    return [`version ${version} has a different ${what} on ${first.peer} and on ${peer}`]
  })
}

/** Several leaders may report the same version, which is fine; the same contribution in two versions is not. */
function appliedTwice(records: readonly RunRecord[]): string[] {
  const versionOf = new Map<string, number>()
  return appliedRounds(sinceRecovery(records)).flatMap(({ assignment, worker, version }) => {
    const first = versionOf.getOrInsert(assignment, version)
    if (first === version) return []
    return [`${assignment} of ${worker} was applied twice, as version ${first} and as version ${version}`]
  })
}

/**
 * A contribution without a result may still be pending, unless its worker has since received more assignments than it
 * may work ahead.
 */
function lostContributions(records: readonly RunRecord[]): string[] {
  const since = sinceRecovery(records)
  const settled = settledIn(since)
  const ahead = roundsAhead(records)
  const given = recordsOf(since, 'assigned')
  const lost = recordsOf(since, 'contributed').filter(({ peer, assignment }) => {
    if (settled.has(assignment)) return false
    const later = new Set(
      given.flatMap((one) =>
        one.worker === peer && indexOf(one.assignment) > indexOf(assignment) ? [one.assignment] : [],
      ),
    )
    return later.size > ahead
  })
  return lost.map(({ peer, assignment }) => `${assignment} of ${peer} was not applied, refused or expired`)
}

/** The assignments with a verdict. If a leader died before it reported a version, the replicas' digests name its rounds. */
const settledIn = (records: readonly RunRecord[]): ReadonlySet<string> =>
  new Set([
    ...[...records, ...appliedRounds(records)].flatMap((record) => settledBy(record) ?? []),
    ...recordsOf(records, 'digest').flatMap(({ assignments = [] }) => assignments),
  ])

/** The assignment on which a record reports the verdict, if it does. */
export function settledBy(record: RunRecord): string | null {
  if (record.type === 'applied' || record.type === 'expired') return record.assignment
  return record.type === 'refused' ? (record.assignment ?? null) : null
}

/** The name of an assignment contains the index of its ledger entry. */
const indexOf = (assignment: string): number => Number(assignment.slice(1))

function roundsAhead(records: readonly RunRecord[]): number {
  const configs = recordsOf(records, 'run-started').map(
    ({ config }) => config as { roundsAhead?: number } | null,
  )
  return maximum(configs.map((config) => config?.roundsAhead ?? 0))
}

interface LogPosition {
  readonly peer: string
  readonly term: number
  readonly version: number
  readonly what: string
}

/** All leaders must report the same entry at an index, and terms and versions must not go back from entry to entry. */
function ledgerConflicts(records: readonly RunRecord[]): string[] {
  const at = new Map<number, LogPosition>()
  const found: string[] = []
  for (const { peer, index, term, version, assignment } of recordsOf(sinceRecovery(records), 'applied')) {
    const what = `${assignment} in term ${term} as version ${version}`
    const first = at.getOrInsert(index, { peer, term, version, what })
    if (first.what !== what)
      found.push(`entry ${index} applies ${first.what} on ${first.peer}, but ${what} on ${peer}`)
  }
  const places = [...at].sort(([a], [b]) => a - b)
  for (const [number, [index, { peer, term, version }]] of places.entries()) {
    const before = places[number - 1]
    if (before === undefined) continue
    if (term < before[1].term)
      found.push(
        `${peer} applied entry ${index} in term ${term}, after entry ${before[0]} of term ${before[1].term}`,
      )
    if (version <= before[1].version)
      found.push(
        `entry ${index} creates version ${version}, but entry ${before[0]} already created version ${before[1].version}`,
      )
  }
  return found
}

function stuckRun(records: readonly RunRecord[]): string[] {
  const faults = recordsOf(records, 'fault')
  if (faults.length === 0) return []
  const mended = maximum(faults.map((record) => timeOf(record) + 1000 * record.forSeconds))
  const isLater = (record: RunRecord) => timeOf(record) > mended
  const before = recordsOf(records, 'applied').filter((record) => !isLater(record))
  const reached = maximum(before.map(({ version }) => version))
  if (recordsOf(records, 'applied').some((record) => isLater(record) && record.version > reached)) return []
  const end = recordsOf(records, 'run-finished').find((one) => timeOf(one) >= maximum(faults.map(timeOf)))
  // A run that has met its stop rule makes no versions while it waits for the totals of peers that were killed.
  const last = end?.ok ? timeOf(end) - finalStatsMs : maximum(records.map(timeOf))
  const hasFailed = end !== undefined && !end.ok && isLater(end)
  // The records end too soon after the last fault to tell.
  if (!hasFailed && last - mended < patienceMs) return []
  return [
    `there was no version after ${reached}, although the last fault ended at ${new Date(mended).toISOString()}`,
  ]
}

const versionIn = (record: RunRecord): number | null =>
  record.type === 'digest' || record.type === 'applied' ? record.version : null

/** The maximum, or 0 if empty. Not Math.max, because there may be more values than a call can take as arguments. */
const maximum = (values: readonly number[]): number =>
  values.reduce((most, value) => Math.max(most, value), 0)

/** The records since the recovery, without the digests of returning peers from before they learned of it. */
function heldSinceRecovery(records: readonly RunRecord[]): readonly RunRecord[] {
  const since = sinceRecovery(records)
  const heardAt = new Map<string, number>()
  for (const [at, record] of since.entries())
    if (record.type === 'refused' && record.isSuperseded) heardAt.set(record.peer, at)
  return since.filter(({ type, peer }, at) => type !== 'digest' || at > (heardAt.get(peer) ?? -1))
}

/** A recovery drops entries that only others held, so earlier records no longer count. */
function sinceRecovery(records: readonly RunRecord[]): readonly RunRecord[] {
  return records.slice(records.findLastIndex(({ type }) => type === 'recovered') + 1)
}
