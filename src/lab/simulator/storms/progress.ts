// Invariant: a swarm with a healthy worker keeps making versions.
//
// The longest allowed gap follows from the true speeds of the machines. It does not use the leader's estimates or
// deadlines, which could be wrong.

import { pacingOf, waitsForAll } from '../../../protocol/outer/pacing.js'
import { leastSteps } from '../../../protocol/outer/site-shares.js'
import { violated } from '../invariants/invariant-violation.js'
import type { SimulatedPeer } from '../peer.js'
import type { SimulatedSwarm } from '../swarm.js'

/**
 * The timeouts that may still run after a fault: 10 s to notice a silent peer, and 30 s to gather the first workers, to
 * trust an unknown leader or to offer a contribution again.
 */
const timeoutsMs = 40_000
/** A round is given up after three times its usual length and 5 s. */
const lostRoundMs = (roundMs: number): number => 3 * roundMs + 5_000
/** A worker rests for a second after two failures, and twice as long after each further one, up to a minute. */
const restMs = (failures: number): number => (failures < 2 ? 0 : Math.min(60_000, 250 * 2 ** failures))

export class ProgressInvariant {
  /** A full round of the slowest machine at its usual speed. */
  readonly #roundMs: number
  /** The same at its lowest speed, if the run waits for all workers: one that hangs looks like one that is still slow. */
  readonly #faultyRoundMs: number
  #version = 0
  #since = 0

  constructor(private readonly swarm: SimulatedSwarm) {
    const { run, devices } = swarm.options
    const seconds = devices.map(
      ({ secondsPerStep, siteData }) =>
        secondsPerStep * Math.max(run.localSteps, siteData ? leastSteps(siteData.text, run) : 0),
    )
    this.#roundMs = 1000 * Math.max(...seconds)
    const slowed = devices.flatMap(({ changes = [] }, i) => changes.map(({ factor }) => factor * seconds[i]))
    this.#faultyRoundMs = 1000 * Math.max(...seconds, ...(waitsForAll(pacingOf(run)) ? slowed : []))
  }

  /** Called when a fault ends. While all peers are down, there is no event that would show the fault. */
  faultEnded(): void {
    this.#since = this.swarm.clock.now
  }

  /**
   * Called after every event.
   *
   * @param isCalm whether no fault is active, except that of `faulty`. Other faults may cost the majority.
   * @param faulty a worker whose rounds hang or fail
   */
  check(isCalm: boolean, faulty: SimulatedPeer | null): void {
    const { clock, invariants, peers } = this.swarm
    const { version, finished, members, open } = invariants.ledger
    if (!isCalm || version > this.#version || finished !== null) this.#since = clock.now
    this.#version = version
    const gapMs = clock.now - this.#since
    if (gapMs <= timeoutsMs) return
    const healthy = [...peers.values()].filter((peer) => peer.running && peer !== faulty)
    const failures = Math.max(...healthy.map(({ id }) => members.get(id)?.failures ?? 0))
    // The last fault may have cost a round. A faulty worker loses two before others take over, the second twice as long.
    const lostMs = faulty === null ? lostRoundMs(this.#roundMs) : 3 * lostRoundMs(this.#faultyRoundMs)
    // The round that makes the version may follow a grace window, or wait for its team, for up to another round.
    const boundMs = timeoutsMs + restMs(failures) + lostMs + 2 * this.#roundMs
    if (healthy.length === 0 || gapMs <= boundMs) return
    const rounds = [...open.values()].map(({ id, worker }) => `${id} of ${members.get(worker)?.name}`)
    violated(
      `no version has followed version ${version} for ${Math.round(gapMs / 1000)} s, although ${healthy.length} workers are healthy; open rounds: ${rounds.join(', ') || 'none'}`,
    )
  }
}
