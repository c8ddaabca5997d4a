// Kills the leader of a swarm repeatedly. Each kill waits until
// the previous leader trains again and new versions appear.

import { uniform } from '../../base/random.js'
import type { EventRecord } from '../../protocol/core/reports.js'

export interface LeaderKill {
  /** Time of the SIGKILL, in ms since 1970. */
  readonly atMs: number
  readonly peer: string
  /** Time since which all peers had been alive, in ms since 1970. */
  readonly calmSinceMs: number
  /** The latest known term at that time. */
  readonly term: number
}

export interface KillOptions {
  readonly kills: number
  /** Number of voters required before the first kill. */
  readonly voters: number
  readonly kill: (peer: string) => void
  readonly restart: (peer: string) => void
  readonly progressed: (done: number) => void
  /** Runs a function after a delay. */
  readonly later: (ms: number, run: () => void) => void
  readonly now: () => number
}

/** Roughly the time a supervisor needs to notice a dead process and restart it. */
const restartMs = 1_000
/** Quiet time before a kill. It is random, so that kills do not synchronize with the rounds. */
const settleMs = { least: 3_000, most: 5_000 } as const
/** Versions before the first kill. By then, the speed of the workers is known. */
const firstVersions = 10

export class LeaderKills {
  readonly done: LeaderKill[] = []
  #voters = 0
  #version = 0
  #leader: { readonly name: string; readonly term: number } | null = null
  /** Events required before the next kill. Each is true once it has happened. */
  #awaited = { leader: true, version: true, trains: true }
  #planned = false
  #calmSinceMs = 0
  readonly #end = Promise.withResolvers<void>()
  /** Resolves once the swarm has recovered from the last kill. */
  readonly finished = this.#end.promise

  constructor(private readonly options: KillOptions) {}

  heard(record: EventRecord): void {
    const last = this.done.at(-1)
    switch (record.type) {
      case 'voters':
        this.#voters = record.next === null ? record.voters.length : 0
        break
      case 'leader':
        if (record.term <= (this.#leader?.term ?? 0)) return
        this.#leader = { name: record.leader, term: record.term }
        if (record.term > (last?.term ?? 0)) this.#awaited.leader = true
        break
      case 'applied':
        if (record.version > this.#version && this.#awaited.leader) this.#awaited.version = true
        this.#version = Math.max(this.#version, record.version)
        break
      case 'step-loss':
        if (record.peer !== last?.peer || Date.parse(record.time) < last.atMs + restartMs) return
        this.#awaited.trains = true
        break
      default:
        return
    }
    this.#planIfReady()
  }

  #planIfReady(): void {
    const { leader, version, trains } = this.#awaited
    if (this.#planned || !leader || !version || !trains) return
    if (this.#voters < this.options.voters || this.#version < firstVersions) return
    this.#planned = true
    this.#calmSinceMs = this.options.now()
    const chance = uniform(this.options.kills, this.done.length)
    this.options.later(settleMs.least + (settleMs.most - settleMs.least) * chance, () => this.#next())
  }

  #next(): void {
    const { kills, kill, restart, later, now, progressed } = this.options
    progressed(this.done.length)
    if (this.done.length === kills || this.#leader === null) return this.#end.resolve()
    const { name, term } = this.#leader
    this.#planned = false
    this.#awaited = { leader: false, version: false, trains: false }
    this.done.push({ atMs: now(), peer: name, calmSinceMs: this.#calmSinceMs, term })
    kill(name)
    later(restartMs, () => restart(name))
  }
}
