// A storm simulates a whole swarm under faults, all determined by one seed. Invariants are checked after
// every event, and once the faults stop, the run must finish.

import { keysOf } from '../../../base/records.js'
import { maxRefusals } from '../../../protocol/core/leading/revoking.js'
import { isMajority } from '../../../protocol/core/ledger/configuration.js'
import { siteOf } from '../../../protocol/core/ledger/ledger.js'
import type { StopConfig } from '../../../protocol/swarmfile/stop-schema.js'
import { InvariantViolation } from '../invariants/invariant-violation.js'
import type { TraceLine } from '../options.js'
import type { SimulatedPeer } from '../peer.js'
import { SimulatedSwarm } from '../swarm.js'
import { toyFigures } from '../toy-trainer.js'
import type { TrainerFault } from '../trainer.js'
import { Counter, type Coverage } from './coverage.js'
import { Dice } from './dice.js'
import { faultKinds, inject, isPlainWorker, type StormState, split } from './faults.js'
import { lie } from './lies.js'
import { firstSeedWithTeams, purposes, type Scenario, scenarioOf } from './scenario.js'

export interface StormResult {
  readonly seed: number
  readonly peers: number
  readonly events: number
  readonly virtualSeconds: number
  readonly versions: number
  readonly faults: number
  readonly coverage: Coverage
  /** Description of the violated invariant; null if there was none. */
  readonly broken: string | null
}

/** Faults are triggered by progress, or after this many ms without any. */
const maxFaultIntervalMs = 4_000
/** Duration of some faults, long enough for peers without a leader to train apart. */
const longFault = { minMs: 20_000, maxMs: 60_000 } as const
/** Maximum time to wait for three voters before the first fault, in ms. */
const maxGrowthMs = 12_000
/** Maximum number of versions between faults. */
const maxVersionsBetweenFaults = 4
/** Minimum number of events and versions in a storm, and of versions after everything has recovered. */
const minEvents = 1_000
const minVersions = 20
const versionsAfterRecovery = 3
/**
 * Time limit for finishing the run once there are no more faults. Failed rounds may have to
 * wait for a minute first.
 */
const maxRecoveryMs = 300_000
/** More events than a storm of this size needs, unless peers keep each other busy for no reason. */
const maxEvents = 150_000

/** In the last tenth of every million seeds, users also pause their peers. */
export const firstSeedWithPauses = 900_000
const hasPauses = (seed: number): boolean => seed % firstSeedWithTeams >= firstSeedWithPauses

/** @param trace called for every event */
export function storm(seed: number, trace: (line: TraceLine) => void = () => {}): Promise<StormResult> {
  return new Storm(scenarioOf(seed), trace).run()
}

class Storm {
  readonly #swarm: SimulatedSwarm
  readonly #state: StormState
  readonly #counter = new Counter()
  readonly #sabotaged = new Map<string, TrainerFault>()
  /** Functions that undo the active faults. */
  readonly #undo = new Set<() => void>()
  #faults = 0
  /** A worker that fails permanently. */
  #broken: string | null = null

  constructor(
    private readonly scenario: Scenario,
    trace: (line: TraceLine) => void,
  ) {
    const { seed, run, devices, network } = scenario
    const sabotage = new Dice(seed, purposes.sabotage)
    this.#swarm = new SimulatedSwarm({
      run,
      devices,
      network,
      seed,
      // With many examples, the noise of the toy's loss often makes an earlier version the best.
      figures: { ...toyFigures(run), examples: 1_000 ** (seed % 3) },
      sabotage: (peer) => {
        // 'not-finite' would not always show, as some codecs drop such values.
        if (peer === this.#broken) return 'wrong-norm'
        return sabotage.chance(0.8) ? (this.#sabotaged.get(peer) ?? null) : null
      },
      trace: (line) => {
        this.#counter.see(line, () => this.#swarm.leader() !== null)
        trace(line)
      },
    })
    this.#state = {
      swarm: this.#swarm,
      dice: new Dice(seed, purposes.faults),
      liars: new Set(),
      sabotaged: this.#sabotaged,
      isCalm: () => this.#undo.size === 0,
    }
  }

  async run(): Promise<StormResult> {
    let broken: string | null = null
    try {
      this.#begin()
      await this.#injectFaults()
      this.#undoFaults()
      await this.#finish()
    } catch (error) {
      broken =
        error instanceof InvariantViolation
          ? error.message
          : `${error instanceof Error ? error.stack : error}`
    }
    const { seed, devices } = this.scenario
    const { invariants, events, clock } = this.#swarm
    this.#counter.entries(invariants.committed)
    return {
      seed,
      peers: devices.length,
      events,
      virtualSeconds: clock.now / 1000,
      versions: invariants.ledger.version,
      faults: this.#faults,
      coverage: this.#counter.counts,
      broken,
    }
  }

  #begin(): void {
    const { clock } = this.#swarm
    for (const { name } of this.scenario.devices)
      clock.after(this.scenario.joinsAt.get(name) ?? 0, () => {
        if (this.#swarm.peers.get(name)?.memory === null) this.#swarm.start(name)
      })
    this.#lieSoon(new Dice(this.scenario.seed, purposes.lies))
  }

  /**
   * Faults are triggered by progress, so that every storm gets them all, but also without
   * it, so that they overlap.
   */
  async #injectFaults(): Promise<void> {
    const { faults, growsFirst } = this.scenario
    const { swarm, dice } = this.#state
    const splits = new Dice(this.scenario.seed, purposes.splits)
    const pauses = new Dice(this.scenario.seed, purposes.pauses)
    if (growsFirst)
      await this.#until(() => swarm.invariants.ledger.configuration.voters.length > 1, maxGrowthMs)
    for (let fault = 0; fault < faults; fault++) {
      const due = swarm.invariants.ledger.version + dice.whole(1, maxVersionsBetweenFaults)
      const untilMs = swarm.clock.now + maxFaultIntervalMs
      await this.#until(() => swarm.invariants.ledger.version >= due, untilMs)
      if (hasPauses(this.scenario.seed)) this.#pauseTraining(pauses)
      await this.#injectOne()
      if (this.scenario.run.apart === 'train' && splits.chance(0.02)) this.#split(splits)
    }
    const lastsMs = this.scenario.run.apart === 'train' ? longFault.maxMs : maxFaultIntervalMs
    await this.#until(() => this.#undo.size === 0, swarm.clock.now + lastsMs)
  }

  async #injectOne(): Promise<void> {
    const { dice } = this.#state
    for (;;) {
      const kind = dice.pick(faultKinds)
      if (kind === undefined) return
      const undo = await inject(kind, this.#state)
      if (undo === null) continue
      this.#faults++
      this.#counter.count('fault', kind)
      this.#undo.add(undo)
      this.#swarm.clock.after(this.#durationMs(), () => this.#end(undo))
      return
    }
  }

  #pauseTraining(dice: Dice): void {
    const swarm = this.#swarm
    const peer = dice.pick([...swarm.peers.values()])
    if (peer === undefined) return
    swarm.handle(peer, { type: 'pause-requested', paused: true })
    const undo = () => swarm.handle(peer, { type: 'pause-requested', paused: false })
    this.#undo.add(undo)
    swarm.clock.after(this.#durationMs(), () => this.#end(undo))
  }

  /** Makes branches, which later faults and splits divide further. */
  #split(dice: Dice): void {
    const undo = split(this.#swarm, dice)
    if (undo === null) return
    this.#undo.add(undo)
    this.#swarm.clock.after(dice.between(longFault.minMs, longFault.maxMs), () => this.#end(undo))
  }

  /**
   * Most faults end before any peer is evicted. Some last longer than that, or long enough
   * for peers to train apart.
   */
  #durationMs(): number {
    const { dice } = this.#state
    if (this.scenario.run.apart === 'train' && dice.chance(0.2))
      return dice.between(longFault.minMs, longFault.maxMs)
    return dice.chance(0.15) ? dice.between(8_000, 16_000) : dice.between(50, dice.chance(0.4) ? 600 : 5_000)
  }

  #end(undo: () => void): void {
    if (this.#undo.delete(undo)) undo()
  }

  #undoFaults(): void {
    for (const undo of this.#undo) undo()
    this.#undo.clear()
  }

  /** All peers must recover and rejoin; a few versions later the run must end for all of them. */
  async #finish(): Promise<void> {
    const swarm = this.#swarm
    const peers = [...swarm.peers.values()]
    // A worker on standby gets no round in which it could fail.
    const hasShare = ({ id }: SimulatedPeer) => swarm.invariants.ledger.members.get(id)?.batch?.share !== 0
    if (this.scenario.breaksWorker)
      this.#broken = peers.find((peer) => isPlainWorker(swarm, peer) && hasShare(peer))?.name ?? null
    const isLong = () => swarm.events >= minEvents && swarm.invariants.ledger.version >= minVersions
    await this.#await(
      () => isLong() && peers.every((peer) => this.#isBack(peer)),
      'not all peers have recovered',
    )
    const versions = swarm.invariants.ledger.version + versionsAfterRecovery
    const repeatRequest = this.#stopAt({ versions })
    const lost = await this.#loseFinishingLeader(repeatRequest)
    const haveEnded = () => peers.every((peer) => peer.outcome !== null || peer === lost)
    await this.#await(() => {
      repeatRequest()
      return haveEnded()
    }, 'not all peers have finished')
    const { finished, version } = swarm.invariants.ledger
    if (finished?.ok !== true)
      throw new InvariantViolation(`the run failed: ${finished?.reason ?? 'no reason given'}`)
    if (version < versions)
      throw new InvariantViolation(`the run ended at version ${version} instead of ${versions}`)
    for (const peer of peers)
      if (peer.outcome !== 'finished' && peer !== lost && !this.#isRevoked(peer))
        throw new InvariantViolation(`${peer.name} ended as '${peer.outcome}'`)
    swarm.invariants.checkAgreement()
    swarm.invariants.work.checkIntervals(swarm.invariants.ledger)
  }

  /**
   * Sets a stop rule, either for all peers as if they had been restarted with it, or by a request from a
   * single replica. That replica may be evicted or revoked before its request is handled.
   *
   * @returns a function that sets the rule for all peers if that has happened
   */
  #stopAt(stop: StopConfig): () => void {
    const swarm = this.#swarm
    const { members } = swarm.invariants.ledger
    const replicas = [...swarm.peers.values()].filter(
      ({ id }) => members.get(id)?.present && members.get(id)?.replica,
    )
    const one = this.#state.dice.chance(0.5) ? this.#state.dice.pick(replicas) : undefined
    if (one === undefined) swarm.stopAt(stop)
    else swarm.ask(one.name, stop)
    return () => {
      if (one !== undefined && (!one.running || one.memory?.driver.state.replica == null)) swarm.stopAt(stop)
    }
  }

  /**
   * In some storms the leader crashes permanently before it has summed up the run, and
   * another peer must do so.
   */
  async #loseFinishingLeader(repeatRequest: () => void): Promise<SimulatedPeer | null> {
    const swarm = this.#swarm
    if (!this.#state.dice.chance(0.3)) return null
    await this.#await(() => {
      repeatRequest()
      return swarm.invariants.ledger.finished !== null
    }, 'the run does not finish')
    const leader = swarm.leader()
    if (leader === null) return null
    const others = [...swarm.peers.values()].flatMap((peer) =>
      peer.running && peer.name !== leader ? [peer.id] : [],
    )
    // A voter may have lost its disk and come back with a new id.
    if (!isMajority(swarm.invariants.ledger.configuration, others)) return null
    swarm.crash(leader)
    this.#counter.count('role', 'lost as it ended the run')
    return swarm.peer(leader)
  }

  #isBack(peer: SimulatedPeer): boolean {
    const { memory, id, name } = peer
    if (this.#isRevoked(peer)) return true
    if (name === this.#broken && !this.#isSpared(peer)) return false
    if (this.#swarm.invariants.ledger.members.get(id)?.paused) return false
    // Everything that it trained apart must have been merged.
    if (memory?.driver.state.worker.apart != null) return false
    // All revocations requested by its user must be complete.
    if (keysOf(memory?.driver.state.pendingRevocations ?? {}).length > 0) return false
    if (memory === null || !memory.driver.state.joined) return memory?.driver.state.lead != null
    const { replica, installing, leader, connected } = memory.driver.state
    // Connections return a while after a partition. A run that ended before could not tell this peer.
    if (leader === null || (leader !== id && !connected.includes(leader))) return false
    const isHealthy = replica === null || (replica.healing === null && replica.queue.length < 2)
    return isHealthy && !installing && this.#swarm.invariants.ledger.members.get(id)?.present === true
  }

  /** The founder is never revoked, however often it fails. */
  #isSpared({ id, memory }: SimulatedPeer): boolean {
    const refusals = this.#swarm.invariants.ledger.members.get(id)?.refusals ?? 0
    return id === memory?.driver.state.setup.founder && refusals >= maxRefusals
  }

  /** A machine that first comes after its site was revoked never gets into the ledger. */
  #isRevoked({ id, outcome, memory }: SimulatedPeer): boolean {
    const { members, revoked } = this.#swarm.invariants.ledger
    const who = members.has(id) || memory === null ? id : siteOf(memory.driver.state.setup.self)
    return outcome === 'turned-away' && (id in revoked || who in revoked)
  }

  async #await(condition: () => boolean, otherwise: string): Promise<void> {
    const { clock, peers } = this.#swarm
    await this.#until(condition, clock.now + maxRecoveryMs)
    if (condition()) return
    const states = [...peers.values()].map(({ name, outcome, memory }) => {
      const at =
        memory === null
          ? 'down'
          : memory.driver.state.lead !== null
            ? 'leads'
            : memory.driver.state.joined
              ? 'in'
              : 'out'
      return `${name} ${outcome ?? at}`
    })
    throw new InvariantViolation(
      `${otherwise} ${maxRecoveryMs / 1000} s after the last fault: ${states.join(', ')}`,
    )
  }

  #lieSoon(dice: Dice): void {
    const { swarm, liars } = this.#state
    swarm.clock.after(dice.between(20, 300), () => {
      for (const liar of liars) {
        const peer = swarm.peers.get(liar)
        const victim = dice.pick([...swarm.peers.values()].filter((other) => other !== peer))
        // The liar may have become a replica in the meantime.
        if (peer === undefined || !peer.running || !isPlainWorker(swarm, peer) || victim === undefined)
          continue
        const state = victim.memory?.driver.state
        // A peer that knows no replicas yet believes whoever answers first.
        if (state === undefined || (state.replica === null && state.replicas.length === 0)) continue
        this.#counter.count('lie', lie(swarm, dice, liar, victim.name))
      }
      if (swarm.invariants.ledger.finished === null) this.#lieSoon(dice)
    })
  }

  async #until(condition: () => boolean, untilMs: number): Promise<void> {
    const swarm = this.#swarm
    await swarm.runUntil(() => condition() || swarm.events > maxEvents, untilMs)
    if (swarm.events > maxEvents)
      throw new InvariantViolation(`the run did not finish within ${maxEvents} events`)
  }
}
