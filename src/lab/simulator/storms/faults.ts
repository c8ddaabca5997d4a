// Fault injection for storms. Every fault returns a function that undoes it, or null if it is
// not possible at the moment.

import type { Dice } from '../../../base/dice.js'
import type { PeerId } from '../../../base/ids.js'
import { keysOf } from '../../../base/records.js'
import { isMajority } from '../../../protocol/core/ledger/configuration.js'
import type { Configuration } from '../../../protocol/core/ledger/ledger.js'
import { configurationOf, entriesFrom } from '../../../protocol/core/ledger/log.js'
import { InvariantViolation } from '../invariants/invariant-violation.js'
import { quietNetwork } from '../network.js'
import type { SimulatedPeer } from '../peer.js'
import type { SimulatedSwarm } from '../swarm.js'
import type { TrainerFault } from '../trainer.js'

/** The state that faults act on. */
export interface StormState {
  readonly swarm: SimulatedSwarm
  readonly dice: Dice
  /** Peers that are lying at the moment, and peers whose rounds are sabotaged. */
  readonly liars: Set<string>
  readonly sabotaged: Map<string, TrainerFault>
  /** Whether no other fault is active. */
  readonly isCalm: () => boolean
}

/**
 * Time limit for detecting a flipped bit, which takes until the next version, and repairing
 * the state with a snapshot.
 */
const maxRepairMs = 30_000

type Undo = () => void
/** Returns null if the fault is not possible at the moment. */
type Fault = (storm: StormState) => Undo | null | Promise<Undo | null>

const kinds = {
  'a peer crashes': ({ swarm, dice }) => crash(swarm, dice.pick(running(swarm))),
  'the leader crashes': ({ swarm }) => crash(swarm, leaderOf(swarm)),
  'the leader crashes while committing': ({ swarm }) => crashWhileCommitting(swarm),
  'all peers crash at once': ({ swarm }) => {
    const undos = running(swarm).map((peer) => crash(swarm, peer))
    return () => {
      for (const undo of undos) undo?.()
    }
  },
  'a disk is lost': ({ swarm, dice }) => wipe(swarm, dice),
  'the newest snapshot is damaged': ({ swarm, dice }) => {
    const peer = dice.pick(running(swarm).filter(({ disk }) => disk.hasFallback))
    const undo = crash(swarm, peer)
    if (undo !== null && peer?.disk.hasFallback === true) peer.disk.damageNewestSnapshot()
    return undo
  },
  'a peer is isolated': ({ swarm, dice }) => isolate(swarm, dice.pick(running(swarm))),
  'the leader is isolated': ({ swarm }) => isolate(swarm, leaderOf(swarm)),
  'clusters are partitioned': ({ swarm, dice }) => {
    const cluster = dice.pick(running(swarm))?.device.cluster
    const inside = running(swarm).filter(({ device }) => device.cluster === cluster)
    const outside = running(swarm).filter(({ device }) => device.cluster !== cluster)
    return block(swarm, [...pairs(inside, outside), ...pairs(outside, inside)])
  },
  'a peer can only receive': ({ swarm, dice }) => {
    const peer = dice.pick(running(swarm))
    return peer === undefined ? null : block(swarm, pairs([peer], othersThan(swarm, peer)))
  },
  'a peer can only send': ({ swarm, dice }) => {
    const peer = dice.pick(running(swarm))
    return peer === undefined ? null : block(swarm, pairs(othersThan(swarm, peer), [peer]))
  },
  'two peers lose their connection': ({ swarm, dice }) => {
    const peer = dice.pick(running(swarm))
    const other = peer === undefined ? undefined : dice.pick(othersThan(swarm, peer))
    if (peer === undefined || other === undefined) return null
    return block(swarm, [...pairs([peer], [other]), ...pairs([other], [peer])])
  },
  'a peer is paused': ({ swarm, dice }) => pause(swarm, dice.pick(running(swarm))),
  'the leader is paused': ({ swarm }) => pause(swarm, leaderOf(swarm)),
  'a peer is stopped by its user': ({ swarm, dice }) => stop(swarm, dice.pick(running(swarm))),
  'the leader is stopped by its user': ({ swarm }) => stop(swarm, leaderOf(swarm)),
  'a user revokes a peer': ({ swarm, dice }) => revoke(swarm, dice, dice.pick(running(swarm))),
  'a user revokes the leader': ({ swarm, dice }) => revoke(swarm, dice, leaderOf(swarm)),
  'the network degrades': ({ swarm, dice }) => {
    const { network } = swarm
    const usual = swarm.options.network ?? quietNetwork
    network.model = {
      ...usual,
      latencyMs: dice.between(1, 100),
      betweenMs: dice.between(20, 400),
      jitterMs: dice.between(0, 300),
      loss: dice.between(0, 0.4),
      duplication: dice.between(0, 0.4),
    }
    return () => {
      network.model = usual
    }
  },
  'a disk is slow': ({ swarm, dice }) => {
    const peer = dice.pick(running(swarm))
    if (peer === undefined) return null
    const { disk, device } = peer
    disk.slowness = dice.between(20, 300)
    return () => {
      disk.slowness = device.diskSlowness ?? 1
    }
  },
  'the rounds of a peer fail': ({ swarm, dice, sabotaged }) => {
    const peer = dice.pick(running(swarm))
    if (peer === undefined) return null
    sabotaged.set(peer.name, dice.pick(['engine-fails', 'not-finite', 'too-large', 'wrong-norm']))
    return () => sabotaged.delete(peer.name)
  },
  'a peer lies': ({ swarm, dice, liars }) => {
    const peer = dice.pick(running(swarm).filter((mere) => isPlainWorker(swarm, mere)))
    if (peer === undefined) return null
    liars.add(peer.name)
    return () => liars.delete(peer.name)
  },
  "a bit flips in a follower's memory": (storm) => {
    const { swarm, dice } = storm
    const leader = leaderOf(swarm)
    return flipBit(storm, dice.pick(running(swarm).filter((peer) => peer !== leader && votes(swarm, peer))))
  },
  "a bit flips in the leader's memory": (storm) => flipBit(storm, leaderOf(storm.swarm)),
} satisfies Record<string, Fault>

export type FaultKind = keyof typeof kinds
export const faultKinds = Object.keys(kinds) as readonly FaultKind[]

/** The scenario schedules this fault in advance, because a round's duration is computed when it begins. */
export const slowdownFault = 'machines are slow for a while'

/** Injects a fault. Returns a function that undoes it, or null if the fault is not possible at the moment. */
export async function inject(kind: FaultKind, storm: StormState): Promise<Undo | null> {
  const fault: Fault = kinds[kind]
  return fault(storm)
}

const running = (swarm: SimulatedSwarm): SimulatedPeer[] =>
  [...swarm.peers.values()].filter((peer) => peer.running && !peer.isPaused)

const othersThan = (swarm: SimulatedSwarm, peer: SimulatedPeer): SimulatedPeer[] =>
  [...swarm.peers.values()].filter((other) => other !== peer)

function leaderOf(swarm: SimulatedSwarm): SimulatedPeer | undefined {
  const name = swarm.leader()
  const peer = name === null ? undefined : swarm.peers.get(name)
  return peer?.isPaused === false ? peer : undefined
}

/** Only plain workers may lie: the protocol assumes that voters and potential voters are honest. */
export const isPlainWorker = (swarm: SimulatedSwarm, { id, memory }: SimulatedPeer): boolean =>
  memory !== null &&
  memory.driver.state.replica === null &&
  memory.driver.state.joined &&
  swarm.invariants.ledger.members.get(id)?.replica === false &&
  !running(swarm).some((leader) => isAboutToPromote(leader, id))

function isAboutToPromote({ memory }: SimulatedPeer, peer: PeerId): boolean {
  const { lead = null, replica = null } = memory?.driver.state ?? {}
  if (lead === null || replica === null) return false
  return entriesFrom(replica, replica.ledger.index + 1).some(
    (entry) => entry.kind === 'admit' && entry.peer === peer && entry.replica,
  )
}

const votes = (swarm: SimulatedSwarm, { id }: SimulatedPeer): boolean =>
  swarm.invariants.ledger.configuration.voters.includes(id)

function crash(swarm: SimulatedSwarm, peer: SimulatedPeer | undefined): Undo | null {
  if (peer === undefined) return null
  const { name, memory } = peer
  swarm.crash(name)
  return () => {
    if (peer.memory === null || peer.memory === memory) swarm.start(name)
  }
}

/**
 * Crashes the leader after it has persisted new entries and before it has sent them, so that they
 * exist only on its disk.
 */
async function crashWhileCommitting(swarm: SimulatedSwarm): Promise<Undo | null> {
  const peer = leaderOf(swarm)
  const lead = peer?.memory?.driver.state.lead
  if (peer === undefined || lead == null) return null
  const { index } = lead.proposed
  const before = swarm.clock.now
  await swarm.runUntil(() => (peer.memory?.driver.state.lead?.proposed.index ?? 0) > index, before + 2_000)
  return peer.running ? crash(swarm, peer) : () => {}
}

function wipe(swarm: SimulatedSwarm, dice: Dice): Undo | null {
  const peer = dice.pick(running(swarm).filter(({ id }) => isExpendable(swarm, id)))
  const undo = crash(swarm, peer)
  if (peer !== undefined && undo !== null) swarm.wipe(peer.name)
  return undo
}

/** Whether a majority remains without this peer, for every set of voters that any peer relies on. */
function isExpendable({ invariants, peers }: SimulatedSwarm, lost: PeerId): boolean {
  const present = [...peers.values()].flatMap(({ id, running: runs }) => (runs && id !== lost ? [id] : []))
  const believed = [...peers.values()].map(({ disk, memory }): Configuration => {
    const { ledger } = disk.snapshots.at(-1) ?? invariants
    return memory?.driver.state.replica?.configuration ?? configurationOf(disk.log, ledger)
  })
  return [invariants.ledger.configuration, ...believed].every((configuration) =>
    isMajority(configuration, present),
  )
}

function pause(swarm: SimulatedSwarm, peer: SimulatedPeer | undefined): Undo | null {
  if (peer === undefined) return null
  swarm.pause(peer.name)
  return () => swarm.resume(peer.name)
}

function stop(swarm: SimulatedSwarm, peer: SimulatedPeer | undefined): Undo | null {
  if (peer === undefined) return null
  const { memory } = peer
  swarm.stop(peer.name)
  return () => {
    if (peer.memory === memory) swarm.start(peer.name)
  }
}

/**
 * Requests at most one revocation per storm, because enough peers must remain for later faults. Does nothing
 * while there is only one voter, which might be the peer to revoke.
 */
function revoke(swarm: SimulatedSwarm, dice: Dice, peer: SimulatedPeer | undefined): Undo | null {
  const { configuration, revoked } = swarm.invariants.ledger
  const hasRevokedPeer = keysOf(revoked).some((who) => !who.startsWith('ticket-'))
  const by = dice.pick(running(swarm).filter((voter) => votes(swarm, voter)))
  if (peer === undefined || by === undefined || isRevoking(swarm) || hasRevokedPeer) return null
  if (configuration.voters.length === 1 || peer.memory?.driver.state.setup.founder === peer.id) return null
  swarm.handle(by, { type: 'shut-out-requested', who: peer.id, reason: 'revoked by a user' })
  return () => {}
}

/** Whether a revocation is in progress. */
const isRevoking = (swarm: SimulatedSwarm): boolean =>
  running(swarm).some(({ memory }) => keysOf(memory?.driver.state.pendingRevocations ?? {}).length > 0)

function isolate(swarm: SimulatedSwarm, peer: SimulatedPeer | undefined): Undo | null {
  if (peer === undefined) return null
  swarm.cut(peer.name)
  return () => swarm.mend(peer.name)
}

/** Splits the peers at random into two or three groups that cannot reach each other. */
export function split(swarm: SimulatedSwarm, dice: Dice): Undo | null {
  const peers = running(swarm)
  const groups = dice.whole(2, 3)
  const groupOf = new Map(peers.map((peer) => [peer, dice.whole(1, groups)]))
  return block(
    swarm,
    pairs(peers, peers).filter(([a, b]) => groupOf.get(a) !== groupOf.get(b)),
  )
}

type Direction = readonly [SimulatedPeer, SimulatedPeer]

const pairs = (from: readonly SimulatedPeer[], to: readonly SimulatedPeer[]): Direction[] =>
  from.flatMap((a) => to.map((b) => [a, b] as const))

function block({ network }: SimulatedSwarm, directions: readonly Direction[]): Undo | null {
  if (directions.length === 0) return null
  for (const [from, to] of directions) network.block(from, to)
  return () => {
    for (const [from, to] of directions) network.unblock(from, to)
  }
}

/**
 * Flips a bit only if all voters are present and no other fault is active, so that it must be repaired soon.
 */
async function flipBit({ swarm, isCalm }: StormState, peer: SimulatedPeer | undefined): Promise<Undo | null> {
  const { voters, next } = swarm.invariants.ledger.configuration
  const present = running(swarm).filter((voter) => voters.includes(voter.id) && isHealthy(swarm, voter))
  if (peer === undefined || next !== null || voters.length < 3 || present.length < voters.length) return null
  // If a voter left now, a single one might remain, which nobody could contradict.
  if (!present.includes(peer) || !isCalm() || isRevoking(swarm)) return null
  // An outer step in progress has already read the state.
  await swarm.runUntil(() => peer.memory?.driver.state.replica?.isApplying !== true, swarm.clock.now + 1_000)
  if (!peer.running) return null
  swarm.corrupt(peer.name)
  await swarm.runUntil(() => swarm.invariants.corrupted.length === 0, swarm.clock.now + maxRepairMs)
  const { corrupted } = swarm.invariants
  if (corrupted.length > 0)
    throw new InvariantViolation(`${corrupted.join(' and ')} still have a flipped bit`)
  return () => {}
}

/**
 * Whether a voter has computed the newest versions itself. A snapshot would only repeat
 * the claim of its donor.
 */
function isHealthy({ invariants }: SimulatedSwarm, { memory }: SimulatedPeer): boolean {
  const replica = memory?.driver.state.replica
  if (replica == null || replica.healing !== null || memory?.driver.state.installing === true) return false
  return replica.applied >= invariants.ledger.version - 1
}
