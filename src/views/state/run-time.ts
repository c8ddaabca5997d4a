// How long a run has trained: from the first round of each of its starts to the last, without the stops between them.

import { sum } from '../../base/statistics.js'
import { startReasons } from '../../protocol/core/reasons.js'
import type { RunRecord } from '../../protocol/records.js'

type Span = readonly [firstMs: number, lastMs: number]

/** One start of a run. Its instants are in ms since 1970. */
export interface Stretch {
  readonly startMs: number
  /** When its first round was assigned, and its last one applied; null without any. */
  readonly rounds: Span | null
  /** When each term applied its rounds. A start whose record comes late divides the stretch between them. */
  readonly terms: Readonly<Record<string, Span>>
  /** False if training may have stopped after that last round. */
  readonly goesOn: boolean
  /** When a round was last assigned, if none has been applied since. */
  readonly assignedMs?: number
}

const stretchFrom = (startMs: number): Stretch => ({ startMs, rounds: null, terms: {}, goesOn: false })

export const noStretches: readonly Stretch[] = [stretchFrom(0)]

/** The types of the records from which the time of earlier starts follows. */
export const timedTypes: readonly string[] = ['leader', 'assigned', 'applied']

const spanOf = (...instants: number[]): Span => [Math.min(...instants), Math.max(...instants)]

function trainingAt({ startMs, rounds, terms }: Stretch, ms: number): Stretch {
  return { startMs, rounds: spanOf(...(rounds ?? []), ms), terms, goesOn: true }
}

/** What is left of a stretch before a start at this instant, and the stretch of that start. */
function dividedAt(own: Stretch, ms: number): readonly Stretch[] {
  const [earlier, later] = [false, true].map((isLater) => {
    const terms = Object.entries(own.terms).filter(([, [firstMs]]) => firstMs > ms === isLater)
    const instants = terms.flatMap(([, span]) => span.map((one) => (isLater ? one : Math.min(one, ms))))
    return { terms: Object.fromEntries(terms), rounds: terms.length > 0 ? spanOf(...instants) : null }
  })
  const next = { ...later, startMs: ms, goesOn: own.goesOn && later.rounds !== null }
  // A leader assigns rounds just before its election is committed and reported.
  const { startMs, assignedMs = Infinity } = own
  const hasAssigned = assignedMs <= ms && assignedMs > ((earlier.rounds?.[1] ?? startMs) + ms) / 2
  const rounds = earlier.rounds && spanOf(own.rounds![0], ...earlier.rounds)
  return [{ ...own, ...earlier, rounds }, hasAssigned ? trainingAt(next, ms) : next]
}

/** The starts of this machine, for a worker in a crowd, which knows only its own steps. */
export function ownStretchesAfter(all: readonly Stretch[], { type, time }: RunRecord): readonly Stretch[] {
  const own = all[all.length - 1]
  if (type === 'step-loss') return all.with(-1, trainingAt(own, Date.parse(time)))
  return type === 'run-started' && own.rounds !== null ? [...all, stretchFrom(Date.parse(time))] : all
}

/** Records may come twice, and those from the history late. */
export function stretchesAfter(all: readonly Stretch[], record: RunRecord): readonly Stretch[] {
  const ms = Date.parse(record.time)
  const at = Math.max(
    0,
    all.findLastIndex(({ startMs }) => startMs <= ms),
  )
  const own = all[at]
  switch (record.type) {
    case 'assigned':
      return all.with(at, {
        ...(ms < (own.rounds?.[0] ?? Infinity) ? trainingAt(own, ms) : own),
        assignedMs: ms,
      })
    case 'applied': {
      const terms = { ...own.terms, [record.term]: spanOf(...(own.terms[record.term] ?? []), ms) }
      return all.with(at, trainingAt({ ...own, terms }, ms))
    }
    case 'run-started':
    case 'peer-finished':
    case 'run-finished':
      return all.with(at, { ...own, goesOn: false })
    case 'leader': {
      const isStart = Object.values(startReasons).some((reason) => record.reason.startsWith(reason))
      return isStart && ms !== own.startMs ? all.toSpliced(at, 1, ...dividedAt(own, ms)) : all
    }
    default:
      return all
  }
}

/** The time for which the run had trained by an instant, or by its latest round. */
export function runMs(all: readonly Stretch[], atMs?: number): number {
  return sum(
    all.map(({ rounds, goesOn }, at) => {
      if (rounds === null) return 0
      const [firstMs, lastMs] = rounds
      const endMs = goesOn && at === all.length - 1 ? Infinity : lastMs
      return Math.max(0, Math.min(atMs ?? lastMs, endMs) - firstMs)
    }),
  )
}
