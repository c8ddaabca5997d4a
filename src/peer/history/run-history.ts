// A peer's part in the history of its run: what it adds, and whom it copies from.

import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setImmediate } from 'node:timers/promises'
import type { PeerId, RunId } from '../../base/ids.js'
import { isCrowd } from '../../protocol/core/ledger/crowd.js'
import { presentMembers, presentReplicas } from '../../protocol/core/ledger/ledger.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import type { PeerState } from '../../protocol/core/state.js'
import { delegateOf } from '../../protocol/core/validation/delegating.js'
import type { Mesh } from '../../protocol/ports/mesh.js'
import type { RecordOf } from '../../protocol/records.js'
import { belongsInHistory } from '../../protocol/wire/history.js'
import { Reporter } from '../reporter.js'
import { reasonOf } from '../runtime/reason.js'
import { EventLog } from '../store/event-log.js'
import { peerPaths, type RunPaths } from '../store/run-paths.js'
import { type Donors, HistoryExchange } from './history-exchange.js'
import { newSession, sessionPath, sessionsIn } from './history-files.js'
import { HistoryReader } from './history-reader.js'
import { Understudy } from './understudy.js'

/** Other members report these too, but only the leader's are kept. */
const repeated: readonly EventRecord['type'][] = [
  'tuned',
  'outlook',
  'stop-rule',
  'homes',
  'clusters',
  'time-spent',
  'paused',
]

export interface HistoryParts {
  readonly run: RunId
  readonly name: string
  readonly session: string
  readonly paths: RunPaths
  readonly mesh: Mesh
  readonly reporter: Reporter
  readonly state: () => PeerState
}

export class RunHistory {
  readonly #exchange: HistoryExchange
  readonly #reader: HistoryReader
  readonly #understudy = new Understudy()
  /** The ids of the peers in this run folder, by name. */
  readonly #local = new Map<string, string>()
  /** Opened with the first record, as most sessions have none. */
  #log: Promise<EventLog | null> | null = null
  #takingOver: Promise<unknown> = Promise.resolve()
  #end: RecordOf<'run-finished'> | null = null
  #isWritten = false
  #hasFailed = false

  constructor(private readonly parts: HistoryParts) {
    const { run, paths, mesh, reporter } = parts
    this.#reader = new HistoryReader(paths.history)
    this.#exchange = new HistoryExchange({
      run,
      mesh,
      folder: paths.history,
      donors: () => this.#donors(),
      isLocal: this.#isLocal,
      onFailure: this.#warn,
    })
    reporter.listen((record) => {
      // A leader that is stopped reports the time of its machines after it has stepped down.
      const isLate = record.type === 'time-spent' && this.#log !== null
      if (!repeated.includes(record.type) || parts.state().lead !== null || isLate) this.#add(record)
    })
  }

  /** Called after each event of the core. */
  stepped(before: PeerState, after: PeerState): void {
    if (before.lead !== null) return
    if (after.lead === null) this.#understudy.follow(before, after)
    else this.#takingOver = this.#takingOver.then(() => this.#takeOver()).catch(this.#warn)
  }

  /** Completes the history once the run has finished. @returns its end, if another machine has summed it up */
  async finish(): Promise<RecordOf<'run-finished'> | null> {
    await this.#stopWriting()
    const { leader, replicas } = this.#donors()
    const state = this.parts.state()
    const { lead, setup } = state
    const members = lead === null || isCrowd(lead.proposed) ? [] : presentMembers(lead.proposed)
    const expected = members.flatMap(({ id, role }) => (role === 'worker' ? [] : id))
    const delegate = delegateOf(state)
    await this.#exchange.finish(
      [...expected, ...(lead?.ending.guests ?? []), ...(lead === null ? [] : replicas)],
      delegate === setup.self.id ? 'self' : delegate,
    )
    if (leader === null ? this.parts.state().lead !== null : this.#isLocal(leader)) return null
    await this.#read()
    return this.#end
  }

  async close(): Promise<void> {
    await this.#exchange.close()
    await this.#stopWriting()
  }

  readonly #add = (record: EventRecord): void => {
    if (this.#isWritten || !belongsInHistory(record)) return
    const { paths, session } = this.parts
    this.#log ??= EventLog.open(sessionPath(paths.history, session), this.#warn).catch(this.#warn)
    void this.#log.then((log) => log?.write(record))
  }

  async #stopWriting(): Promise<void> {
    await this.#takingOver
    if (this.#isWritten) return
    this.#isWritten = true
    await (await this.#log)?.close()
  }

  /** The missing records get a session of their own, as the views have not had them from this peer. */
  async #takeOver(): Promise<void> {
    const { paths, name, session } = this.parts
    if (this.#understudy.isEmpty) return
    this.#reader.skip(session)
    await this.#read()
    const missing = this.#understudy.takeMissing()
    if (missing.length === 0) return
    const log = await EventLog.open(sessionPath(paths.history, newSession()), this.#warn)
    const reporter = new Reporter(name, [(record) => belongsInHistory(record) && log.write(record)])
    missing.forEach(reporter.report)
    await log.close()
  }

  async #read(): Promise<void> {
    for (const batch of this.#reader.batches()) {
      for (const record of batch) {
        this.#understudy.saw(record)
        if (record.type === 'run-finished') this.#end = record
        // A finished run may have been continued.
        if (record.type === 'applied' && record.version > (this.#end?.versions ?? 0)) this.#end = null
      }
      await setImmediate()
    }
  }

  #donors(): Donors {
    const { state, mesh, paths } = this.parts
    const { worker, finishing, replica, leader } = state()
    // A crowd's leader cannot serve every worker, and only its first round tells a worker that it is in one.
    const isUnsure = worker.base === 0 && worker.now.phase === 'idle' && finishing === null
    if (replica === null && (worker.inCrowd || isUnsure) && sessionsIn(paths.history).length === 0)
      return { leader: null, replicas: [] }
    return {
      leader: leader === mesh.self ? null : leader,
      replicas: replica === null ? [] : presentReplicas(replica.ledger).map(({ id }) => id),
    }
  }

  readonly #isLocal = (peer: PeerId): boolean => {
    const { root } = this.parts.paths
    for (const name of orNone(() => readdirSync(join(root, 'peers'))) ?? []) {
      const id =
        this.#local.get(name) ??
        orNone(() => JSON.parse(readFileSync(peerPaths(root, name).status, 'utf8')).id)
      if (id !== undefined) this.#local.set(name, id)
      if (id === peer) return true
    }
    return false
  }

  readonly #warn = (error: unknown): null => {
    if (!this.#hasFailed)
      this.parts.reporter.warn(
        `Could not save the run's history, so the summary and the report here may lack parts of it: ${reasonOf(error)}`,
      )
    this.#hasFailed = true
    return null
  }
}

/** A peer that is starting has no status yet. Until then, it is asked like one on another machine. */
function orNone<Value>(read: () => Value): Value | undefined {
  try {
    return read()
  } catch {
    return undefined
  }
}
