// Supervises the peers of a swarm, here and on hosts: starts the founder first, continues if other peers die, and stops
// them all when the run ends.

import { availableParallelism } from 'node:os'
import { UserError } from '../../base/user-error.js'
import { loopEnded, type PeerOutcome } from '../../peer/options/peer-options.js'
import { silenceMs } from '../../protocol/core/deadlines.js'
import { maxFullMesh } from '../../protocol/core/ledger/crowd.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import { allStopMessage, type ChildMessage, failedMessage } from './child-channel.js'
import { type Child, type ChildListener, type ProcessEnd, unexpectedEnd } from './child-process.js'
import { CUT_SHORT, ShutdownTimeout } from './shutdown-timeout.js'

export interface SupervisorOptions {
  readonly peers: readonly string[]
  /** The local peer that founds the run; null if it is on another machine. */
  readonly founder: string | null
  /** Number of workers that the run waits for before it begins. */
  readonly startPeers: number
  /** Starts one peer. `bootstrap` has tickets or addresses to dial; `again` is true if the peer ran before. */
  readonly start: (
    name: string,
    bootstrap: readonly string[],
    again: boolean,
    listener: ChildListener,
  ) => Child
  readonly record: (record: EventRecord) => void
  /** Shows a note to the user. `gone` is the peer whose process has ended, if the note is about that. */
  readonly note: (text: string, gone?: string) => void
  /** Time for the others to exit after the leader has finished the run. */
  readonly lingerMs?: number
  /** This machine's by default. */
  readonly cores?: number
  /**
   * Whether some peers run on other hosts. Peers that crash are then restarted, and the founder is needed until the
   * end, because it brings the model to this machine.
   */
  readonly hasHosts?: boolean
}

export type SwarmEnd =
  /** With a reason if the run itself has not reached its end. */
  | { readonly kind: 'finished'; readonly reason?: string }
  /**
   * The run can be resumed. It was stopped by Ctrl-C or by a signal to an indispensable peer, or its leader was lost
   * when only the summary and the last checkpoint were missing.
   */
  | { readonly kind: 'stopped' }
  | { readonly kind: 'failed'; readonly error: UserError }

const hasLoopEnded = (outcome?: PeerOutcome): boolean =>
  outcome?.kind === 'finished' && outcome.reason === loopEnded

// Leaving and a last download of theta over a slow link take seconds; if it takes longer than this, a peer hangs.
const LINGER_MS = 20_000
// A restarted peer dials all that it is given. It also remembers the replicas, and is told of the others.
const MAX_CONTACTS = 5
// A peer that crashes more often probably lacks memory, and would do so for ever.
const MAX_RESTARTS = 3

export class Supervisor {
  #options: SupervisorOptions
  readonly #running = new Map<string, Child>()
  readonly #paused = new Set<string>()
  /** Peers killed on purpose, which will be restarted. */
  readonly #killed = new Set<string>()
  readonly #outcomes = new Map<string, PeerOutcome>()
  readonly #errors = new Map<string, UserError>()
  /** Ticket or addresses of each peer, as last reported. */
  readonly #contacts = new Map<string, readonly string[]>()
  /** Error messages by peer. */
  readonly #crashes = new Map<string, string>()
  readonly #restarts = new Map<string, number>()
  readonly #result = Promise.withResolvers<SwarmEnd>()
  #waiting: readonly string[]
  /** What waiting peers are to dial; null until that is known. */
  #bootstrap: readonly string[] | null = null
  /** Peers that were started and have no engine yet. */
  readonly #starting = new Set<string>()
  /** Peers that have entered the run, until they have saved. */
  readonly #entered = new Set<string>()
  #begun = false
  readonly #shutdown = new ShutdownTimeout()
  #leader: { readonly name: string; readonly term: number } | null = null
  #voters: readonly string[] = []
  /** Members that have joined by themselves, by swarm and id, and whether each is a replica. */
  readonly #elsewhere = new Map<string, boolean>()
  #end: SwarmEnd | null = null
  #timer: NodeJS.Timeout | null = null

  constructor(options: SupervisorOptions) {
    this.#options = options
    this.#waiting = options.peers.filter((name) => name !== options.founder)
  }

  /** Starts the swarm; resolves when the last peer has ended. */
  async run(): Promise<SwarmEnd> {
    const { founder } = this.#options
    if (founder === null) this.#startWaiting([])
    else this.#start(founder, [], false)
    return this.#result.promise
  }

  /** Starts further peers, or those again that have failed, unless the run is ending. */
  add(names: readonly string[]): void {
    this.#options = { ...this.#options, peers: [...new Set([...this.#options.peers, ...names])] }
    for (const name of names)
      for (const ended of [this.#outcomes, this.#errors, this.#restarts]) ended.delete(name)
    this.#waiting = [...this.#waiting, ...names]
    this.#startWaiting()
  }

  tell(name: string, message: object): void {
    this.#running.get(name)?.tell(message)
  }

  /** The first call tells every peer to save and stop; the second kills them. */
  interrupt(times: number): void {
    if (times > 1) this.#kill()
    else this.#stopAll({ kind: 'stopped' })
  }

  /** Peers whose process is running and not paused. */
  up(): readonly string[] {
    return [...this.#running.keys()].filter((name) => !this.#paused.has(name) && !this.#killed.has(name))
  }

  /** Error messages of peers that ended unexpectedly. */
  get crashes(): readonly string[] {
    return [...this.#crashes.values()]
  }

  leader(): string | null {
    return this.#leader?.name ?? null
  }

  /** Kills a peer with SIGKILL. It counts as missing until it is restarted. */
  kill(name: string): void {
    const child = this.#running.get(name)
    if (child === undefined) return
    this.#killed.add(name)
    child.kill('SIGKILL')
  }

  /** Restarts a killed peer, unless the run is ending. */
  restart(name: string): void {
    if (!this.#killed.delete(name) || this.#running.has(name)) return
    if (this.#end !== null || this.#isOver()) return this.#settleIfDone()
    const others = [...this.#contacts].flatMap(([other, contact]) => (other === name ? [] : [contact]))
    this.#start(name, others.slice(0, MAX_CONTACTS).flat(), true)
  }

  /** Pauses a peer with SIGSTOP. */
  pause(name: string): void {
    if (!this.#running.has(name)) return
    this.#paused.add(name)
    this.#running.get(name)?.kill('SIGSTOP')
  }

  /** Continues a paused peer. */
  resume(name: string): void {
    if (this.#paused.delete(name)) this.#running.get(name)?.kill('SIGCONT')
  }

  #start(name: string, bootstrap: readonly string[], again: boolean): void {
    const listener: ChildListener = {
      message: (message) => this.#onMessage(name, message),
      ended: (end) => this.#onEnded(name, end),
    }
    try {
      this.#running.set(name, this.#options.start(name, bootstrap, again, listener))
    } catch (error) {
      // A file that the peer's plan needs, such as the key of a private network, may be gone by now.
      if (!(error instanceof UserError)) throw error
      listener.message(failedMessage(error))
      queueMicrotask(() => listener.ended({ code: null, signal: null, lastOutput: [] }))
    }
  }

  /** A start takes seconds of a core. A crowd that started at once would leave the voters no time for heartbeats. */
  #startWaiting(bootstrap = this.#bootstrap): void {
    this.#bootstrap = bootstrap
    if (bootstrap === null || this.#end !== null || this.#isOver()) return
    const { peers, hasHosts, cores = availableParallelism() } = this.#options
    const room = (hasHosts || peers.length <= maxFullMesh ? peers.length : cores) - this.#starting.size
    const names = this.#waiting.slice(0, room)
    this.#waiting = this.#waiting.slice(room)
    for (const name of names) {
      this.#starting.add(name)
      this.#start(name, bootstrap, false)
    }
  }

  #onMessage(name: string, message: ChildMessage): void {
    switch (message.kind) {
      case 'record':
        this.#options.record(message.record)
        return this.#onRecord(name, message.record)
      case 'outcome':
        this.#outcomes.set(name, message.outcome)
        this.#entered.delete(name)
        // From now on, all peers have limited time to exit, including this one.
        if (message.outcome.kind === 'finished' && !hasLoopEnded(message.outcome) && this.#isHead(name))
          this.#linger()
        return
      case 'failed':
        this.#errors.set(
          name,
          new UserError(message.error.kind, `peer ${name}: ${message.error.message}`, message.error.remedy),
        )
        return
    }
  }

  #onRecord(name: string, record: EventRecord): void {
    this.#shutdown.heard(record)
    switch (record.type) {
      case 'run-started':
        this.#entered.add(name)
        return
      case 'run-stopped':
        return this.#onRunStopped()
      case 'engine':
        if (this.#starting.delete(name)) this.#startWaiting()
        return
      case 'transfer':
        // A peer that is still downloading the last version does not hang.
        if (this.#end?.kind === 'finished') this.#timer?.refresh()
        return
      case 'assigned':
        this.#begun = true
        return
      case 'leader':
        if (record.term >= (this.#leader?.term ?? 0))
          this.#leader = { name: record.leader, term: record.term }
        return
      case 'voters':
        this.#voters = record.voters
        return
      case 'joined':
        // The voters of a crowd have far more to do than its workers, and would get no more of the machine.
        if (!record.replica && this.#options.peers.length > maxFullMesh)
          this.#running.get(record.name)?.giveWay()
        if (!this.#options.peers.includes(record.name)) this.#elsewhere.set(record.id, record.replica)
        return
      case 'left':
        this.#elsewhere.delete(record.id)
        return
      case 'listening':
        this.#contacts.set(name, contactOf(record))
        if (name === this.#options.founder) this.#startWaiting(contactOf(record))
    }
  }

  #onEnded(name: string, end: ProcessEnd): void {
    this.#running.delete(name)
    this.#paused.delete(name)
    if (this.#entered.delete(name) && this.#end?.kind === 'stopped' && end.signal === 'SIGINT')
      this.#options.note(`peer ${name} did not stop in time; ${CUT_SHORT}`)
    if (!this.#killed.has(name) && (this.#end === null || this.#end.kind === 'finished'))
      this.#handleEnd(name, end)
    if (this.#starting.delete(name)) this.#startWaiting()
    this.#settleIfDone()
  }

  /** Settles the result if no peer is running and none will be started. */
  #settleIfDone(): void {
    const more = this.#waiting.length + this.#killed.size > 0
    if (this.#running.size > 0 || (more && this.#end === null && !this.#isOver())) return
    if (this.#timer !== null) clearTimeout(this.#timer)
    this.#result.resolve(this.#verdict())
  }

  /** Whether a peer has reached the end of the run. A peer restarted after that would be alone. */
  #isOver(): boolean {
    return [...this.#outcomes.values()].some(({ kind }) => kind === 'finished')
  }

  /** A run that was stopped when only the sample was missing still counts as finished. */
  #verdict(): SwarmEnd {
    if (this.#end?.kind === 'failed') return this.#end
    const outcomes = [...this.#outcomes.values()]
    if (this.#end === null && outcomes.length > 0 && outcomes.every(hasLoopEnded))
      return { kind: 'finished', reason: loopEnded }
    // Only the founder was started, and it has found the run finished.
    if (this.#bootstrap === null && outcomes[0]?.kind === 'finished') return outcomes[0]
    const hasLostLeader = this.#crashes.has(this.#head() ?? '')
    if (this.#isOver() && this.isWholeRun() && hasLostLeader) return { kind: 'stopped' }
    const finished = [...this.#outcomes].some(([name, { kind }]) => kind === 'finished' && this.#isHead(name))
    if (this.#end === null || (this.#end.kind === 'stopped' && finished)) return { kind: 'finished' }
    return this.#end
  }

  /** Decides what the end of one peer means for the rest. */
  #handleEnd(name: string, end: ProcessEnd): void {
    const outcome = this.#outcomes.get(name)
    // The loops of the others go on.
    if (hasLoopEnded(outcome)) return
    if (outcome?.kind === 'finished') {
      if (this.#isHead(name) || !this.#running.has(this.#head() ?? '')) this.#linger()
      return
    }
    if (outcome?.kind === 'stopped') {
      if (!this.#canDoWithout(name)) this.#stopAll({ kind: 'stopped' })
      else if (this.#end === null) this.#options.note(`peer ${name} was stopped; the others continue`, name)
      return
    }
    const error =
      this.#errors.get(name) ?? unexpectedEnd(`peer ${name}`, end, 'continue with --resume --verbose')
    if (this.#restartAfterCrash(name, error)) return
    if (this.#end === null) this.#crashes.set(name, error.message)
    if (this.#end !== null) this.#options.note(`${error.message}\n(the run was already finished)`, name)
    else if (!this.#canDoWithout(name) || !this.#canContinue()) this.#stopAll({ kind: 'failed', error })
    else this.#options.note(`${error.message}\nthe others continue`, name)
  }

  /** False if the peer is not restarted. One that has reported an error would only repeat it. */
  #restartAfterCrash(name: string, { message }: UserError): boolean {
    const restarts = this.#restarts.get(name) ?? 0
    const isTraining = this.#begun && this.#end === null && !this.#isOver()
    if (!this.#options.hasHosts || !isTraining || this.#errors.has(name) || restarts === MAX_RESTARTS)
      return false
    this.#restarts.set(name, restarts + 1)
    this.#options.note(`${message}\nrestarting it`, name)
    this.#killed.add(name)
    this.restart(name)
    return true
  }

  /** The peer that writes the summary of the run: the leader or, before there is one, the founder. */
  #head(): string | null {
    return this.#leader?.name ?? this.#options.founder
  }

  #isHead(name: string): boolean {
    return name === this.#head()
  }

  /** At first, the founder is the only voter and indispensable. Later, any majority of the voters is enough. */
  #canDoWithout(name: string): boolean {
    const { founder, peers, hasHosts } = this.#options
    if (hasHosts && name === founder) return false
    if (this.#voters.length < 2) return name !== founder
    const left = this.#voters.filter((voter) => !peers.includes(voter) || this.#running.has(voter))
    return left.length > this.#voters.length / 2
  }

  /** Whether the run ends with the local peers: the leader is one of them, and no replica is on another machine. */
  isWholeRun(): boolean {
    const areVotersHere = this.#voters.every((voter) => this.#options.peers.includes(voter))
    return this.#leader !== null && areVotersHere && ![...this.#elsewhere.values()].includes(true)
  }

  /** Whether every member of the run is being stopped. */
  isStoppingEveryone(): boolean {
    return this.#end !== null && this.#elsewhere.size === 0
  }

  /** Whether the remaining peers can continue the run, or begin it, perhaps with peers on other machines. */
  #canContinue(): boolean {
    const { peers, founder, startPeers } = this.#options
    const left = this.#running.size + (this.#bootstrap === null ? 0 : this.#waiting.length)
    if (left === 0) return false
    return this.#begun || founder === null || left >= startPeers || peers.length < startPeers
  }

  #linger(): void {
    if (this.#end !== null) return
    this.#end = { kind: 'finished' }
    this.#resumeAll()
    // The run was already over when it was resumed. Peers that start after the leader has exited would wait for ever.
    if (!this.#begun) for (const child of this.#running.values()) child.kill('SIGINT')
    this.#timer = setTimeout(() => {
      const names = [...this.#running.keys()].join(', ')
      this.#options.note(`the run is finished, but ${names} did not exit; stopping now`)
      this.#stopAll({ kind: 'finished' })
    }, this.#options.lingerMs ?? LINGER_MS)
  }

  /** The peers stop by themselves, after passing the order on. Only one that misses it has to be told. */
  #onRunStopped(): void {
    if (this.#end !== null) return
    this.#end = { kind: 'stopped' }
    this.#resumeAll()
    this.#timer = setTimeout(() => this.#stopAll({ kind: 'stopped' }), silenceMs)
  }

  #stopAll(end: SwarmEnd): void {
    this.#end = this.#end?.kind === 'finished' ? this.#end : end
    this.#waiting = []
    if (this.#timer !== null) clearTimeout(this.#timer)
    const together = this.isWholeRun()
    for (const child of this.#running.values())
      if (together) child.tell(allStopMessage)
      else child.kill('SIGINT')
    this.#resumeAll()
    this.#timer = setTimeout(() => this.#kill(), this.#shutdown.ms)
    // All peers may have been killed a moment ago.
    this.#settleIfDone()
  }

  /** Paused peers could not react to the end of the run. */
  #resumeAll(): void {
    for (const name of [...this.#paused]) this.resume(name)
  }

  #kill(): void {
    for (const [name, child] of this.#running) {
      this.#options.note(`killing peer ${name}; ${CUT_SHORT}`)
      child.kill('SIGKILL')
    }
  }
}

/** Prefers the ticket, because it identifies the run: peers cannot join another run of the same file by mistake. */
const contactOf = ({ ticket, addresses }: { ticket: string | null; addresses: readonly string[] }) =>
  ticket === null ? addresses : [ticket]
