// Assembles a peer: the driver with its core, and the components that carry out its effects.
// Real peers and simulations both use this class, and supply their own network, storage and trainer.

import type { Version } from '../../base/ids.js'
import type { LedgerState } from '../../protocol/core/ledger/ledger.js'
import { neededVersions } from '../../protocol/core/needed-versions.js'
import type { PeerSetup, PeerState } from '../../protocol/core/state.js'
import { fragmentCount } from '../../protocol/outer/fragments.js'
import { isWatched } from '../../protocol/outer/harm.js'
import type { RunHandlers } from '../../protocol/ports/mesh.js'
import { downlinkOf } from '../../protocol/swarmfile/downlink.js'
import { codecsOf } from '../../protocol/vectors/codec.js'
import { Aggregates } from './aggregates.js'
import { Benchmarks } from './benchmarks.js'
import { type BestStore, BestVersion } from './best-version.js'
import { Broadcasts } from './broadcasts.js'
import { type AllocateContent, allocateInMemory, digestOf } from './contents.js'
import { Contributions, type DurablePayloads } from './contributions.js'
import { type Dispatch, Driver, type DriverObserver, type OutwardEffect } from './driver.js'
import { Executor, type ExecutorParts, type ServedThetas } from './executor.js'
import { type FetchedThetas, ModelFetches } from './model-fetches.js'
import { Probes } from './probes.js'
import { type LatestStates, ReplicaDuties, type ReplicaParts } from './replica-duties.js'
import type { Rounds } from './rounds.js'
import type { World } from './world.js'

export interface SwarmPeerParts<Whole>
  extends Pick<
      ExecutorParts,
      'mesh' | 'evaluate' | 'initialModel' | 'checkpoint' | 'conclude' | 'corpus' | 'shutOut'
    >,
    Pick<ReplicaParts<Whole>, 'log' | 'snapshots' | 'deltaBase' | 'report' | 'isFatal'> {
  readonly payloads: DurablePayloads
  readonly states: LatestStates<Whole> & FetchedThetas & ServedThetas
  readonly setup: PeerSetup
  readonly world: World
  /** Allocates the buffer for a broadcast or a delta. By default, buffers are in memory. */
  readonly newRoom?: AllocateContent
  /** The storage for the best version. It is absent if this peer keeps no checkpoints. */
  readonly bestStore?: BestStore
  /** Creates the components that carry out the peer's rounds. */
  readonly work: (dispatch: Dispatch) => Pick<ExecutorParts, 'rounds' | 'apart'>
  /** Called before each effect is carried out. */
  readonly beforeEffect: (effect: OutwardEffect, state: PeerState) => void
  readonly observer: DriverObserver
  /** Receives every event that results from an effect; by default the driver does. */
  readonly dispatch?: Dispatch
  /** Called with an error after which this peer cannot continue. */
  readonly fail: (error: unknown) => void
}

export class SwarmPeer<Whole extends { readonly ledger: LedgerState }> {
  readonly driver: Driver
  readonly contributions: Contributions
  readonly best: BestVersion
  readonly rounds: Rounds
  readonly #executor: Executor

  constructor(parts: SwarmPeerParts<Whole>) {
    const { setup, world, mesh, payloads, states, report, fail } = parts
    const { parameters, run } = setup
    const dispatch: Dispatch = parts.dispatch ?? ((event) => this.driver.dispatch(event))
    const { density } = run.compression
    const format = {
      density,
      parameters,
      fragments: fragmentCount(run),
      codecs: codecsOf(run.compression),
      merges: run.apart === 'train',
      isWatched: isWatched(run, parameters),
    }
    const theta = (version: Version) => states.theta(version)
    const warn = (message: string) => report({ type: 'warning', message })
    const contributions = new Contributions(mesh, format, payloads, dispatch, fail, world)
    const newRoom = parts.newRoom ?? allocateInMemory
    // Each component takes what it needs of these.
    const shared = { ...parts, parameters, density, contributions, newRoom, theta, warn, dispatch }
    const fetches = new ModelFetches({ ...shared, fragments: format.fragments })
    const broadcasts = new Broadcasts(shared)
    const probes = new Probes({ ...shared, codecs: codecsOf({ ...run.compression, codec: 'auto' }) })
    this.contributions = contributions
    this.best = new BestVersion({
      ...shared,
      digestOf: downlinkOf(run) === 'fp32' ? undefined : (theta) => digestOf(theta, world),
      store: setup.examples === undefined ? undefined : parts.bestStore,
      held: theta,
    })
    const { rounds, apart } = parts.work(dispatch)
    this.rounds = rounds
    this.#executor = new Executor({
      ...shared,
      ...{ rounds, apart, fetches, broadcasts, probes, best: this.best },
      duties: new ReplicaDuties({ ...shared, send: (to, message) => this.#executor.send(to, message) }),
      aggregates: new Aggregates({ ...shared, rounds, format, compression: run.compression }),
      benchmarks: new Benchmarks({ ...shared, rounds }),
    })
    const carryOut = (effect: OutwardEffect): void => {
      parts.beforeEffect(effect, this.driver.state)
      this.#executor.carryOut(effect)
    }
    const stepped = (before: PeerState, after: PeerState): void => {
      parts.observer.stepped?.(before, after)
      this.best.stepped(before, after)
      if (after.replica !== before.replica) states.keepOnly?.(neededVersions(after))
      if (before.lead !== null && (after.lead === null || after.ended))
        for (const leaderCache of [broadcasts, probes]) leaderCache.clear()
      if (after.ended) fetches.clear()
    }
    this.driver = new Driver(setup, carryOut, world, { ...parts.observer, stepped })
  }

  /** Passes what arrives from the network to the core. */
  readonly handlers: RunHandlers = {
    message: (from, message) => this.driver.dispatch({ type: 'message', from, message }),
    fits: (manifest) => this.contributions.hasValidFormat(manifest),
    contribution: (from, manifest, payload) => void this.contributions.arrived(from, manifest, payload),
    incomplete: (from, manifest) => {
      this.contributions.missed(manifest.payload)
      this.driver.dispatch({ type: 'contribution-incomplete', from, manifest })
    },
    connected: (peer) => this.driver.dispatch({ type: 'connected', peer }),
    disconnected: (peer) => this.driver.dispatch({ type: 'disconnected', peer }),
    revoked: (by, reason) => this.driver.dispatch({ type: 'refused-as-revoked', by, reason }),
  }

  /** Returns what another peer has asked for, or null if this peer does not have it. */
  readonly serve: Executor['serve'] = (name) => this.#executor.serve(name)
}
