// Tells the user about conditions that last, such as a missing leader. Time is counted in the monitor's ticks.

import { gatewaysOf, unreachableClusters } from '../../protocol/core/leading/membership/gateways.js'
import { allVoters, isIndispensable } from '../../protocol/core/ledger/configuration.js'
import { presentMembers } from '../../protocol/core/ledger/ledger.js'
import type { PeerState, RunEnd } from '../../protocol/core/state.js'
import type { PeerStatus } from '../../protocol/ports/status.js'
import { ClusterWarnings } from './cluster-warnings.js'
import { latestMembers, missingVoters } from './missing-voters.js'
import { isElsewhere, type StatusParts, type StatusPublisher } from './status-publisher.js'

/** Ticks after which a peer without a leader first says so. */
const noticeTicks = 10
/** Ticks for which a member of a finished run looks for others, who may have continued it. */
const patienceTicks = 60
/** Ticks that a cluster must be unreachable before this is reported, so that members can find relays. */
const settlingTicks = 30

export interface WarningParts extends StatusParts {
  /** Called if the run had finished, and none of its peers answers. */
  readonly deserted: (end: RunEnd) => void
}

export class PeerWarnings {
  readonly #clusterWarnings = new ClusterWarnings((message) =>
    this.watched.report({ type: 'warning', message }),
  )
  #ticksAlone = 0
  #stranded = { missing: '', ticks: 0 }
  #hasNoticedTime = false
  #ticksLone = 0
  #wasPair = false
  #ticksFinished = 0
  /** Clusters that others cannot reach, with the number of ticks since then. */
  readonly #ticksUnreachable = new Map<string, number>()

  constructor(
    private readonly watched: WarningParts,
    private readonly known: StatusPublisher,
  ) {}

  look(status: PeerStatus): void {
    const state = this.watched.state()
    if (state.finishedBefore !== null) return this.#noticeFinished(state, state.finishedBefore)
    this.#noticeIfAlone(status)
    this.#noticeUnreachable(status)
    this.#noticeClusterMistakes(status)
    this.#noticeVoters(status)
    this.#noticeIfTimeIsUp()
  }

  /** Tells the user of a peer that has stopped if other machines cannot go on without it. */
  noticeIfNeeded(): void {
    const { replica, setup, finishing, finishedBefore } = this.watched.state()
    const { self } = setup
    const isNeeded =
      replica !== null &&
      (finishing ?? finishedBefore) === null &&
      isIndispensable(replica.configuration, self.id, allVoters(replica.configuration)) &&
      latestMembers(replica).some((one) => one.id !== self.id && isElsewhere(this.watched.paths, one))
    if (isNeeded) this.watched.report({ type: 'needed' })
  }

  /** The voters of a finished run have left on purpose, so there is nothing to recover. */
  #noticeFinished(state: PeerState, end: RunEnd): void {
    if (++this.#ticksFinished === noticeTicks)
      this.watched.report({ type: 'already-finished', ...end, missing: missingVoters(state) })
    if (this.#ticksFinished >= patienceTicks && state.connected.length === 0) this.watched.deserted(end)
  }

  #noticeIfAlone({ waitsFor }: PeerStatus): void {
    const { joined, lead, finishing, connected, worker } = this.watched.state()
    // A peer that trains by itself, or knows whom it waits for, reports that elsewhere.
    if (joined || lead !== null || finishing !== null || worker.apart !== null || waitsFor !== undefined) {
      this.#ticksAlone = 0
      return
    }
    this.#ticksAlone++
    // The intervals double, so that a long wait does not fill the output.
    if (this.#ticksAlone < noticeTicks || !Number.isInteger(Math.log2(this.#ticksAlone / noticeTicks))) return
    const count = connected.length === 1 ? 'one peer is' : `${connected.length} peers are`
    const message = `Still looking for the leader of the run; ${count} connected.`
    this.watched.report({ type: 'warning', message })
  }

  /** Warns if the run depends on a single voter, and reports when there is no quorum. */
  #noticeVoters({ waitsFor: missing = [] }: PeerStatus): void {
    const state = this.watched.state()
    if (missing.join() !== this.#stranded.missing) this.#stranded = { missing: missing.join(), ticks: 0 }
    if (missing.length > 0 && ++this.#stranded.ticks === noticeTicks)
      this.watched.report({
        type: 'stranded',
        missing,
        ...(trainsApart(state) && { apart: true }),
        ...(state.replica === null && { isWorker: true }),
      })
    const lone = missing.length > 0 ? null : loneVoter(state)
    // A single voter is normal for a run with two members, so it only gets a note. A third member may still cause the warning.
    const isPair = state.replica !== null && presentMembers(state.replica.ledger).length === 2
    if (this.#wasPair && !isPair) this.#ticksLone = 0
    this.#wasPair = isPair
    this.#ticksLone = lone === null ? 0 : this.#ticksLone + 1
    if (lone === null || this.#ticksLone !== settlingTicks) return
    const who = lone === state.setup.self.name ? 'This peer' : lone
    const why = isPair
      ? ' until there are three replicas'
      : ', because fewer than three replicas keep up with the run and can reach one another'
    const message = `${who} is the run's only voter${why}. While it is away, ${trainsApart(state) ? 'the others train without a leader' : 'the run pauses'}.`
    this.watched.report({ type: 'warning', message, ...(isPair && { isNote: true }) })
  }

  /** Explains why a peer does not exit at the time that its user has set. */
  #noticeIfTimeIsUp(): void {
    const { requestedStop, replica, setup, finishing } = this.watched.state()
    const { until } = requestedStop ?? replica?.ledger.stop ?? setup.stop
    if (this.#hasNoticedTime || this.known.ticksLeaderless < noticeTicks || finishing !== null) return
    if (until === undefined || Date.now() < Date.parse(until)) return
    this.#hasNoticedTime = true
    const message =
      "The run's time is up, but only a leader can finish it. This peer waits for one; press Ctrl-C to save and stop."
    this.watched.report({ type: 'warning', message })
  }

  #noticeClusterMistakes({ cluster, members }: PeerStatus): void {
    const { run } = this.watched.state().setup
    this.#clusterWarnings.look({
      cluster,
      clusters: this.known.clusters.flatMap((row) => (row.size > 0 ? row.cluster : [])),
      isLocal: Boolean(run.outer.aggregate),
      paths: this.watched.reached(),
      nameOf: (peer) => members.find(({ id }) => id === peer)?.name ?? this.known.names.get(peer),
    })
  }

  /**
   * Warns about clusters that cannot be reached. Only the leader warns, once each time that a cluster becomes
   * unreachable.
   */
  #noticeUnreachable(status: PeerStatus): void {
    const { lead } = this.watched.state()
    // Members that leave a finished run stay present in its ledger.
    const without =
      lead === null || status.finished !== undefined ? [] : unreachableClusters(gatewaysOf(status))
    for (const cluster of this.#ticksUnreachable.keys())
      if (!without.includes(cluster)) this.#ticksUnreachable.delete(cluster)
    for (const cluster of without) {
      const ticks = (this.#ticksUnreachable.get(cluster) ?? 0) + 1
      this.#ticksUnreachable.set(cluster, ticks)
      if (ticks !== settlingTicks) continue
      const message = `No member of cluster ${cluster} can be reached from other networks; start one of them with --internet, --relay, --upnp or --announce.`
      this.watched.report({ type: 'warning', message })
    }
  }
}

const trainsApart = ({ setup }: PeerState): boolean => setup.run.apart === 'train'

/** The name of the only voter if the run should have more; null if it has several. */
function loneVoter({ replica, setup }: PeerState): string | null {
  if (replica === null || setup.run.replicas < 2) return null
  const { voters, next } = replica.configuration
  if (voters.length !== 1 || next !== null || presentMembers(replica.ledger).length < 2) return null
  return replica.ledger.members.get(voters[0])?.name ?? null
}
