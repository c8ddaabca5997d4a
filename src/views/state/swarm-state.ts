// The state of a swarm, as shown by every view. It is plain data of bounded size, because browsers get it as JSON.

import type { ClusterRow } from '../../protocol/core/reports.js'
import type { ValidationSize } from '../../protocol/ports/corpus-summary.js'
import type { EpochPlan } from '../../protocol/recipe/epochs.js'
import type { RecordOf } from '../../protocol/records.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import type { TimeRow } from '../../protocol/wire/time-spent.js'
import { type Answers, noAnswers } from './answers.js'
import type { NeverTrained } from './held-out.js'
import type { LossPoint } from './loss-curve.js'
import { type PeerView, unseenPeer } from './peer-view.js'
import { noStretches, type Stretch } from './run-time.js'
import type { VersionRanges } from './version-ranges.js'

/** Instants in ms since 1970. */
export interface RunTimes {
  readonly beganMs: number
  /** Null if it cannot be known. */
  readonly endMs: number | null
  readonly isEstimate: boolean
}

export interface SwarmState {
  readonly name: string | null
  readonly run: string | null
  readonly config: RunConfig | null
  /** The name of the pretrained model, if any. */
  readonly base?: string
  /** Absent in the first stage. */
  readonly stage?: number
  /** The version from which the stage goes on, unless it starts over. */
  readonly fromVersion?: number
  /** Whether no earlier stage has trained on this stage's validation set. */
  readonly isValidationUnseen?: boolean
  /** What the founder has changed, oldest first. */
  readonly changes: readonly RecordOf<'changed'>[]
  readonly parameters: number | null
  /** What a local step reads, and how many read all data once. */
  readonly tokensPerStep: number
  readonly tokensFrom?: number
  readonly pass?: EpochPlan
  readonly resumed: boolean
  readonly startedMs: number | null
  readonly nowMs: number | null
  readonly stretches: readonly Stretch[]
  /** In the order in which they appeared. */
  readonly peers: readonly PeerView[]
  readonly byCluster: readonly ClusterRow[]
  /** A row for each start of a machine. */
  readonly timeSpent: readonly TimeRow[]
  readonly version: number
  /** Local steps in applied contributions of all workers. */
  readonly steps: number
  /** The versions that have been counted, because several peers may report each one. */
  readonly counted: VersionRanges
  /** The steps in those. They are fewer than `steps` until the history has arrived. */
  readonly countedSteps: number
  /** When each fact that replaces earlier ones was last reported, in ms since 1970. */
  readonly asOf: Readonly<Record<string, number>>
  readonly term: number
  readonly leader: string | null
  /** Whether the leader is on another machine, and whether one ever was. */
  readonly isLedElsewhere: boolean
  readonly wasLedElsewhere: boolean
  /** Leaders by term, oldest first; limited to the latest terms of a long run. */
  readonly led: readonly { readonly term: number; readonly name: string }[]
  /** Empty until the leader reports them. */
  readonly voters: readonly string[]
  /** The next set of voters, while both sets have to agree. */
  readonly nextVoters: readonly string[] | null
  /** Number of faults made on purpose. */
  readonly faults: number
  readonly validation: readonly LossPoint[]
  /** The validation losses of each source of a mixture. */
  readonly sources: readonly { readonly name: string; readonly losses: readonly LossPoint[] }[]
  readonly training: readonly LossPoint[]
  /** Whether this view has seen a version being made. */
  readonly hasBegun: boolean
  /** When the run began, not counting its pauses, and when it will end; null until a peer reports it. */
  readonly times: RunTimes | null
  /** What the run's recipe chose last; null without one. */
  readonly tuned: RecordOf<'tuned'> | null
  /** Null unless the run is private. */
  readonly homes: RecordOf<'homes'> | null
  readonly checkpoint: string | null
  /** The best version on this machine's disk. */
  readonly best: RecordOf<'best'> | null
  /** By the name of each site on this machine, or by '' for a common dataset. */
  readonly neverTrained: Readonly<Record<string, NeverTrained>>
  /** By the same names. */
  readonly validates: Readonly<Record<string, ValidationSize>>
  readonly answers: Answers
  readonly sample: RecordOf<'sample'> | null
  readonly refusals: number
  readonly finished: RecordOf<'run-finished'> | null
}

/** The state of a swarm before its first record. `peers` are those known in advance. */
export function unseenSwarm(
  peers: readonly { readonly name: string; readonly cluster: string }[] = [],
): SwarmState {
  return {
    name: null,
    run: null,
    config: null,
    changes: [],
    tokensPerStep: 0,
    parameters: null,
    resumed: false,
    startedMs: null,
    nowMs: null,
    stretches: noStretches,
    peers: peers.map(({ name, cluster }) => ({ ...unseenPeer(name), cluster })),
    byCluster: [],
    timeSpent: [],
    version: 0,
    steps: 0,
    counted: [],
    countedSteps: 0,
    asOf: {},
    term: 0,
    leader: null,
    isLedElsewhere: false,
    wasLedElsewhere: false,
    led: [],
    voters: [],
    nextVoters: null,
    faults: 0,
    validation: [],
    sources: [],
    training: [],
    hasBegun: false,
    times: null,
    tuned: null,
    homes: null,
    checkpoint: null,
    best: null,
    neverTrained: {},
    validates: {},
    answers: noAnswers,
    sample: null,
    refusals: 0,
    finished: null,
  }
}

export const peerOf = ({ peers }: SwarmState, name: string): PeerView =>
  peers.find((peer) => peer.name === name) ?? unseenPeer(name)

/** Whether the contributions of all machines are known here. A worker in a crowd knows only its own. */
export const knowsRounds = ({ counted }: SwarmState): boolean => counted.at(0)?.[0] === 1

/** The version after which validation losses can be compared with the latest one. */
export function lossesFrom({ changes, stage, fromVersion = -1 }: SwarmState): number {
  if (stage !== undefined && stage > (changes.at(-1)?.stage ?? 0)) return fromVersion
  return changes.findLast(({ keepsLosses }) => !keepsLosses)?.version ?? -1
}
