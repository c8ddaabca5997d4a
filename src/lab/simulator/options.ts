// Options of a simulated swarm, and the events that it reports.
import type { Effect, EffectOf, PeerEvent } from '../../protocol/core/events.js'
import type { Message } from '../../protocol/core/messages.js'
import type { Report } from '../../protocol/core/reports.js'
import type { PeerState } from '../../protocol/core/state.js'
import type { LinkQueues } from '../../protocol/swarmfile/link-queues.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import type { VirtualClock } from './clock.js'
import type { NetworkModel } from './network.js'
import type { Device, SimulatedPeer } from './peer.js'
import type { SimulatedTask, SwarmFigures } from './task.js'
import type { TrainerFault } from './trainer.js'

export interface SimulationOptions {
  readonly run: RunConfig
  /** The first device founds the run. */
  readonly devices: readonly Device[]
  /** The clusters of the genesis; by default those of all devices. */
  readonly clusters?: readonly string[]
  readonly network?: NetworkModel
  readonly seed?: number
  /** Number of parameters of the toy model. */
  readonly dimensions?: number
  /** The task to train instead of the toy. */
  readonly task?: SimulatedTask
  readonly clock?: VirtualClock
  readonly lines?: LinkQueues
  /** Those of the toy by default. */
  readonly figures?: SwarmFigures
  /** Called after every event. */
  readonly stepped?: (peer: SimulatedPeer, before: PeerState, after: PeerState) => void
  /** Decides whether a finished round fails, and how; by default none do. */
  readonly sabotage?: (peer: string) => TrainerFault | null
  /** Called for every event, with the peer's state after it. */
  readonly trace?: (line: TraceLine, state: PeerState) => void
  /** Receives the reports of peers; by default they are collected in `reports`. */
  readonly report?: (report: SimulatedReport) => void
  /** Size of a message on the wire in bytes; 0 by default. */
  readonly sizeOf?: (message: Message) => number
  /** Called when a real peer would write a checkpoint. */
  readonly checkpoint?: (peer: SimulatedPeer, checkpoint: EffectOf<'checkpoint'>) => void
}

export interface TraceLine {
  readonly at: number
  readonly peer: string
  readonly event: PeerEvent
  readonly effects: readonly Effect[]
}

export type SimulatedReport = Report & { readonly at: number; readonly peer: string }
