// A contestant while it trains: a process for each machine. The first one reports the address that the others join.
import { mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import type { Command } from '../engine/contestant.js'
import type { Rejoinable } from './churn.js'
import { Machine, type Message } from './machine.js'
import { type Network, type Place, runIn } from './network.js'
import type { TrainingEvent, Victim } from './training.js'

/** What a line of a machine's output means. */
export type News =
  | Exclude<TrainingEvent, { type: 'loss' }>
  | { readonly type: 'loss'; readonly atMs: number; readonly loss: number }
  | { readonly type: 'address'; readonly address: string }

/** How to start and understand the machines of one training. */
export interface Program {
  readonly machines: number
  /** The number of the machine that coordinates the others now. */
  readonly coordinator: number
  /** @param first the address of the first machine; null for that one */
  command(machine: number, place: Place, folder: string, first: string | null): Command
  /** What is added to the command of a machine that was killed, and comes back. */
  readonly rejoining: readonly string[]
  read(message: Message): News | null
}

export class Machines implements Rejoinable {
  readonly #folder: string
  readonly #machines: Machine[] = []
  readonly #sent: ReturnType<Network['counter']>
  #first: string | null = null
  #running = 0
  #isEnding = false

  /** @param parent where the folder for their files is created */
  constructor(
    private readonly program: Program,
    private readonly network: Network,
    parent: string,
    private readonly listener: (event: TrainingEvent) => void,
  ) {
    this.#folder = mkdtempSync(join(parent, 'turn-'))
    this.#sent = network.counter()
    this.#start(0)
  }

  async kill(victim: Victim): Promise<void> {
    const { coordinator } = this.program
    this.#machines.find((_, i) => (i === coordinator) === (victim === 'coordinator'))?.kill()
  }

  leave(machine: number): void {
    this.#machines[machine].kill()
  }

  rejoin(machine: number): void {
    this.#start(machine, this.program.rejoining)
  }

  async end(): Promise<void> {
    this.#isEnding = true
    await Promise.all(this.#machines.map((machine) => machine.end()))
    rmSync(this.#folder, { recursive: true, force: true })
  }

  #start(number: number, more: readonly string[] = []): void {
    const place = this.network.places[number]
    const command = this.program.command(number, place, this.#folder, this.#first)
    const machine: Machine = new Machine(
      runIn(place.namespace, { ...command, arguments: [...command.arguments, ...more] }),
      (message) => (message === null ? this.#onExit(machine) : this.#handle(this.program.read(message))),
    )
    this.#machines[number] = machine
    this.#running++
  }

  #handle(news: News | null): void {
    if (news === null || this.#isEnding) return
    if (news.type === 'address') {
      this.#first ??= news.address
      while (this.#machines.length < this.program.machines) this.#start(this.#machines.length)
    } else this.listener(news.type === 'loss' ? { ...news, bytes: this.#sent() } : news)
  }

  #onExit(machine: Machine): void {
    this.#running--
    const reason = machine.lastOutput === '' ? 'exited' : `exited: ${machine.lastOutput}`
    // The other machines may continue without this one.
    if (this.#running === 0) this.#handle({ type: 'ended', reason })
  }
}
