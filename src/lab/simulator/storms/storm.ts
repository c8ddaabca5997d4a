// A storm simulates a whole swarm under faults, all determined by one seed. Invariants are checked after
// every event, and once the faults stop, the run must finish.

import { Dice } from '../../../base/dice.js'
import { maxRefusals } from '../../../protocol/core/leading/membership/revoking.js'
import { isMajority } from '../../../protocol/core/ledger/configuration.js'
import { minRoundsBetweenTrials, trialShare } from '../../../protocol/core/sites/progress.js'
import type { StopConfig } from '../../../protocol/swarmfile/stop-schema.js'
import { InvariantViolation } from '../invariants/invariant-violation.js'
import type { TraceLine } from '../options.js'
import type { SimulatedPeer } from '../peer.js'
import { SimulatedSwarm } from '../swarm.js'
import { toyFigures } from '../toy-trainer.js'
import { Counter, type Coverage } from './coverage.js'
import { faultKinds, inject, isPlainWorker, type StormState, slowdownFault, split } from './faults.js'
import { lie } from './lies.js'
import { ProgressInvariant } from './progress.js'
import { isRevoked, missingRecovery } from './recovery.js'
import { firstSeedWithTeams, purposes, type Scenario, scenarioOf } from './scenario.js'
import { Visitors } from './visitors.js'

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
/** Duration of some faults, long enough for peers to train without a leader. */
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

export const hangingFault = 'a trainer hangs'
/** The share of the storms with that fault. */
const hangingShare = 0.1

/** In the last tenth of every million seeds, users also pause their peers. */
export const firstSeedWithPauses = 900_000
const hasPauses = (seed: number): boolean => seed % firstSeedWithTeams >= firstSeedWithPauses

/** In every third storm, other machines show tickets. */
const hasVisitors = (seed: number): boolean => seed % 3 === 0

/** @param trace called for every event */
export function storm(seed: number, trace: (line: TraceLine) => void = () => {}): Promise<StormResult> {
  return new Storm(scenarioOf(seed), trace).run()
}

class Storm {
  readonly #swarm: SimulatedSwarm
  readonly #state: StormState
  readonly #progress: ProgressInvariant
  readonly #counter = new Counter()
  readonly #visitors: Visitors
  /** Functions that undo the active faults. */
  readonly #undo = new Set<() => void>()
  /** When the last slow machine has its usual speed again. */
  readonly #slowUntilMs: number
  #faults = 0
  /** A worker that fails permanently. */
  #broken: string | null = null
  /** A worker whose steps never end, although it answers heartbeats. */
  #hanging: string | null = null

  constructor(
    private readonly scenario: Scenario,
    trace: (line: TraceLine) => void,
  ) {
    const { seed, run, devices, network } = scenario
    this.#slowUntilMs = Math.max(...devices.map(({ changes }) => changes?.at(-1)?.atMs ?? 0))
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
        return sabotage.chance(0.8) ? (this.#state.sabotaged.get(peer) ?? null) : null
      },
      // Reports are counted from the trace, so the swarm need not keep them.
      report: () => {},
      trace: (line, state) => {
        this.#counter.see(line, state, () => this.#swarm.leader() !== null)
        trace(line)
        const faulty = this.#hanging ?? this.#broken
        this.#progress.check(this.#state.isCalm(), faulty === null ? null : this.#swarm.peer(faulty))
      },
    })
    this.#visitors = new Visitors(this.#swarm, new Dice(seed, purposes.visitors), this.#counter)
    this.#progress = new ProgressInvariant(this.#swarm)
    this.#state = {
      swarm: this.#swarm,
      dice: new Dice(seed, purposes.faults),
      liars: new Set(),
      sabotaged: new Map(),
      isCalm: () => this.#undo.size === 0 && this.#swarm.clock.now >= this.#slowUntilMs,
    }
  }

  async run(): Promise<StormResult> {
    let broken: string | null = null
    try {
      this.#begin()
      await this.#injectFaults()
      for (const undo of this.#undo) this.#end(undo)
      await this.#outlastSlowdowns()
      await this.#outlastHangingTrainer()
      await this.#finish()
      this.#visitors.check()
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
    if (hasVisitors(this.scenario.seed)) this.#visitors.arriveSoon()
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
      this.#endAfter(this.#durationMs(), undo)
      return
    }
  }

  #pauseTraining(dice: Dice): void {
    const swarm = this.#swarm
    const peer = dice.pick([...swarm.peers.values()])
    if (peer === undefined) return
    swarm.handle(peer, { type: 'pause-requested', paused: true })
    this.#endAfter(this.#durationMs(), () => swarm.handle(peer, { type: 'pause-requested', paused: false }))
  }

  /** Makes branches, which later faults and splits divide further. */
  #split(dice: Dice): void {
    const undo = split(this.#swarm, dice)
    if (undo !== null) this.#endAfter(dice.between(longFault.minMs, longFault.maxMs), undo)
  }

  #endAfter(ms: number, undo: () => void): void {
    this.#undo.add(undo)
    this.#swarm.clock.after(ms, () => this.#end(undo))
  }

  /**
   * Most faults end before any peer is evicted. Some last longer than that, or long enough
   * for peers to train without a leader.
   */
  #durationMs(): number {
    const { dice } = this.#state
    if (this.scenario.run.apart === 'train' && dice.chance(0.2))
      return dice.between(longFault.minMs, longFault.maxMs)
    return dice.chance(0.15) ? dice.between(8_000, 16_000) : dice.between(50, dice.chance(0.4) ? 600 : 5_000)
  }

  #end(undo: () => void): void {
    if (!this.#undo.delete(undo)) return
    this.#progress.faultEnded()
    undo()
  }

  async #outlastSlowdowns(): Promise<void> {
    if (this.#slowUntilMs > 0) this.#counter.count('fault', slowdownFault)
    if (this.#swarm.clock.now < this.#slowUntilMs) await this.#until(() => false, this.#slowUntilMs)
  }

  /** In some storms, one machine's trainer hangs until the others have made two versions each. Then it is restarted. */
  async #outlastHangingTrainer(): Promise<void> {
    const swarm = this.#swarm
    const { seed, devices } = this.scenario
    const dice = new Dice(seed, purposes.hangs)
    const peer = dice.pick([...swarm.peers.values()].filter(({ running }) => running))
    if (peer === undefined || !dice.chance(hangingShare)) return
    this.#counter.count('fault', hangingFault)
    this.#hanging = peer.name
    Object.assign(peer.device, { changes: [{ atMs: swarm.clock.now, factor: 1e6 }] })
    const due = swarm.invariants.ledger.version + 2 * devices.length
    await this.#until(() => swarm.invariants.ledger.version >= due, swarm.clock.now + maxRecoveryMs)
    Object.assign(peer.device, { changes: [] })
    if (peer.running) swarm.start(peer.name)
    this.#progress.faultEnded()
    this.#hanging = null
  }

  /**
   * A worker on standby sends no updates, so it does no harm and the leader cannot know that it is faulty. To test its
   * revocation anyway, it becomes the fastest machine: the leader has to notice that, recall it and then revoke it.
   */
  #speedUpOnStandby(peer: SimulatedPeer): void {
    const { clock, invariants } = this.#swarm
    if (invariants.ledger.members.get(peer.id)?.batch?.share === 0) {
      const fastest = Math.min(...this.scenario.devices.map(({ secondsPerStep }) => secondsPerStep))
      const factor = fastest / 2 / peer.device.secondsPerStep
      Object.assign(peer.device, { changes: [{ atMs: clock.now, factor }] })
    } else if (peer.outcome === null) clock.after(1_000, () => this.#speedUpOnStandby(peer))
  }

  /**
   * A machine that its site leaves out can fail only in trial rounds, so the time limit for revoking it begins after
   * those are due. All other peers have to recover in the usual time.
   */
  async #awaitTrialRounds(faulty: SimulatedPeer): Promise<void> {
    const { peers, invariants } = this.#swarm
    const site = faulty.device.site ?? faulty.name
    const machines = this.scenario.devices.filter((device) => (device.site ?? device.name) === site)
    if (machines.length < 2) return
    const refusals = () => invariants.ledger.members.get(faulty.id)?.refusals ?? 0
    const refusalsBefore = refusals()
    const missing = (peer: SimulatedPeer) => (peer === faulty ? null : this.#missingRecovery(peer))
    await this.#await(
      'not all peers have recovered',
      () => [...peers.values()].every((peer) => missing(peer) === null),
      () => this.#ofEachPeer(missing),
    )
    // A trial lasts at most this many usual rounds, and all machines of the site share the time for trials.
    const trialLength = faulty.device.secondsPerStep / Math.min(...machines.map((one) => one.secondsPerStep))
    const isDealtWith = () => this.#missingRecovery(faulty) === null
    await this.#awaitRounds(
      ((machines.length - 1) * trialLength) / trialShare,
      () => refusals() > refusalsBefore || isDealtWith(),
    )
    await this.#awaitRounds((maxRefusals - 1) * minRoundsBetweenTrials, isDealtWith)
  }

  /** Lets this many rounds pass, or fewer if the condition holds earlier. */
  async #awaitRounds(rounds: number, condition: () => boolean): Promise<void> {
    const { invariants } = this.#swarm
    const last = invariants.ledger.window + rounds
    while (invariants.ledger.window < last && !condition()) {
      const { window } = invariants.ledger
      await this.#await(
        `no round has followed round ${window}`,
        () => invariants.ledger.window > window || condition(),
        () => this.#ofEachPeer((peer) => this.#missingRecovery(peer)),
      )
    }
  }

  /** All peers must recover and rejoin; a few versions later the run must end for all of them. */
  async #finish(): Promise<void> {
    const swarm = this.#swarm
    const peers = [...swarm.peers.values()]
    if (this.scenario.breaksWorker)
      this.#broken = peers.find((peer) => isPlainWorker(swarm, peer))?.name ?? null
    if (this.#broken !== null) {
      this.#speedUpOnStandby(swarm.peer(this.#broken))
      await this.#awaitTrialRounds(swarm.peer(this.#broken))
    }
    await this.#await(
      'not all peers have recovered',
      () => this.#missingProgress() === null && peers.every((peer) => this.#missingRecovery(peer) === null),
      () => [this.#missingProgress(), ...this.#ofEachPeer((peer) => this.#missingRecovery(peer))],
    )
    const versions = swarm.invariants.ledger.version + versionsAfterRecovery
    const repeatRequest = this.#stopAt({ versions })
    const lost = await this.#loseFinishingLeader(repeatRequest)
    const hasEnded = (peer: SimulatedPeer) => peer.outcome !== null || peer === lost
    await this.#await(
      'not all peers have finished',
      () => {
        repeatRequest()
        return peers.every(hasEnded)
      },
      () => [
        this.#missingEnd(),
        ...this.#ofEachPeer((peer) =>
          hasEnded(peer) ? null : (missingRecovery(swarm, peer) ?? 'is still running'),
        ),
      ],
    )
    const { finished, version } = swarm.invariants.ledger
    if (finished?.ok !== true)
      throw new InvariantViolation(`the run failed: ${finished?.reason ?? 'no reason given'}`)
    if (version < versions)
      throw new InvariantViolation(`the run ended at version ${version} instead of ${versions}`)
    for (const peer of peers)
      if (peer.outcome !== 'finished' && peer !== lost && !isRevoked(swarm, peer))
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
    await this.#await(
      'the run does not finish',
      () => {
        repeatRequest()
        return swarm.invariants.ledger.finished !== null
      },
      () => [this.#missingEnd()],
    )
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

  #missingRecovery(peer: SimulatedPeer): string | null {
    return missingRecovery(this.#swarm, peer, peer.name === this.#broken)
  }

  #missingProgress(): string | null {
    const { events, invariants } = this.#swarm
    const { version } = invariants.ledger
    if (version < minVersions) return `the run has made only ${version} of ${minVersions} versions`
    return events < minEvents ? `there were only ${events} of ${minEvents} events` : null
  }

  #missingEnd(): string | null {
    const { finished, version, open } = this.#swarm.invariants.ledger
    return finished === null
      ? `the ledger has no finish entry at version ${version}, with ${open.size} open rounds`
      : null
  }

  #ofEachPeer(describe: (peer: SimulatedPeer) => string | null): readonly string[] {
    return [...this.#swarm.peers.values()].flatMap((peer) => {
      const text = describe(peer)
      return text === null ? [] : `${peer.name} ${text}`
    })
  }

  /** Waits for a condition, and fails with a list of what is missing if it does not hold in time. */
  async #await(
    failure: string,
    condition: () => boolean,
    missing: () => readonly (string | null)[],
  ): Promise<void> {
    const swarm = this.#swarm
    await swarm.runUntil(() => condition() || swarm.events > maxEvents, swarm.clock.now + maxRecoveryMs)
    if (condition()) return
    const when =
      swarm.events > maxEvents
        ? `within ${maxEvents} events`
        : `${maxRecoveryMs / 1000} s after the last fault`
    const facts = [...missing().filter((fact) => fact !== null), `${swarm.leader() ?? 'nobody'} leads`]
    throw new InvariantViolation(`${failure} ${when}: ${facts.join('; ')}`)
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
