// Tracks the workers' rounds for the live page: who trained what, when, and with what outcome.

import { type RunRecord, roundsIn } from '../../protocol/records.js'
import type { History, Round } from './history.js'

const maxRounds = 3_000

export function noteRound(history: History, record: RunRecord, ms: number): void {
  switch (record.type) {
    case 'assigned':
      return begin(history, record, ms)
    case 'step-loss':
      // A worker that does not lead sees only its own rounds, and no assignments.
      return record.step === 1
        ? begin(history, { ...record, worker: record.peer, shard: null }, ms)
        : undefined
    case 'contributed':
      return end(history, { ...record, worker: record.peer }, { endedMs: ms })
    case 'applied':
      for (const round of roundsIn(record))
        end(history, round, { outcome: 'applied', staleness: record.staleness, endedMs: ms })
      return
    case 'fault':
      return record.what === 'kill' ? stopRounds(history, record.peer, ms) : undefined
    case 'peer-finished':
      return stopRounds(history, record.peer, ms)
    case 'expired':
      return end(history, record, { outcome: 'expired', endedMs: ms })
  }
}

/** Ends the open rounds of a worker that is gone. The leader reports their outcome later. */
export function stopRounds(history: History, worker: string, ms: number): void {
  const isOpen = (round: Round) => round.worker === worker && round.endedMs === null
  if (!history.rounds.some(isOpen)) return
  history.rounds = history.rounds.map((round) => (isOpen(round) ? { ...round, endedMs: ms } : round))
}

type RoundStart = Pick<Round, 'assignment' | 'worker' | 'version' | 'steps' | 'shard'>

function begin(history: History, record: RoundStart, ms: number): void {
  if (history.rounds.some(isOf(record))) return
  const { assignment, worker, version, steps, shard } = record
  const round: Round = {
    assignment,
    worker,
    version,
    steps,
    shard,
    beganMs: ms,
    endedMs: null,
    outcome: 'open',
    staleness: null,
  }
  history.rounds = [...history.rounds.slice(1 - maxRounds), round]
}

type Named = Pick<Round, 'assignment' | 'worker'>

/** Records an outcome. A round that was sent keeps the time of sending as its end. */
function end(history: History, record: Named, change: Partial<Round>): void {
  const at = history.rounds.findLastIndex(isOf(record))
  const round = history.rounds[at]
  if (round?.outcome !== 'open') return
  history.rounds = history.rounds.with(at, {
    ...round,
    ...change,
    endedMs: round.endedMs ?? change.endedMs ?? null,
  })
}

const isOf =
  ({ assignment, worker }: Named) =>
  (round: Round): boolean =>
    round.assignment === assignment && round.worker === worker
