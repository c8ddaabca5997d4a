// Assembles a peer: the driver with its core, and the components that carry out its effects.
// Real peers and simulations both use this class, and supply their own network, storage and trainer.

import type { Version } from '../../base/ids.js'
import type { LedgerState } from '../../protocol/core/ledger/ledger.js'
import { neededVersions } from '../../protocol/core/needed-versions.js'
import type { Report } from '../../protocol/core/reports.js'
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
import {
  type DeltaBase,
  type DurableEntries,
  type DurableSnapshots,
  type LatestStates,
  ReplicaDuties,
} from './replica-duties.js'
import type { Rounds } from './rounds.js'
import type { World } from './world.js'

export interface SwarmPeerParts<Whole>
  extends Pick<
    ExecutorParts,
    'mesh' | 'evaluate' | 'initialModel' | 'checkpoint' | 'conclude' | 'corpus' | 'shutOut'
  > {
  readonly log: DurableEntries
  readonly payloads: DurablePayloads
  readonly snapshots: DurableSnapshots<Whole>
  readonly states: LatestStates<Whole> & FetchedThetas & ServedThetas
  readonly setup: PeerSetup
  readonly world: World
  readonly deltaBase: DeltaBase
  /** Allocates the buffer for a broadcast or a delta. By default, buffers are in memory. */
  readonly newRoom?: AllocateContent
  /** The storage for the best version. It is absent if this peer keeps no checkpoints. */
  readonly bestStore?: BestStore
  /** Creates the components that carry out the peer's rounds. */
  readonly work: (dispatch: Dispatch) => Pick<ExecutorParts, 'rounds' | 'apart'>
  readonly report: (report: Report) => void
  /** Called before each effect is carried out. */
  readonly beforeEffect: (effect: OutwardEffect, state: PeerState) => void
  readonly observer: DriverObserver
  /** Receives every event that results from an effect; by default the driver does. */
  readonly dispatch?: Dispatch
  /** Whether an error, such as a full disk, keeps this peer from continuing. */
  readonly isFatal: (error: unknown) => boolean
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
    const { setup, world, mesh, log, payloads, snapshots, states, deltaBase, report, isFatal, fail } = parts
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
    const contributions = new Contributions(mesh, format, payloads, dispatch, fail, world)
    const duties = new ReplicaDuties({
      ...{
        mesh,
        world,
        log,
        snapshots,
        states,
        deltaBase,
        contributions,
        parameters,
        report,
        dispatch,
        isFatal,
        fail,
      },
      send: (to, message) => this.#executor.send(to, message),
    })
    const { fragments } = format
    const { evaluate, initialModel, checkpoint, conclude, corpus, shutOut } = parts
    const codecs = codecsOf({ ...run.compression, codec: 'auto' })
    const tools = { density, newRoom: parts.newRoom ?? allocateInMemory, world, dispatch }
    const fetches = new ModelFetches({ ...tools, mesh, states, deltaBase, parameters, fragments })
    const theta = (version: Version) => states.theta(version)
    const warn = (message: string) => report({ type: 'warning', message })
    const broadcasts = new Broadcasts({ ...tools, theta })
    const probes = new Probes({ theta, contributions, codecs, evaluate, warn, dispatch })
    this.contributions = contributions
    this.best = new BestVersion({
      ...{ mesh, parameters, dispatch },
      digestOf: downlinkOf(run) === 'fp32' ? undefined : (theta) => digestOf(theta, world),
      store: setup.examples === undefined ? undefined : parts.bestStore,
      held: theta,
      warn,
    })
    const work = parts.work(dispatch)
    this.rounds = work.rounds
    this.#executor = new Executor({
      aggregates: new Aggregates({
        mesh,
        format,
        compression: run.compression,
        rounds: work.rounds,
        world,
        warn,
        dispatch,
      }),
      best: this.best,
      benchmarks: new Benchmarks({ mesh, rounds: work.rounds, world, warn, dispatch }),
      ...{ mesh, states, contributions, duties, fetches, broadcasts, probes, report, dispatch },
      ...{ evaluate, initialModel, checkpoint, conclude, corpus, shutOut },
      ...work,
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
  }

  /** Returns what another peer has asked for, or null if this peer does not have it. */
  readonly serve: Executor['serve'] = (name) => this.#executor.serve(name)
}
