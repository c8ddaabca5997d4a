// A test harness that feeds events to a single peer and records its effects.

import { type AssignmentId, type Hash, hash, type PeerId, peerId } from '../../../src/base/ids.js'
import type { Effect, EffectOf, HardState, NewEvent, Outgoing } from '../../../src/protocol/core/events.js'
import type { LeaderState } from '../../../src/protocol/core/leader-state.js'
import { applyEntry } from '../../../src/protocol/core/ledger/apply-entry.js'
import type { Assignment, Entry, EntryBody } from '../../../src/protocol/core/ledger/entries.js'
import { emptyLedger, type LedgerState } from '../../../src/protocol/core/ledger/ledger.js'
import type { Join, Manifest, Message, Pulse } from '../../../src/protocol/core/messages.js'
import { createPeer, step } from '../../../src/protocol/core/peer.js'
import type { DurableState, PeerSetup, PeerState, Replica } from '../../../src/protocol/core/state.js'
import { runConfig } from '../swarm/swarms.js'

/**
 * A fake digest of a version, the same on every peer. It differs in the first digits, which are all that messages show.
 */
export const digestOf = (version: number): Hash => hash(String(version).padStart(12, '0').padEnd(64, '0'))
export const payloadOf = (assignment: AssignmentId): Hash => hash(assignment.slice(1).padStart(64, 'f'))
export const founder = peerId('id-founder')
export const other = peerId('id-other')
export const third = peerId('id-third')

const shardSizes = [100, 100, 100, 100]

export function setupOf(
  self: PeerId,
  changes: Record<string, unknown> = {},
  held: DurableState | null = null,
): PeerSetup {
  const run = runConfig({
    startPeers: 1,
    validation: { everyVersions: 1_000 },
    stop: { versions: 1_000 },
    ...changes,
  })
  return {
    self: { id: self, name: self.slice(3), cluster: 'lake', role: 'replica', addresses: [] },
    run,
    stop: run.stop,
    founder,
    clusters: ['lake', 'meadow'],
    shardSizes,
    scheduleSteps: shardSizes.map(() => 1_000),
    tokensPerStep: 8,
    parameters: 2,
    held: held ?? (self === founder ? heldAfter(emptyLedger(shardSizes, founder)) : null),
  }
}

/** The contents of a disk whose newest snapshot has this ledger. */
export function heldAfter(ledger: LedgerState, changes: Partial<DurableState> = {}): DurableState {
  const { index, term, version } = ledger
  const digest = digestOf(version)
  return {
    hard: { term, vote: null, epoch: ledger.configuration.epoch },
    ledger,
    digest,
    stateDigest: digest,
    base: { index, term },
    log: [],
    payloads: [],
    ...changes,
  }
}

/** The ledger of a run in term 1 with these replicas and voters. */
export function ledgerOf(replicas: readonly PeerId[], voters: readonly PeerId[] = replicas): LedgerState {
  const bodies: EntryBody[] = [
    { kind: 'no-op', leader: founder, reason: 'it founded the run', elapsedMs: 0 },
    ...replicas.map((peer) => admission(peer)),
    { kind: 'configure', voters, next: null, epoch: 0, reason: 'because' },
  ]
  return bodies
    .map((body, i): Entry => ({ ...body, index: i + 1, term: 1 }))
    .reduce(applyEntry, emptyLedger(shardSizes, founder))
}

export const admission = (peer: PeerId, replica = true): Extract<EntryBody, { kind: 'admit' }> => ({
  kind: 'admit',
  peer,
  name: peer.slice(3),
  cluster: 'lake',
  replica,
  role: 'replica',
  speed: 10,
  addresses: [],
  through: null,
})

/** A peer under test, with a manual clock. By default, its disk writes, fetches and outer steps complete at once. */
export class Driven {
  state: PeerState
  at = 0
  /** The calendar time when `at` is 0. */
  date = 0
  /** All effects since `clear`. */
  effects: Effect[] = []
  /** The messages sent since `clear`. A message that waits for a disk write is added once the write is durable. */
  outbox: Outgoing[] = []
  /** Whether outer steps, disk writes and payload fetches complete immediately. If not, the test completes them. */
  completesAtOnce = true
  #writes: EffectOf<'persist'>[] = []

  constructor(readonly setup: PeerSetup) {
    this.state = createPeer(setup)
  }

  event(event: NewEvent): this {
    const [state, effects] = step(this.state, { ...event, at: this.at, date: this.date + this.at })
    this.state = state
    this.effects.push(...effects)
    for (const effect of effects) {
      if (effect.type === 'send') this.outbox.push({ to: effect.to, message: effect.message })
      if (effect.type === 'persist') this.#writes.push(effect)
    }
    if (!this.completesAtOnce) return this
    this.flush()
    for (const effect of effects) this.#answer(effect)
    return this
  }

  /** Makes all writes so far durable. */
  flush(): this {
    for (let write = this.#writes.shift(); write !== undefined; write = this.#writes.shift()) {
      for (const { to, message } of write.thenSend) {
        if (to === this.setup.self.id) this.from(to, message)
        else this.outbox.push({ to, message })
      }
      const last = write.entries.at(-1)
      if (last !== undefined) this.event({ type: 'persisted', index: last.index, term: last.term })
    }
    return this
  }

  start(...connected: readonly PeerId[]): this {
    this.event({ type: 'started', speed: 10, holding: [] })
    for (const peer of connected) this.event({ type: 'connected', peer })
    return this
  }

  from(peer: PeerId, message: Message): this {
    return this.event({ type: 'message', from: peer, message })
  }

  timer(name: Extract<NewEvent, { type: 'timer' }>['name']): this {
    return this.event({ type: 'timer', name })
  }

  /** Lets time pass with a heartbeat every half second, answered by the peers in `alive`. */
  advanceTime(ms: number, alive: readonly PeerId[] = [], changes: Partial<Pulse> = {}): this {
    for (const end = this.at + ms; this.at < end;) {
      this.at += 500
      this.timer('heartbeat')
      for (const peer of alive) this.from(peer, pulse(this, peer, changes))
    }
    return this
  }

  clear(): this {
    this.effects = []
    this.outbox = []
    return this
  }

  of<Type extends Effect['type']>(type: Type): EffectOf<Type>[] {
    return this.effects.filter((effect): effect is EffectOf<Type> => effect.type === type)
  }

  sent<Type extends Message['type']>(to: PeerId, type: Type): Extract<Message, { type: Type }>[] {
    return this.outbox.flatMap((outgoing) =>
      outgoing.to === to && outgoing.message.type === type
        ? [outgoing.message as Extract<Message, { type: Type }>]
        : [],
    )
  }

  /** Names of the timers that were set, with their shortest delays. */
  timers(): [string, number][] {
    return this.of('set-timer').map(({ name, afterMs }) => [name, afterMs])
  }

  /** Everything reported as refused. */
  refused(): { what: string; reason: string }[] {
    return this.of('report').flatMap(({ report }) =>
      report.type === 'refused' ? [{ what: report.what, reason: report.reason }] : [],
    )
  }

  entries(): Entry[] {
    return this.of('persist').flatMap(({ entries }) => entries)
  }

  kinds(): string[] {
    return this.entries().map(({ kind }) => kind)
  }

  get lead(): LeaderState {
    if (this.state.lead === null) throw new Error('This peer is not the leader.')
    return this.state.lead
  }

  get replica(): Replica {
    if (this.state.replica === null) throw new Error('This peer is not a replica.')
    return this.state.replica
  }

  openOf(worker: PeerId): Assignment | undefined {
    return this.lead.proposed.open.find((assignment) => assignment.worker === worker)
  }

  #answer(effect: Effect): void {
    if (effect.type === 'hold-payload') this.event({ type: 'payload-held', payload: effect.payload })
    if (effect.type === 'apply-outer') {
      const digest = digestOf(effect.version)
      this.event({ type: 'outer-applied', version: effect.version, digest, stateDigest: digest })
    }
  }
}

/** A founder that leads alone, with `others` joined as workers. Everyone has a round. */
export function leading(changes: Record<string, unknown> = {}, others: readonly PeerId[] = []): Driven {
  const driven = new Driven(setupOf(founder, { startPeers: others.length + 1, replicas: 1, ...changes }))
  driven.start(...others)
  for (const peer of others) join(driven, peer)
  return driven
}

/** A running replica among these voters, connected to all of them, with the vectors of version 0. */
export function voter(
  self: PeerId,
  voters: readonly PeerId[],
  { hard = { term: 1, vote: null, epoch: 0 }, log = [], learners = [], changes = {} }: VoterOptions = {},
): Driven {
  const ledger = ledgerOf([...voters, ...learners], voters)
  const payloads = log.flatMap((entry) => (entry.kind === 'apply' ? [entry.payload] : []))
  const setup = setupOf(self, changes, heldAfter(ledger, { hard, log, payloads }))
  const rest = [...voters, ...learners].filter((peer) => peer !== self)
  return new Driven(setup).start(...rest).clear()
}

export interface VoterOptions {
  readonly hard?: HardState
  /** Log entries after those made by `ledgerOf`. */
  readonly log?: readonly Entry[]
  readonly learners?: readonly PeerId[]
  readonly changes?: Record<string, unknown>
}

/** Makes the peer run for leader, and grants it the pre-votes and votes of these voters. */
export function elect(driven: Driven, ...by: readonly PeerId[]): Driven {
  driven.timer('election')
  const term = driven.state.term + 1
  for (const pre of [true, false])
    for (const peer of by)
      driven.from(peer, { type: 'vote', epoch: 0, term, pre, granted: true, reason: 'because' })
  return driven
}

/** Acknowledges for these replicas that everything sent to them is durable. */
export function acknowledge(driven: Driven, ...peers: readonly PeerId[]): Driven {
  for (const peer of peers) {
    const index = driven.lead.proposed.index
    driven.from(peer, { type: 'appended', epoch: 0, term: driven.lead.term, ok: true, index })
  }
  return driven
}

/** A leader of term 2 among these voters whose no-op is committed. */
export function elected(voters: readonly PeerId[], options: VoterOptions = {}): Driven {
  const [self, ...rest] = voters
  const driven = elect(voter(self, voters, options), ...rest)
  acknowledge(driven, ...rest)
  // The commit of the no-op leads to more entries: the leader's admission if it was missing, and the first rounds.
  return acknowledge(driven, ...rest)
}

export function join(driven: Driven, peer: PeerId, changes: Partial<Join> = {}): void {
  driven.from(peer, {
    type: 'join',
    name: peer.slice(3),
    cluster: 'lake',
    role: 'replica',
    speed: 10,
    holding: [],
    log: null,
    addresses: [],
    through: null,
    ...changes,
  })
}

/** A replica's answer to the latest heartbeat, with everything up to date. */
export function pulse(driven: Driven, peer: PeerId, changes: Partial<Pulse> = {}): Pulse {
  const { lead, generation, term, replica } = driven.state
  const open = lead === null ? undefined : driven.openOf(peer)
  return {
    type: 'pulse',
    epoch: generation,
    term,
    beat: driven.at,
    index: lead?.proposed.index ?? 0,
    held: replica === null ? null : { version: replica.applied, stateDigest: replica.stateDigest },
    phase: 'training',
    assignments: open === undefined ? [] : [open.id],
    step: 0,
    ...changes,
  }
}

export const manifestOf = ({ id, base, steps }: Assignment, changes: Partial<Manifest> = {}): Manifest => ({
  assignment: id,
  base,
  steps,
  codec: 'fp32',
  payload: payloadOf(id),
  bytes: 4,
  chunkBytes: 4,
  chunks: [payloadOf(id)],
  norm: 1,
  speed: 10,
  loss: 1,
  ...changes,
})

/** The manifest that a worker would create for its open assignment. */
export function manifestFor(driven: Driven, worker: PeerId, changes: Partial<Manifest> = {}): Manifest {
  const open = driven.openOf(worker)
  if (open === undefined) throw new Error(`${worker} has no open assignment.`)
  return manifestOf(open, changes)
}

/** Delivers a worker's contribution to its open assignment, and returns the manifest. */
export function arrive(driven: Driven, worker: PeerId, changes: Partial<Manifest> = {}): Manifest {
  const manifest = manifestFor(driven, worker, changes)
  driven.event({ type: 'contribution', from: worker, manifest, problem: null })
  return manifest
}
