// Checks on a peer once a second, for live views, for other programs and for its own next start.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import type { PeerId, RunId } from '../../base/ids.js'
import { tunedOf } from '../../protocol/core/following/tuned.js'
import { replicasOf } from '../../protocol/core/leading/membership/admission.js'
import { gatewaysOf, unreachableClusters } from '../../protocol/core/leading/membership/gateways.js'
import {
  allVoters,
  describeFaultTolerance,
  isIndispensable,
} from '../../protocol/core/ledger/configuration.js'
import { presentMembers } from '../../protocol/core/ledger/ledger.js'
import type { Address } from '../../protocol/core/messages.js'
import type { ClusterRow, Report } from '../../protocol/core/reports.js'
import type { PeerState, RunEnd } from '../../protocol/core/state.js'
import type { Traffic } from '../../protocol/ports/mesh.js'
import type { PeerPath } from '../../protocol/ports/paths.js'
import type {
  BriefRequest,
  KnownVoters,
  NamedPeer,
  PeerStatus,
  UpperStatus,
} from '../../protocol/ports/status.js'
import { isOfLanguage } from '../../training/model/config.js'
import { Contacts } from '../join/contacts.js'
import { realWorld } from '../real-world.js'
import { clusterOfPeer } from '../runtime/upper/speakers.js'
import type { PeerPaths } from '../store/run-paths.js'
import { ClusterTable } from './cluster-table.js'
import { ClusterWarnings } from './cluster-warnings.js'
import { EndWatch } from './end-watch.js'
import { readStatus } from './last-status.js'
import {
  knownVoters,
  latestMembers,
  missingVoters,
  newerVoters,
  reachesLeader,
  votersIn,
} from './missing-voters.js'
import { ReplacedFile } from './replace-file.js'
import { type RevokeRequest, takeRevokeRequest } from './revoke-requests.js'
import { pulseReport, statusOf } from './status.js'

const everyMs = 1_000
/** Ticks after which a peer without a leader first says so. */
const noticeTicks = 10
/** Most elections take fewer ticks than this. */
const electionTicks = 3
/** Ticks for which a member of a finished run looks for others, who may have continued it. */
const patienceTicks = 60
/** Ticks that a cluster must be unreachable before this is reported, so that members can find relays. */
const settlingTicks = 30

/** Ticks between reports on clusters of which only the bytes have changed. */
const bytesTicks = 5

export interface MonitorParts {
  readonly paths: PeerPaths
  readonly run: RunId
  /** In a hierarchical run: the name of the peer that founds the swarm of this one's cluster. */
  readonly clusterFounder?: string
  readonly state: () => PeerState
  /** The states of all the peer's swarms. */
  readonly states: () => readonly PeerState[]
  /** The status of the upper swarm, if there is one; `leads` is the reason why this peer leads there. */
  readonly upper: (leads: string | null) => UpperStatus | null
  readonly traffic: () => Traffic
  /** The path to each connected peer. */
  readonly reached: () => readonly PeerPath[]
  /** Asks another peer for its status. */
  readonly ask: (peer: PeerId, brief?: BriefRequest) => Promise<PeerStatus>
  readonly report: (report: Report) => void
  /** Called once a second. */
  readonly look: () => void
  /** Carries out an order from this machine's user. */
  readonly order: (order: RevokeRequest) => void
  readonly pause: (paused: boolean) => void
  /** Called every second of a pause, since a validation takes the GPU again. */
  readonly releaseGpu: () => void
  readonly keepAwake: (isOn: boolean) => void
  /** Called if the run had finished, and none of its peers answers. */
  readonly deserted: (end: RunEnd) => void
}

export class Monitor {
  readonly #contacts: Contacts
  readonly #file: ReplacedFile
  readonly #end: EndWatch
  readonly #timer: NodeJS.Timeout
  /** Why this peer leads or last led, in its own swarm and in the upper swarm. */
  #leads: string | null = null
  #leadsUpper: string | null = null
  /** Names learned from the leader, for a peer without a ledger. */
  readonly #names = new Map<PeerId, string>()
  readonly #clusterWarnings = new ClusterWarnings((message) =>
    this.watched.report({ type: 'warning', message }),
  )
  readonly #table = new ClusterTable()
  /** From that table, or from the leader's latest answer. */
  #clusters: readonly ClusterRow[] = []
  #reported = { clusters: this.#clusters, ticksAgo: 0 }
  #following: Following | null = null
  #ticksAlone = 0
  /** The newest voters that other peers have named. */
  #heardVoters: KnownVoters | null
  /** Peers that were asked about the voters and have not answered yet. */
  readonly #asking = new Set<PeerId>()
  #ticksLeaderless = 0
  #stranded = { missing: '', ticks: 0 }
  #hasNoticedTime = false
  #ticksLone = 0
  #wasPair = false
  #ticksFinished = 0
  /** Clusters that others cannot reach, with the number of ticks since then. */
  readonly #ticksUnreachable = new Map<string, number>()

  constructor(private readonly watched: MonitorParts) {
    this.#contacts = new Contacts(watched.paths.contacts)
    const last = readStatus(watched.paths.status)
    this.#heardVoters = last?.run === watched.run ? (last.knownVoters ?? null) : null
    this.#file = new ReplacedFile(watched.paths.status)
    this.#end = new EndWatch(realWorld, (peer) => this.#askLeader(peer), watched.report)
    this.#timer = setInterval(() => this.#tick(), everyMs)
  }

  /** Receives the peer's reports. A change of leader or voters is written to the status file at once. */
  heard(report: Report, isUpper: boolean): void {
    if (report.type === 'leader' && isUpper) this.#leadsUpper = report.reason
    else if (report.type === 'leader') this.#leads = report.reason
    if (report.type === 'leader' || report.type === 'voters') this.#keepFiles('now')
  }

  /** The status for another peer. */
  answer(from: PeerId, brief?: BriefRequest): PeerStatus {
    if (brief !== undefined) this.#table.count(this.watched.state(), from, brief.interClusterBytes)
    return this.status(brief !== undefined)
  }

  /** The current status; if brief, without members and paths. */
  status(isBrief = false): PeerStatus {
    const { run, state, upper, reached } = this.watched
    const time = new Date().toISOString()
    const { outlook } = this.#end
    const tuned = tunedOf(state()) ?? this.#end.tuned
    const status = statusOf(state(), {
      run,
      pid: process.pid,
      time,
      leads: this.#leads,
      above: upper(this.#leadsUpper),
      paths: isBrief ? [] : reached(),
      names: this.#names,
    })
    return {
      ...status,
      ...this.#voterStatus(),
      ...(isBrief && { members: [] }),
      ...(outlook !== null && { outlook }),
      ...(tuned !== null && { tuned }),
      ...(this.#clusters.length > 1 && { byCluster: this.#clusters }),
    }
  }

  /** Tells the user of a peer that has stopped if other machines cannot go on without it. */
  noticeIfNeeded(): void {
    const isNeeded = ({ replica, setup: { self }, finishing, finishedBefore }: PeerState) =>
      replica !== null &&
      (finishing ?? finishedBefore) === null &&
      isIndispensable(replica.configuration, self.id, allVoters(replica.configuration)) &&
      latestMembers(replica).some(
        (one) => one.id !== self.id && clusterOfPeer(one.id) === null && this.#isElsewhere(one),
      )
    if (this.watched.states().some(isNeeded)) this.watched.report({ type: 'needed' })
  }

  /** Resolves once the status file is up to date. */
  close(): Promise<void> {
    clearInterval(this.#timer)
    this.#end.close()
    this.#countClusters()
    this.#keepFiles('now')
    return this.#file.written
  }

  #tick(): void {
    const order = takeRevokeRequest(this.watched.paths.orders)
    if (order !== null) this.watched.order(order)
    const isPaused = existsSync(this.watched.paths.paused)
    if (isPaused !== this.watched.state().paused) this.watched.pause(isPaused)
    if (isPaused) this.watched.releaseGpu()
    this.watched.keepAwake(!isPaused || this.watched.states().some((state) => this.#votesForOthers(state)))
    this.watched.look()
    this.#learnNames()
    this.#askAboutVoters()
    this.#end.look(this.watched.states()[0])
    this.#countClusters()
    const status = this.status()
    this.#keepFiles('soon', status)
    this.watched.report(pulseReport(this.watched.state(), this.watched.traffic()))
    this.#reportFollowing(status)
    this.#reportClusters(status)
    const over = this.watched.states().find(({ finishedBefore }) => finishedBefore !== null)
    if (over?.finishedBefore) return this.#noticeFinished(over, over.finishedBefore)
    this.#noticeIfAlone(status)
    this.#noticeUnreachable(status)
    this.#noticeClusterMistakes(status)
    this.#noticeVoters(status)
    this.#noticeIfTimeIsUp()
  }

  async #askLeader(leader: PeerId): Promise<PeerStatus> {
    const answer = await this.#askBriefly(leader)
    this.#clusters = answer.byCluster ?? []
    return answer
  }

  async #askBriefly(peer: PeerId): Promise<PeerStatus> {
    const answer = await this.watched.ask(peer, {
      interClusterBytes: this.watched.traffic().interClusterSent,
    })
    const { setup, leader } = this.watched.state()
    // In a hierarchical run, each cluster has its own voters.
    if (setup.run.hierarchy === undefined || answer.cluster === setup.self.cluster)
      this.#heardVoters = newerVoters(votersIn(answer), peer === leader ? null : this.#heardVoters)
    return answer
  }

  /** Once an election is overdue, asks one connected peer on each tick. Those that may never be replicas are not trusted. */
  #askAboutVoters(): void {
    const state = this.watched.state()
    const { connected, replica, lead } = state
    if (lead !== null) this.#heardVoters = null
    this.#ticksLeaderless = reachesLeader(state) ? 0 : this.#ticksLeaderless + 1
    if (this.#ticksLeaderless < electionTicks || state.finishing !== null) return
    const members = replica === null ? [] : latestMembers(replica)
    const untrusted = new Set(members.flatMap(({ id, role }) => (role === 'worker' ? id : [])))
    const peers = connected.filter((id) => !untrusted.has(id) && !this.#asking.has(id))
    if (peers.length === 0) return
    const peer = peers[this.#ticksLeaderless % peers.length]
    this.#asking.add(peer)
    // A peer that is still starting gives no answer, and is asked again in its turn.
    const done = () => this.#asking.delete(peer)
    this.#askBriefly(peer).then(done, done)
  }

  /** The parts of the status that depend on what other peers know about the voters. */
  #voterStatus(): Partial<PeerStatus> {
    const own = this.watched.state()
    const heard = this.#heardVoters
    const missing = this.watched
      .states()
      .flatMap((state) => missingVoters(state, state === own ? heard : null))
    const known = own.replica !== null && reachesLeader(own) ? null : knownVoters(own, heard)
    return {
      ...(missing.length > 0 && { waitsFor: [...new Set(missing)] }),
      ...(known && { knownVoters: known }),
      ...(known &&
        own.replica && {
          voters: known.voters,
          next: known.next,
          tolerance: describeFaultTolerance(known.voters.length),
        }),
    }
  }

  #countClusters(): void {
    const state = this.watched.state()
    this.#table.count(state, state.setup.self.id, this.watched.traffic().interClusterSent)
    this.#clusters = this.#table.rows(state) ?? this.#clusters
  }

  #reportClusters({ id, leader }: PeerStatus): void {
    const clusters = this.#clusters
    const hasBytes = ++this.#reported.ticksAgo >= bytesTicks
    const [now, before] = [clusters, this.#reported.clusters].map((rows) =>
      hasBytes ? rows : rows.map(({ interClusterBytes: _, ...row }) => row),
    )
    if (leader === null || isDeepStrictEqual(now, before)) return
    if (leader.id !== id && !this.#isElsewhere(leader)) return
    this.#reported = { clusters, ticksAgo: 0 }
    this.watched.report({ type: 'clusters', clusters })
  }

  /** A mere worker knows the others only by id, so it asks the leader for their names, once. */
  #learnNames(): void {
    const { leader, replica, setup } = this.watched.state()
    if (replica !== null || leader === null || leader === setup.self.id || this.#names.has(leader)) return
    this.#names.set(leader, leader)
    const learn = ({ id, name, members }: PeerStatus) => {
      for (const member of members) this.#names.set(member.id, member.name)
      this.#names.set(id, name)
    }
    // On failure, asks again on the next tick; the leader may have just left.
    this.watched.ask(leader).then(learn, () => this.#names.delete(leader))
  }

  /** In a hierarchical run, a peer's own swarm is not the run. */
  #reportFollowing(status: PeerStatus): void {
    const state = this.watched.state()
    if (state.lead !== null || state.setup.run.hierarchy !== undefined) return
    const { leader } = status
    if (leader === null ? this.#following === null : !this.#isElsewhere(leader)) return
    const following = followingOf(state, status)
    if (!isDeepStrictEqual(following, this.#following)) this.watched.report(following)
    this.#following = following
  }

  /** False until its name is known. */
  #isElsewhere({ id, name }: NamedPeer): boolean {
    return name !== id && !existsSync(join(this.watched.paths.root, '..', name))
  }

  /** Whether members on other machines may need its vote. A spare voter counts too, as other voters may be paused. */
  #votesForOthers({ replica, setup: { self } }: PeerState): boolean {
    return (
      replica !== null &&
      allVoters(replica.configuration).includes(self.id) &&
      latestMembers(replica).some((one) => one.id !== self.id && one.present && this.#isElsewhere(one))
    )
  }

  #keepFiles(when: 'now' | 'soon', status = this.status()): void {
    this.#contacts.keep(this.watched.states().flatMap(contactsOf))
    this.#file[when](JSON.stringify(status))
  }

  /** The voters of a finished run have left on purpose, so there is nothing to recover. */
  #noticeFinished(state: PeerState, end: RunEnd): void {
    if (++this.#ticksFinished === noticeTicks)
      this.watched.report({ type: 'already-finished', ...end, missing: missingVoters(state) })
    if (this.#ticksFinished >= patienceTicks && state.connected.length === 0) this.watched.deserted(end)
  }

  #noticeIfAlone({ waitsFor }: PeerStatus): void {
    const { joined, lead, finishing, connected, worker, setup, term } = this.watched.state()
    // A peer that trains by itself, or knows whom it waits for, reports that elsewhere.
    if (joined || lead !== null || finishing !== null || worker.apart !== null || waitsFor !== undefined) {
      this.#ticksAlone = 0
      return
    }
    this.#ticksAlone++
    // The intervals double, so that a long wait does not fill the output.
    if (this.#ticksAlone < noticeTicks || !Number.isInteger(Math.log2(this.#ticksAlone / noticeTicks))) return
    const count = connected.length === 1 ? 'one peer is' : `${connected.length} peers are`
    const { clusterFounder: founder } = this.watched
    const { name, cluster } = setup.self
    const message =
      founder === undefined || founder === name || term > 0
        ? `Still looking for the leader of the run; ${count} connected.`
        : `Still looking for the leader of cluster ${cluster}; ${count} connected. If that cluster has not begun, start a replica in it: skein join TICKET --cluster ${cluster}. If the run trains all weights of a local model, that peer needs a copy: skein peer FILE --name ${founder} --ticket TICKET --from MODEL`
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
    if (this.#hasNoticedTime || this.#ticksLeaderless < noticeTicks || finishing !== null) return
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
      clusters: this.#clusters.flatMap((row) => (row.size > 0 ? row.cluster : [])),
      isLocal: Boolean(run.outer.aggregate) || run.hierarchy !== undefined,
      paths: this.watched.reached(),
      nameOf: (peer) => members.find(({ id }) => id === peer)?.name ?? this.#names.get(peer),
    })
  }

  /** Only the leader warns, once each time that a cluster becomes unreachable. */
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
      const message = `No member of cluster ${cluster} can be reached from other networks; start one of them with --relay, --upnp or --announce.`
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

/** The addresses at which a returning peer can find the run. */
function contactsOf({ replica, replicas, setup }: PeerState): readonly Address[] {
  const known = replica === null ? replicas : replicasOf(replica.ledger)
  return known.filter(({ peer }) => peer !== setup.self.id && clusterOfPeer(peer) === null)
}

type Following = Extract<Report, { type: 'following' }>

/** Only the leader reports what happens in a run. On other machines, a peer reports the part that it knows. */
function followingOf({ replica, runSteps, setup }: PeerState, status: PeerStatus): Following {
  const { term, leader, version, voters } = status
  // The ledger lacks the accuracy, by which views tell the loss of a classifier from one per token.
  const validated = isOfLanguage(setup.run.model) ? (replica?.ledger.validation.last ?? null) : null
  return {
    type: 'following',
    leader: leader?.name ?? null,
    term,
    version,
    steps: replica?.ledger.steps ?? runSteps,
    ...(voters !== null && { voters: voters.map(({ name }) => name) }),
    ...(validated !== null && { validated }),
  }
}
