// Chooses the records that the plain view prints without --verbose: what trains, some progress, and all trouble.

import { type RecordOf, type RunRecord, roundsIn } from '../../protocol/records.js'
import type { SwarmState } from '../state/swarm-state.js'

/** The minimum time between two lines about finished rounds. */
const ROUNDS_MS = 20_000

export class BriefFilter {
  /** The workers of which a round has been shown since they joined or were paused. */
  readonly #workers = new Set<string>()
  readonly #onStandby = new Set<string>()
  /** When a record of each type was last due. */
  readonly #dueMs = new Map<RunRecord['type'], number>()
  #hasTrained = false

  /** Has to be called with every record, in order. */
  accepts(state: SwarmState, record: RunRecord): boolean {
    switch (record.type) {
      case 'tuned':
      case 'codec-chosen':
      case 'checkpoint':
      case 'corpus':
        return false
      // A ticket contains the addresses. The records of a host come from its log, which keeps only the ticket's limits.
      case 'listening':
        return record.ticket === null && record.allows === undefined
      case 'leader':
        return record.term > 1
      case 'voters':
        return record.next === null
      case 'joined':
        return !isStartedWithRun(state, record)
      case 'left':
        this.#workers.delete(record.name)
        return true
      case 'paused':
        this.#workers.delete(record.member)
        return true
      case 'batch-share':
        if (record.share > 0) return this.#onStandby.delete(record.peer)
        this.#onStandby.add(record.peer)
        return true
      case 'applied':
        return this.#acceptsRound(state, record)
      case 'contributed':
        return this.#isDue(state, record)
      // A download is shown if it explains why the peer does not train yet.
      case 'transfer':
        return !this.#hasTrained
      case 'step-loss':
        this.#hasTrained = true
        return true
      // The summary of a finished run has these figures.
      case 'peer-finished':
        return state.finished === null
      default:
        return true
    }
  }

  /** Each worker's first round is shown, so that its user sees that it counts, and so is the run's last version. */
  #acceptsRound(state: SwarmState, record: RecordOf<'applied'>): boolean {
    const known = this.#workers.size
    for (const { worker } of roundsIn(record)) this.#workers.add(worker)
    const isMerge = record.lossBefore !== undefined || record.apart !== undefined
    const isProgress = this.#isDue(state, record) || record.version === state.config?.stop.versions
    return isProgress || isMerge || this.#workers.size > known
  }

  #isDue(state: SwarmState, { type }: RunRecord): boolean {
    const nowMs = state.nowMs ?? 0
    if (nowMs - (this.#dueMs.get(type) ?? -Infinity) < ROUNDS_MS) return false
    this.#dueMs.set(type, nowMs)
    return true
  }
}

/** Whether a member is the founder, or was started by the same command as the founder. */
function isStartedWithRun(state: SwarmState, { name }: RecordOf<'joined'>): boolean {
  const isHere = (one: string | null) => state.peers.some((peer) => peer.name === one && peer.isHere)
  return state.version === 0 && (name === state.leader || (isHere(name) && isHere(state.leader)))
}
