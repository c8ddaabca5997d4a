// Simulates a hierarchical run in one process: a swarm for every cluster and the upper swarm, all in the same
// virtual time. The simulated processes run the production code.

import type { UpperPeer } from '../../peer/runtime/upper/upper-peer.js'
import { maxFullMesh } from '../../protocol/core/ledger/crowd.js'
import type { Message } from '../../protocol/core/messages.js'
import type { Snapshot } from '../../protocol/outer/snapshot.js'
import { clusterRun, noData, shardsOf, upperRun } from '../../protocol/swarmfile/hierarchy.js'
import { LinkQueues } from '../../protocol/swarmfile/link-queues.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { VirtualClock } from './clock.js'
import { type NetworkModel, quietNetwork } from './network.js'
import type { SimulatedReport, SimulationOptions } from './options.js'
import type { Device, SimulatedPeer } from './peer.js'
import { SimulatedSwarm } from './swarm.js'
import type { SimulatedTask, SwarmFigures } from './task.js'
import { toyFigures } from './toy-trainer.js'
import { openUpper } from './upper.js'

export interface HierarchyOptions {
  /** Must have a `hierarchy`. */
  readonly run: RunConfig
  /** The first device of each cluster founds its swarm, and the first of all founds the upper swarm. */
  readonly devices: readonly Device[]
  readonly network?: NetworkModel
  readonly seed?: number
  readonly dimensions?: number
  readonly task?: SimulatedTask
  readonly figures?: SwarmFigures
  readonly clock?: VirtualClock
  readonly lines?: LinkQueues
  /** Receives the reports of peers, with the cluster whose swarm they come from; null for the upper swarm. */
  readonly report?: (report: SimulatedReport, swarm: string | null) => void
  readonly sizeOf?: (message: Message) => number
  /** Called when a real peer would write a checkpoint of the upper model. */
  readonly checkpoint?: SimulationOptions['checkpoint']
}

/** More virtual time than any test needs. */
const oneHourMs = 3_600_000

export class SimulatedHierarchy {
  readonly clock: VirtualClock
  readonly clusters = new Map<string, SimulatedSwarm>()
  /** The upper swarm. Every process is a peer in it; the voters of each cluster hold its state. */
  readonly upper: SimulatedSwarm
  /** Running processes as members of the upper swarm. */
  readonly #parts = new Map<string, UpperPeer<Snapshot>>()

  constructor(options: HierarchyOptions) {
    const { run, devices, seed = 1, figures = toyFigures(run), report, checkpoint } = options
    const { hierarchy } = run
    this.clock = options.clock ?? new VirtualClock()
    if (hierarchy === undefined) throw new Error('the run has no hierarchy')
    const names = [...new Set(devices.map(({ cluster }) => cluster))]
    const { network = quietNetwork, lines = new LinkQueues(), dimensions, task, sizeOf } = options
    const common = { network, lines, clock: this.clock, dimensions, task, sizeOf }
    const { shardSizes, ...scheduled } = figures
    for (const [at, cluster] of names.entries()) {
      const swarm = new SimulatedSwarm({
        ...common,
        run: clusterRun(run),
        devices: devices.filter((device) => device.cluster === cluster),
        seed: seed * names.length + at,
        report: report && ((told) => report(told, cluster)),
        figures: { ...scheduled, shardSizes: shardsOf(shardSizes, at, names.length) },
        stepped: ({ name }, before, after) => this.#parts.get(name)?.follow(before, after),
      })
      this.clusters.set(cluster, swarm)
    }
    this.upper = new SimulatedSwarm({
      ...common,
      run: upperRun(run, hierarchy, names.length),
      // Plain workers have no business with each other here, and in a crowd they do not dial other clusters.
      devices: devices.map((device) => ({
        ...device,
        ...(device.role === 'worker' && { behindNat: true, staysInCluster: devices.length > maxFullMesh }),
        role: 'holder' as const,
      })),
      seed: seed + 1_000_000,
      open: openUpper({
        own: ({ name }) => this.peer(name),
        opened: ({ name }, part) => this.#parts.set(name, part),
        warn: ({ name }, message) =>
          report?.({ at: this.clock.now, peer: name, type: 'warning', message }, null),
      }),
      report: report && ((told) => report(told, null)),
      checkpoint,
      figures: { ...scheduled, shardSizes: noData, scheduleSteps: noData },
    })
    for (const { name } of devices) {
      const { account, meter } = this.peer(name)
      Object.assign(this.upper.peer(name), { account, meter })
    }
  }

  /** A process as a peer of its cluster. @throws Error if there is none with this name */
  peer(name: string): SimulatedPeer {
    return this.#clusterOf(name).peer(name)
  }

  start(name: string): void {
    if (this.peer(name).memory !== null) this.crash(name)
    this.upper.start(name)
    this.#clusterOf(name).start(name)
  }

  startAll(): this {
    for (const swarm of this.clusters.values()) for (const name of swarm.peers.keys()) this.start(name)
    return this
  }

  /** Crashes a process, in its cluster and in the upper swarm. */
  crash(name: string): void {
    this.#parts.delete(name)
    this.#bothOf(name, (swarm) => swarm.crash(name))
  }

  /** Cuts off all messages to and from a process until `mend` is called. */
  cut(name: string): void {
    this.#bothOf(name, (swarm) => swarm.cut(name))
  }

  mend(name: string): void {
    this.#bothOf(name, (swarm) => swarm.mend(name))
  }

  /** Pauses a process until `resume` is called. */
  pause(name: string): void {
    this.#bothOf(name, (swarm) => swarm.pause(name))
  }

  resume(name: string): void {
    this.#bothOf(name, (swarm) => swarm.resume(name))
  }

  /** Wipes the disk of a process that is not running, including its key. */
  wipe(name: string): void {
    this.#bothOf(name, (swarm) => swarm.wipe(name))
  }

  #bothOf(name: string, act: (swarm: SimulatedSwarm) => void): void {
    act(this.#clusterOf(name))
    act(this.upper)
  }

  /** Runs until the time limit, or until the upper swarm and all clusters have finished. */
  run(untilMs = oneHourMs): Promise<this> {
    return this.runUntil(() => false, untilMs)
  }

  async runUntil(condition: () => boolean, untilMs = oneHourMs): Promise<this> {
    await this.clock.run(untilMs, condition)
    return this
  }

  /** @throws Error if there is no such cluster */
  cluster(name: string): SimulatedSwarm {
    const swarm = this.clusters.get(name)
    if (swarm === undefined) throw new Error(`there is no simulated cluster '${name}'`)
    return swarm
  }

  /**
   * Name of a cluster's speaker in the upper swarm. If several peers claim that role, it is the
   * one with the newest term.
   */
  speaker(cluster: string): string | null {
    const speaking = [...this.cluster(cluster).peers.keys()].flatMap((name) => {
      const claim = this.#parts.get(name)?.claim ?? null
      return claim === null ? [] : [{ name, ...claim }]
    })
    speaking.sort((a, b) => b.epoch - a.epoch || b.term - a.term)
    return speaking[0]?.name ?? null
  }

  #clusterOf(name: string): SimulatedSwarm {
    for (const swarm of this.clusters.values()) if (swarm.peers.has(name)) return swarm
    throw new Error(`there is no simulated peer '${name}'`)
  }
}
