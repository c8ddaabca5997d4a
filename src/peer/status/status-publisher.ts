// Keeps a peer's status up to date, for live views, for other programs and for its own next start.

import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import type { PeerId, RunId } from '../../base/ids.js'
import { tunedOf } from '../../protocol/core/following/tuned.js'
import { replicasOf } from '../../protocol/core/leading/membership/admission.js'
import { describeFaultTolerance } from '../../protocol/core/ledger/configuration.js'
import { isCrowd } from '../../protocol/core/ledger/crowd.js'
import type { Address } from '../../protocol/core/messages.js'
import type { ClusterRow, Report } from '../../protocol/core/reports.js'
import type { PeerState } from '../../protocol/core/state.js'
import type { Traffic } from '../../protocol/ports/mesh.js'
import type { PeerPath } from '../../protocol/ports/paths.js'
import type { BriefRequest, KnownVoters, NamedPeer, PeerStatus } from '../../protocol/ports/status.js'
import type { TimeRow } from '../../protocol/wire/time-spent.js'
import { isOfLanguage } from '../../training/model/config.js'
import { Contacts } from '../join/contacts.js'
import { realWorld } from '../real-world.js'
import type { UsageMeter } from '../runtime/usage.js'
import type { PeerPaths } from '../store/run-paths.js'
import { ClusterTable } from './cluster-table.js'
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
import { pulseReport, statusOf } from './status.js'
import { TimeTable } from './time-table.js'

/** Most elections take fewer ticks than this. */
const electionTicks = 3
/** Ticks between reports on clusters of which only the bytes have changed. */
const bytesTicks = 5
/** Ticks between the leader's reports on how the machines spend their time. */
const timeTicks = 60

export interface StatusParts {
  readonly paths: PeerPaths
  readonly run: RunId
  readonly state: () => PeerState
  readonly traffic: () => Traffic
  readonly account?: UsageMeter
  /** The path to each connected peer. */
  readonly reached: () => readonly PeerPath[]
  /** Asks another peer for its status. */
  readonly ask: (peer: PeerId, brief?: BriefRequest) => Promise<PeerStatus>
  readonly report: (report: Report) => void
}

export class StatusPublisher {
  readonly #contacts: Contacts
  readonly #file: ReplacedFile
  readonly #end: EndWatch
  /** Why this peer leads or last led. */
  #leads: string | null = null
  /** Names learned from the leader, for a peer without a ledger. */
  readonly names = new Map<PeerId, string>()
  readonly #table = new ClusterTable()
  readonly #times = new TimeTable()
  #ticks = 0
  /** The run's clusters, from that table or from the leader's latest answer. */
  clusters: readonly ClusterRow[] = []
  #reported = { clusters: this.clusters, ticksAgo: 0 }
  #following: Following | null = null
  /** The newest voters that other peers have named. */
  #heardVoters: KnownVoters | null
  /** Peers that were asked about the voters and have not answered yet. */
  readonly #asking = new Set<PeerId>()
  ticksLeaderless = 0

  constructor(private readonly watched: StatusParts) {
    this.#contacts = new Contacts(watched.paths.contacts)
    const last = readStatus(watched.paths.status)
    this.#heardVoters = last?.run === watched.run ? (last.knownVoters ?? null) : null
    this.#file = new ReplacedFile(watched.paths.status)
    this.#end = new EndWatch(realWorld, (peer) => this.#askLeader(peer), watched.report)
  }

  /** Receives the peer's reports. A change of leader or voters is written to the status file at once. */
  heard(report: Report): void {
    if (report.type === 'leader') this.#leads = report.reason
    if (report.type === 'leader' || report.type === 'voters') this.#keepFiles('now')
  }

  /** Writes the first status, as a fast peer may finish a round before the first tick. */
  begin(): void {
    this.#keepFiles('now')
  }

  /** The status for another peer. */
  answer(from: PeerId, brief?: BriefRequest): PeerStatus {
    if (brief !== undefined) this.#table.count(this.watched.state(), from, brief)
    this.#times.note(this.watched.state(), from, brief?.timeSpent)
    return this.status(brief !== undefined)
  }

  /** The current status; if brief, without members and paths. */
  status(isBrief = false): PeerStatus {
    const { run, state, reached } = this.watched
    const time = new Date().toISOString()
    const { outlook } = this.#end
    const tuned = tunedOf(state()) ?? this.#end.tuned
    const { lead } = state()
    // The members of a crowd are too many to get each other's figures.
    const timeSpent = isBrief && lead !== null && isCrowd(lead.proposed) ? [] : this.#timeRows()
    const status = statusOf(state(), {
      run,
      pid: process.pid,
      time,
      leads: this.#leads,
      paths: isBrief ? [] : reached(),
      names: this.names,
    })
    return {
      ...status,
      ...this.#voterStatus(),
      ...(isBrief && { members: [] }),
      ...(outlook !== null && { outlook }),
      ...(tuned !== null && { tuned }),
      ...(this.clusters.length > 1 && { byCluster: this.clusters }),
      ...(timeSpent.length > 0 && { timeSpent }),
    }
  }

  #timeRows(): TimeRow[] {
    return this.#times.rows(this.watched.state(), this.watched.account?.timeSpent)
  }

  /** Reports how the machines have spent their time, as far as this peer knows. */
  reportTimes(): void {
    const machines = this.#timeRows()
    if (machines.length > 0) this.watched.report({ type: 'time-spent', machines })
  }

  /** Resolves once the status file is up to date. */
  close(): Promise<void> {
    this.#end.close()
    this.#countClusters()
    this.#keepFiles('now')
    return this.#file.written
  }

  publish(): PeerStatus {
    this.#learnNames()
    this.#askAboutVoters()
    this.#end.look(this.watched.state())
    this.#countClusters()
    const status = this.status()
    this.#keepFiles('soon', status)
    this.watched.report(pulseReport(this.watched.state(), this.watched.traffic()))
    this.#reportFollowing(status)
    this.#reportClusters(status)
    if (++this.#ticks % timeTicks === 0 && this.watched.state().lead !== null) this.reportTimes()
    return status
  }

  async #askLeader(leader: PeerId): Promise<PeerStatus> {
    const answer = await this.#askBriefly(leader)
    this.clusters = answer.byCluster ?? []
    this.#times.hear(answer.timeSpent)
    return answer
  }

  #brief(): BriefRequest {
    const { traffic, account } = this.watched
    return {
      interClusterBytes: traffic().interClusterSent,
      interClusterBefore: account?.earlier.interClusterBytes || undefined,
      timeSpent: account?.timeSpent,
    }
  }

  async #askBriefly(peer: PeerId): Promise<PeerStatus> {
    const answer = await this.watched.ask(peer, this.#brief())
    const { leader } = this.watched.state()
    this.#heardVoters = newerVoters(votersIn(answer), peer === leader ? null : this.#heardVoters)
    return answer
  }

  /** Once an election is overdue, asks one connected peer on each tick. Those that may never be replicas are not trusted. */
  #askAboutVoters(): void {
    const state = this.watched.state()
    const { connected, replica, lead } = state
    if (lead !== null) this.#heardVoters = null
    this.ticksLeaderless = reachesLeader(state) ? 0 : this.ticksLeaderless + 1
    if (this.ticksLeaderless < electionTicks || state.finishing !== null) return
    const members = replica === null ? [] : latestMembers(replica)
    const untrusted = new Set(members.flatMap(({ id, role }) => (role === 'worker' ? id : [])))
    const peers = connected.filter((id) => !untrusted.has(id) && !this.#asking.has(id))
    if (peers.length === 0) return
    const peer = peers[this.ticksLeaderless % peers.length]
    this.#asking.add(peer)
    // A peer that is still starting gives no answer, and is asked again in its turn.
    const done = () => this.#asking.delete(peer)
    this.#askBriefly(peer).then(done, done)
  }

  /** The parts of the status that depend on what other peers know about the voters. */
  #voterStatus(): Partial<PeerStatus> {
    const own = this.watched.state()
    const heard = this.#heardVoters
    const missing = missingVoters(own, heard)
    const known = own.replica !== null && reachesLeader(own) ? null : knownVoters(own, heard)
    return {
      ...(missing.length > 0 && { waitsFor: missing }),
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
    this.#table.count(state, state.setup.self.id, this.#brief())
    this.clusters = this.#table.rows(state) ?? this.clusters
  }

  #reportClusters({ id, leader }: PeerStatus): void {
    const clusters = this.clusters
    const hasBytes = ++this.#reported.ticksAgo >= bytesTicks
    const [now, before] = [clusters, this.#reported.clusters].map((rows) =>
      hasBytes ? rows : rows.map(({ interClusterBytes: _, ...row }) => row),
    )
    if (leader === null || isDeepStrictEqual(now, before)) return
    if (leader.id !== id && !isElsewhere(this.watched.paths, leader)) return
    this.#reported = { clusters, ticksAgo: 0 }
    this.watched.report({ type: 'clusters', clusters })
  }

  /** A mere worker knows the others only by id, so it asks the leader for their names, once. */
  #learnNames(): void {
    const { leader, replica, setup } = this.watched.state()
    if (replica !== null || leader === null || leader === setup.self.id || this.names.has(leader)) return
    this.names.set(leader, leader)
    const learn = ({ id, name, members }: PeerStatus) => {
      for (const member of members) this.names.set(member.id, member.name)
      this.names.set(id, name)
    }
    // On failure, asks again on the next tick; the leader may have just left.
    this.watched.ask(leader).then(learn, () => this.names.delete(leader))
  }

  /** Reports the run's progress as a follower knows it. */
  #reportFollowing(status: PeerStatus): void {
    const state = this.watched.state()
    if (state.lead !== null) return
    const { leader } = status
    if (leader === null ? this.#following === null : !isElsewhere(this.watched.paths, leader)) return
    const following = followingOf(state, status)
    if (!isDeepStrictEqual(following, this.#following)) this.watched.report(following)
    this.#following = following
  }

  #keepFiles(when: 'now' | 'soon', status = this.status()): void {
    this.#contacts.keep(contactsOf(this.watched.state()))
    this.#file[when](
      JSON.stringify({ ...status, sent: this.watched.account?.sentInAll(this.watched.traffic()) }),
    )
  }
}

/** Whether a peer has its files in another run folder than this one. It is false until the peer's name is known. */
export const isElsewhere = ({ root }: PeerPaths, { id, name }: NamedPeer): boolean =>
  name !== id && !existsSync(join(root, '..', name))

/** The addresses at which a returning peer can find the run. */
function contactsOf({ replica, replicas, setup }: PeerState): readonly Address[] {
  const known = replica === null ? replicas : replicasOf(replica.ledger)
  return known.filter(({ peer }) => peer !== setup.self.id)
}

type Following = Extract<Report, { type: 'following' }>

/**
 * Describes the run as a follower knows it. Only the leader reports what happens in a run. On other machines, a peer
 * reports the part that it knows.
 */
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
