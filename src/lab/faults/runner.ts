// Carries out a schedule of faults on running peers, and ends each fault after its time.
import type { EventRecord } from '../../protocol/core/reports.js'
import type { FaultKind } from '../../protocol/records.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import type { FaultyNetwork } from './proxy.js'
import type { Fault } from './schedule.js'

/** The processes that faults are applied to. */
export interface FaultTargets {
  /** Peers whose process is running and not paused. */
  up(): readonly string[]
  leader(): string | null
  clusterOf(peer: string): string
  kill(peer: string): void
  restart(peer: string): void
  pause(peer: string): void
  resume(peer: string): void
}

export interface RunnerOptions {
  readonly schedule: readonly Fault[]
  readonly subjects: FaultTargets
  /** Null if the schedule has no network faults. */
  readonly network: Pick<FaultyNetwork, 'change'> | null
  /** Called when a fault begins. */
  readonly tell: (what: FaultKind, peers: readonly string[], forMs: number) => void
  /** Runs something later. Returns a function that cancels it. */
  readonly later?: (ms: number, run: () => void) => () => void
}

type Link = readonly [from: string, to: string]
interface Block {
  readonly links: readonly Link[]
  readonly flow: 'silent' | 'broken'
}

export class FaultRunner {
  readonly #later: NonNullable<RunnerOptions['later']>
  /** Current faults, with functions that end them. */
  readonly #broken = new Map<Fault, () => void>()
  readonly #waiting = new Set<() => void>()
  readonly #blocks = new Set<Block>()
  #started = false

  constructor(private readonly options: RunnerOptions) {
    this.#later = options.later ?? runLater
  }

  /**
   * Receives the records of the peers. Faults begin once the run can survive them: when it has several voters or, with
   * fewer than three replicas, after its first version.
   */
  heard(record: EventRecord, { run, peers }: SwarmFile): void {
    const voted = record.type === 'voters' && record.next === null && record.voters.length > 1
    const begun = record.type === 'applied' && Math.min(run.replicas, peers.length) < 3
    if (voted || begun) this.start()
    // No faults after the run has finished, while its peers are shutting down.
    if (record.type === 'run-finished') this.stop()
  }

  /** Starts the schedule; further calls have no effect. */
  start(): void {
    if (this.#started) return
    this.#started = true
    for (const fault of this.options.schedule) this.#wait(fault.atMs, () => this.#begin(fault))
  }

  /** Stops making faults and ends the current ones, except that killed peers are not restarted. */
  stop(): void {
    for (const cancel of this.#waiting) cancel()
    this.#waiting.clear()
    for (const [fault, undo] of this.#broken) if (fault.kind !== 'kill') undo()
    this.#broken.clear()
  }

  #begin(fault: Fault): void {
    const { subjects, tell } = this.options
    const peer = this.#victim(fault)
    if (peer === null) return
    const peers = fault.kind === 'split' ? this.#sideOf(fault, peer) : [peer]
    tell(fault.kind, peers, fault.forMs)
    this.#broken.set(fault, this.#apply(fault, peers, subjects))
    this.#wait(fault.forMs, () => {
      this.#broken.get(fault)?.()
      this.#broken.delete(fault)
    })
  }

  /** Begins a fault. Returns a function that ends it. */
  #apply({ kind, abrupt, order }: Fault, peers: readonly string[], subjects: FaultTargets): () => void {
    const [peer] = peers
    const others = without(order, peers)
    switch (kind) {
      case 'kill':
        subjects.kill(peer)
        return () => subjects.restart(peer)
      case 'pause':
        subjects.pause(peer)
        return () => subjects.resume(peer)
      case 'isolate':
      case 'split':
        return this.#block([...linksOut(peers, others), ...linksOut(others, peers)], abrupt)
      case 'mute':
        // A broken connection would reveal the fault to both sides.
        return this.#block(linksOut(peers, others), false)
    }
  }

  #block(links: readonly Link[], abrupt: boolean): () => void {
    const block: Block = { links, flow: abrupt ? 'broken' : 'silent' }
    this.#blocks.add(block)
    this.#changeLinks(links)
    return () => {
      this.#blocks.delete(block)
      this.#changeLinks(links)
    }
  }

  /** Blocks may overlap: a link only opens again once no block is left. */
  #changeLinks(links: readonly Link[]): void {
    for (const [from, to] of links) {
      const over = [...this.#blocks].filter((block) =>
        block.links.some((link) => link[0] === from && link[1] === to),
      )
      const broken = over.some(({ flow }) => flow === 'broken')
      this.options.network?.change(from, to, {
        flow: broken ? 'broken' : over.length > 0 ? 'silent' : 'open',
      })
    }
  }

  #victim({ leader, order }: Fault): string | null {
    const { subjects } = this.options
    const up = subjects.up()
    const now = subjects.leader()
    if (leader && now !== null && up.includes(now)) return now
    return order.find((peer) => up.includes(peer)) ?? null
  }

  #sideOf({ order }: Fault, peer: string): readonly string[] {
    const { subjects } = this.options
    return order.filter((other) => subjects.clusterOf(other) === subjects.clusterOf(peer))
  }

  #wait(ms: number, run: () => void): void {
    const cancel = this.#later(ms, () => {
      this.#waiting.delete(cancel)
      run()
    })
    this.#waiting.add(cancel)
  }
}

const linksOut = (of: readonly string[], others: readonly string[]): readonly Link[] =>
  of.flatMap((from) => others.map((to): Link => [from, to]))

const without = (all: readonly string[], some: readonly string[]): readonly string[] =>
  all.filter((one) => !some.includes(one))

function runLater(ms: number, run: () => void): () => void {
  const timer = setTimeout(run, ms)
  return () => clearTimeout(timer)
}
