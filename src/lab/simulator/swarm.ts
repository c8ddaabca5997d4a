// Simulates a whole swarm in one process: the production core with a virtual clock and a virtual network.

import { type PeerId, peerId } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import { uniform } from '../../base/random.js'
import type { NewEvent } from '../../protocol/core/events.js'
import { emptyLedger } from '../../protocol/core/ledger/ledger.js'
import type { Manifest, Message } from '../../protocol/core/messages.js'
import type { Report } from '../../protocol/core/reports.js'
import type { PeerSetup } from '../../protocol/core/state.js'
import { firstSnapshot, type Snapshot } from '../../protocol/outer/snapshot.js'
import { LinkQueues } from '../../protocol/swarmfile/link-queues.js'
import type { StopConfig } from '../../protocol/swarmfile/stop-schema.js'
import { VirtualClock } from './clock.js'
import { VirtualDisk } from './disk.js'
import { Invariants } from './invariants/invariants.js'
import { quietNetwork, VirtualNetwork } from './network.js'
import type { SimulatedReport, SimulationOptions } from './options.js'
import { OuterSteps } from './outer-steps.js'
import { stepsMs } from './pace.js'
import { SimulatedPeer } from './peer.js'
import { openProcess, type ProcessParts } from './process.js'
import { Processes } from './processes.js'

import type { SimulatedTask, SwarmFigures } from './task.js'
import { QuadraticTask, toyDimensions, toyFigures } from './toy-trainer.js'

/** More virtual time than any test needs. */
const oneHourMs = 3_600_000

export class SimulatedSwarm {
  readonly clock: VirtualClock
  readonly reports: SimulatedReport[] = []
  readonly peers = new Map<string, SimulatedPeer>()
  readonly task: SimulatedTask
  readonly invariants: Invariants
  /** Number of events handled by all peers together. */
  events = 0
  readonly network: VirtualNetwork
  readonly #byId = new Map<PeerId, SimulatedPeer>()
  /** Shared by all processes. */
  readonly #parts: ProcessParts
  readonly #figures: SwarmFigures
  readonly #founder: PeerId
  readonly #outerSteps: OuterSteps
  /** The initial snapshot of the run. */
  readonly #first: Snapshot
  #stop: StopConfig
  #draws = 0

  constructor(readonly options: SimulationOptions) {
    const { run, devices, seed = 1, network = quietNetwork, dimensions = toyDimensions } = options
    this.#stop = run.stop
    this.clock = options.clock ?? new VirtualClock()
    const roll = () => uniform(seed, this.#draws++)
    this.#figures = options.figures ?? toyFigures(run)
    const { scheduleSteps } = this.#figures
    const rules = { inner: run.inner, scheduleSteps, seed: run.seed }
    this.task = options.task ?? new QuadraticTask(dimensions, rules)
    for (const device of devices) {
      const disk = new VirtualDisk(this.clock, roll)
      disk.slowness = device.diskSlowness ?? 1
      const peer = new SimulatedPeer(peerId(`id-${device.name}`), device, disk, () => this.clock.now)
      this.peers.set(device.name, peer)
      this.#byId.set(peer.id, peer)
    }
    this.#founder = this.peer(devices[0].name).id
    const ledger = emptyLedger(this.#figures.shardSizes, this.#founder)
    this.#first = firstSnapshot(this.task.initial(), ledger, run, sha256)
    this.#outerSteps = new OuterSteps(run)
    this.invariants = new Invariants(this.#first, this.#outerSteps, this.#byId, run)
    const { lines = new LinkQueues() } = options
    this.network = new VirtualNetwork(network, this.clock, roll, this.#byId, lines)
    this.#parts = {
      clock: this.clock,
      processes: new Processes(this.clock, roll, (peer, event) => this.handle(peer, event)),
      invariants: this.invariants,
      task: this.task,
      network: this.network,
      peers: this.#byId,
      outerSteps: this.#outerSteps,
      rules,
      sabotage: options.sabotage ?? (() => null),
      decided: (peer, event, effects, state) => {
        this.events++
        this.invariants.check(peer, state)
        options.trace?.({ at: this.clock.now, peer: peer.name, event, effects }, state)
      },
      stepped: options.stepped ?? (() => {}),
      report: (peer, report) => {
        const stamped = { ...report, at: this.clock.now, peer: peer.name }
        if (options.report === undefined) this.reports.push(stamped)
        else options.report(stamped)
      },
      sizeOf: options.sizeOf ?? (() => 0),
      checkpoint: options.checkpoint ?? (() => {}),
    }
  }

  /** Starts a peer, for the first time or from its disk. */
  start(name: string): void {
    const peer = this.peer(name)
    if (peer.memory !== null) this.crash(name)
    peer.boot(this.#setup(peer), this.#first, (setup, snapshots) =>
      openProcess(this.#parts, peer, setup, snapshots),
    )
    this.invariants.forget(name)
    peer.memory?.begin(peer.device.isUncalibrated ? null : 1000 / stepsMs(peer.device, this.clock.now, 1))
    this.network.join(peer)
  }

  startAll(): this {
    for (const { name } of this.options.devices) this.start(name)
    return this
  }

  /** Crashes a process: memory and timers are lost, but the disk remains. */
  crash(name: string): void {
    const peer = this.peer(name)
    if (peer.memory === null) return
    peer.crash()
    this.network.leave(peer)
  }

  /**
   * Wipes the disk of a peer that is not running. This includes its key, so the peer comes
   * back with a new id.
   */
  wipe(name: string): void {
    const peer = this.peer(name)
    if (peer.memory !== null) throw new Error(`${name} is still running`)
    this.invariants.wiped(peer)
    peer.disk.wipe()
    this.#byId.delete(peer.id)
    peer.id = peerId(`${peer.id}'`)
    this.#byId.set(peer.id, peer)
  }

  /** Flips a bit in the memory of a replica, so that its later versions differ from those of the others. */
  corrupt(name: string, parameter = 0): void {
    const { memory } = this.peer(name)
    const version = memory?.driver.state.replica?.applied ?? 0
    const held = memory?.snapshots.get(version)
    if (memory === null || held === undefined) throw new Error(`${name} holds no outer state`)
    memory.snapshots.set(version, this.#outerSteps.flipped(held, parameter))
  }

  /** Pauses a process; its events are queued until `resume` is called. */
  pause(name: string): void {
    const peer = this.peer(name)
    if (peer.running) peer.paused ??= []
  }

  resume(name: string): void {
    const peer = this.peer(name)
    const waiting = peer.paused
    peer.paused = null
    for (const act of waiting ?? []) act()
  }

  /** Cuts off all messages to and from a peer until `mend` is called. Those in transit still arrive. */
  cut(name: string): void {
    const peer = this.peer(name)
    for (const other of this.peers.values()) {
      if (other === peer) continue
      this.network.block(peer, other)
      this.network.block(other, peer)
    }
  }

  mend(name: string): void {
    const peer = this.peer(name)
    for (const other of this.peers.values()) {
      if (other === peer) continue
      this.network.unblock(peer, other)
      this.network.unblock(other, peer)
    }
  }

  stop(name: string): void {
    const peer = this.peer(name)
    if (peer.memory !== null) this.handle(peer, { type: 'stop-requested', together: false })
  }

  /** Runs until the time limit, or until the run has finished and no events remain. */
  async run(untilMs = oneHourMs): Promise<this> {
    await this.clock.run(untilMs)
    if (![...this.peers.values()].some(({ outcome }) => outcome === 'finished' || outcome === 'failed'))
      this.clock.skipTo(untilMs)
    return this
  }

  async runUntil(condition: () => boolean, untilMs = oneHourMs): Promise<this> {
    await this.clock.run(untilMs, condition)
    return this
  }

  /** Reports of one type, in order. */
  of<Type extends Report['type']>(type: Type): (SimulatedReport & { type: Type })[] {
    return this.reports.filter((report): report is SimulatedReport & { type: Type } => report.type === type)
  }

  state(name: string) {
    const { memory } = this.peer(name)
    if (memory === null) throw new Error(`${name} is not running`)
    return memory.driver.state
  }

  /** The leader of the newest term, according to the running peers; null if there is none. */
  leader(): string | null {
    const leading = [...this.peers.values()].filter(
      (peer) => peer.running && peer.memory?.driver.state.lead != null,
    )
    leading.sort((a, b) => (b.memory?.driver.state.term ?? 0) - (a.memory?.driver.state.term ?? 0))
    return leading[0]?.name ?? null
  }

  /** Changes the stop rule of every peer, as if all had been restarted with it. */
  stopAt(stop: StopConfig): void {
    this.#stop = stop
    for (const { memory } of this.peers.values())
      if (memory !== null) {
        const { driver } = memory
        driver.state = { ...driver.state, setup: { ...driver.state.setup, stop } }
      }
  }

  /** Requests a stop rule as the user of one peer. */
  ask(name: string, requestedStop: StopConfig): void {
    const { memory } = this.peer(name)
    if (memory === null) return
    const { state } = memory.driver
    memory.driver.state = { ...state, requestedStop, setup: { ...state.setup, requestedStop } }
  }

  /** Delivers a made-up message, as if a hostile or faulty peer had sent it. */
  inject(from: string, to: string, message: Message): void {
    const receiver = this.peer(to)
    const { memory } = receiver
    const sender = this.peer(from).id
    this.clock.after(0, () => {
      if (receiver.memory === memory) this.handle(receiver, { type: 'message', from: sender, message })
    })
  }

  /** Delivers a made-up contribution, as if it came by gossip from a hostile or faulty worker. */
  injectContribution(from: string, to: string, manifest: Manifest, payload: Uint8Array): void {
    const [sender, receiver] = [this.peer(from), this.peer(to)]
    this.clock.after(0, () => void receiver.memory?.contributions.arrived(sender.id, manifest, payload))
  }

  #setup(peer: SimulatedPeer): PeerSetup {
    const { run, devices } = this.options
    const { cluster, role = 'replica', siteData, site } = peer.device
    const by = site === undefined ? null : peerId(`id-${site}`)
    const through = by && { invitation: peerId(`ticket-${site}`), by, limits: { site: by } }
    return {
      self: {
        id: peer.id,
        name: peer.name,
        cluster,
        role,
        addresses: [],
        siteDataset: siteData?.text,
        ...(peer.device.gpu && { owner: 'nccl' }),
        through,
      },
      run,
      stop: this.#stop,
      founder: this.#founder,
      clusters: this.options.clusters ?? [...new Set(devices.map(({ cluster }) => cluster))],
      ...this.#figures,
      parameters: this.task.dimensions,
      isWarm: run.warmStart !== undefined,
      isUnattended: true,
      knowsInitialModel: true,
      ...(peer.device.gpu && { isOnGpu: true, validatesBetweenRounds: true }),
      held: null,
    }
  }

  /** @throws Error if there is no peer with this name */
  peer(name: string): SimulatedPeer {
    const peer = this.peers.get(name)
    if (peer === undefined) throw new Error(`there is no simulated peer '${name}'`)
    return peer
  }

  /** Delivers an event to a peer, now or when it resumes if it is paused. */
  handle(peer: SimulatedPeer, news: NewEvent): void {
    const { memory } = peer
    if (memory !== null && peer.outcome === null) peer.whenAwake(() => memory.driver.dispatch(news))
  }
}
