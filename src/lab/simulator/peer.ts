// A simulated peer: the production state machine, a disk that survives crashes, and vectors in memory.

import type { PeerId, Version } from '../../base/ids.js'
import type { Contributions } from '../../peer/runtime/contributions.js'
import type { Driver } from '../../peer/runtime/driver.js'
import type { Executor } from '../../peer/runtime/executor.js'
import { UsageMeter } from '../../peer/runtime/usage.js'
import type { Role } from '../../protocol/core/ledger/entries.js'
import { termAt } from '../../protocol/core/ledger/log.js'
import type { Manifest, Message, Topic } from '../../protocol/core/messages.js'
import type { DurableState, PeerSetup } from '../../protocol/core/state.js'
import type { RoundCosts } from '../../protocol/outer/round-costs.js'
import type { SiteDataset } from '../../protocol/outer/site-shares.js'
import type { Snapshot } from '../../protocol/outer/snapshot.js'
import type { StepMessage } from '../../protocol/wire/shared-steps.js'
import type { VirtualDisk } from './disk.js'
import type { HostCosts } from './host-costs.js'
import { Meter } from './meter.js'
import type { Pace } from './pace.js'
import type { SimulatedTask } from './task.js'

export interface Device extends Pace {
  readonly name: string
  readonly cluster: string
  /** `replica` by default. */
  readonly role?: Role
  /** Its speed is unknown until its first round is done, like that of a user's own loop. */
  readonly isUncalibrated?: boolean
  /** Has no memory to spare for shared steps. */
  readonly lacksMemory?: boolean
  /** Speed of its clock relative to real time, to simulate clock skew. */
  readonly clockRate?: number
  /** How many times slower its disk is than a fast one. */
  readonly diskSlowness?: number
  /** In a federated run: its dataset, and the task of training on that. */
  readonly siteData?: { readonly text: SiteDataset; readonly task: SimulatedTask }
  /** The first machine of its site, if it has a ticket from that one. */
  readonly site?: string
  /** By default, a validation is short compared to a round. */
  readonly validationMs?: number
  /** If set, this work and validations share one processor with training, unless that is on a GPU. */
  readonly overheads?: RoundCosts & { readonly averagingMs?: number }
  /** Set if it trains on a GPU. */
  readonly gpu?: HostCosts
}

/** The peer's end of the virtual network. */
export interface NetworkEnd {
  subscribes(topic: Topic): boolean
  /** Receives a contribution by gossip after a delay. */
  receive(delayMs: number, from: PeerId, manifest: Manifest, payload: Uint8Array): Promise<void>
  hearStep(from: PeerId, message: StepMessage): void
}

/** The state of a process that is lost in a crash. */
export interface Memory {
  readonly driver: Driver
  readonly mesh: NetworkEnd
  readonly contributions: Contributions
  /** Serves content to other peers. */
  readonly serve: Executor['serve']
  readonly snapshots: Map<Version, Snapshot>
  /** Starts the peer's participation in the swarm. @param speed local steps per second */
  begin(speed: number | null): void
  hear(from: PeerId, message: Message): void
  connected(peer: PeerId): void
  disconnected(peer: PeerId): void
  close(): void
}

export class SimulatedPeer {
  memory: Memory | null = null
  outcome: string | null = null
  /** Events queued while the process is paused; null while it runs. */
  paused: (() => void)[] | null = null
  readonly account: UsageMeter
  readonly meter = new Meter()

  constructor(
    /** Changes if the peer loses its disk. */
    public id: PeerId,
    readonly device: Device,
    readonly disk: VirtualDisk,
    now: () => number,
  ) {
    this.account = new UsageMeter(now)
    disk.heard = (act) => this.whenAwake(act)
  }

  /** Runs `act` immediately, or when the process resumes if it is paused. */
  whenAwake(act: () => void): void {
    if (this.paused === null) act()
    else this.paused.push(act)
  }

  /**
   * Starts the process, for the first time or from its disk.
   *
   * @param first the initial snapshot of the run
   * @param open opens the process with its initial snapshots
   */
  boot(
    setup: PeerSetup,
    first: Snapshot,
    open: (setup: PeerSetup, snapshots: Memory['snapshots']) => Memory,
  ): void {
    const kept = heldOn(this.disk, setup, first)
    this.outcome = null
    this.paused = null
    const snapshots = new Map(kept === null ? [] : [[kept.held.ledger.version, kept.snapshot]])
    this.memory = open({ ...setup, held: kept?.held ?? null }, snapshots)
  }

  /** Crashes the process: memory and timers are lost, but the disk remains. */
  crash(): void {
    this.memory?.close()
    this.memory = null
    this.paused = null
    this.disk.crash()
  }

  get name(): string {
    return this.device.name
  }

  /** Whether the process is alive and has not finished the run. */
  get running(): boolean {
    return this.memory !== null && this.outcome === null
  }

  get isPaused(): boolean {
    return this.paused !== null
  }

  subscribes(topic: Topic): boolean {
    return this.memory?.mesh.subscribes(topic) === true
  }

  held(version: Version): Snapshot | undefined {
    return this.memory?.snapshots.get(version)
  }
}

/**
 * The state restored from a replica's disk; null if the peer was not a replica, unless it founds the run.
 *
 * @param first the initial snapshot of the run
 */
function heldOn(
  disk: VirtualDisk,
  { founder, self }: PeerSetup,
  first: Snapshot,
): { readonly held: DurableState; readonly snapshot: Snapshot } | null {
  const { hard, log, payloads } = disk
  const newest = disk.snapshots.at(-1)
  if (newest === undefined && self.id !== founder) return null
  const snapshot = newest ?? first
  const { ledger, digest, stateDigest } = snapshot
  // A snapshot that was fetched may be ahead of the log, if a crash came before the log was cut.
  if (termAt(log, ledger.index) !== ledger.term) void disk.compact({ index: ledger.index, term: ledger.term })
  const held = { hard, ledger, digest, stateDigest, ...log, payloads: [...payloads.keys()] }
  return { held, snapshot }
}
