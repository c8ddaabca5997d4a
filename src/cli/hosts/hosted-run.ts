// The hosts of one `skein up`: starts their peers for the supervisor, and adds their records to the run folder here.

import { existsSync } from 'node:fs'
import { setTimeout } from 'node:timers/promises'
import pLimit from 'p-limit'
import { UserError } from '../../base/user-error.js'
import { TICKET_MS } from '../../peer/join/startup-tickets.js'
import { teamKeyIn } from '../../peer/join/team-key.js'
import { listenAddress } from '../../peer/options/listening.js'
import { EventLog } from '../../peer/store/event-log.js'
import type { FolderLock } from '../../peer/store/folder-lock.js'
import { peerPaths, runPaths } from '../../peer/store/run-paths.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import { isLoopbackOnly } from '../../protocol/ports/paths.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { readTicket } from '../../protocol/wire/ticket.js'
import type { Io } from '../io.js'
import { peerNames } from '../local-peers.js'
import type { RunOptions } from '../options/run-options.js'
import { noteOn } from '../output/progress.js'
import type { Child, ChildListener } from '../supervisor/child-process.js'
import type { Display } from '../supervisor/display.js'
import { ageMs } from '../supervisor/previous-events.js'
import { type Answer, onHostsRequest } from './adding-hosts.js'
import { checkError } from './check-table.js'
import { addressAt, forEachHealthy, type HostCheck, isHealthy } from './checks.js'
import type { Connector } from './connector.js'
import { type Host, labelOf, listOf, parseHosts } from './host-list.js'
import {
  type HostPlan,
  listenAddresses,
  noEarlierPlaces,
  ownHost,
  type PlanOptions,
  planHosts,
  planSome,
} from './host-plan.js'
import {
  type HostRecord,
  loadHostRecords,
  lockHosts,
  saveHostRecords,
  stopLeftovers,
  unreachedError,
} from './host-records.js'
import { type Contact, type HostedPeer, orderFor } from './peer-order.js'
import { isSameHost } from './placement.js'
import { RemotePeer } from './remote-peer.js'
import { takeOverVotes } from './take-over.js'

interface Session {
  readonly folder: string
  readonly display: Pick<Display, 'note' | 'followInHistory'>
  readonly events: EventLog
  readonly lock: FolderLock
  readonly beganMs: number
  /** Called with the peers of hosts that have passed their checks late, and with the list of all hosts. */
  readonly added: (names: readonly string[], list: string) => void
}

/** The pauses between attempts to reach the hosts that are missing. */
const RETRY_MS = { first: 5_000, most: 60_000 }

export class HostedRun {
  readonly #hosts = new Map<string, { readonly check: HostCheck; readonly peer: HostedPeer }>()
  /** The latest check of every host, by its label. */
  readonly #checks = new Map<string, HostCheck>()
  readonly #records: Map<string, HostRecord>
  readonly #started = new Map<string, RemotePeer>()
  /** Resolves once a host's peer answers others, or has ended. */
  readonly #answering = new Map<HostCheck, Promise<void>>()
  readonly #finished = new Set<string>()
  readonly #closing = new AbortController()
  /** Hosts are added in turn, so that they get different peers. */
  readonly #inTurn = pLimit(1)
  #session: Session | null = null
  #ticket = ''
  #founderPort = 0
  #generation = 0

  private constructor(
    private readonly connector: Connector,
    private readonly swarm: SwarmFile,
    private readonly options: PlanOptions,
    earlier: readonly HostRecord[],
  ) {
    this.#records = new Map(earlier.map((record) => [record.name, record]))
  }

  /**
   * Checks the hosts. A new run has to reach all of them, and a resumed one goes on without those that it does not.
   *
   * @param folder null for a new run
   * @throws UserError
   */
  static async prepare(
    io: Io,
    swarm: SwarmFile,
    options: PlanOptions,
    folder: string | null,
  ): Promise<HostedRun> {
    if (folder !== null) {
      const lock = await lockHosts(folder)
      await stopLeftovers(folder).finally(() => lock.release())
    }
    const earlier =
      folder === null ? noEarlierPlaces : { onHosts: loadHostRecords(folder), here: peerNames(folder) }
    const { connector, ...plan } = await planHosts(io, swarm, options, earlier)
    const run = new HostedRun(connector, swarm, options, earlier.onHosts)
    run.#adopt(plan)
    const tell = noteOn(io)
    const error = checkError(plan.checks)
    if (error !== null && folder === null && !run.#canBeginWithout(plan)) {
      connector.close()
      throw error
    }
    if (error !== null) tell(`warning: ${error.message}, but the others continue; ${error.remedy}`)
    const absent = earlier.onHosts.filter(({ name }) => !run.#hosts.get(name)?.check.kept?.includes(name))
    if (folder !== null && earlier.onHosts.length > 0)
      run.#generation = await takeOverVotes(folder, swarm, absent, tell)
    return run
  }

  /** @returns the names of the peers that can be started now */
  #adopt({ checks, peers }: HostPlan): readonly string[] {
    for (const check of checks) this.#checks.set(labelOf(check.host), check)
    return checks.filter(isHealthy).flatMap((check) => {
      const peer = peers.get(check)
      if (peer !== undefined) this.#hosts.set(peer.name, { check, peer })
      return peer?.name ?? []
    })
  }

  /** A host that cannot train is left out, unless the run would wait for it. One that does not answer may be a typo. */
  #canBeginWithout({ checks }: HostPlan): boolean {
    const { peers, run } = this.swarm
    const workers = [...peers.filter(({ local }) => local), ...this.peers.filter(({ isHolder }) => !isHolder)]
    return (
      !this.options.inLab &&
      checks.every(({ problem }) => (problem?.kind ?? 'engine') === 'engine') &&
      new Set(workers.map(({ name }) => name)).size >= run.startPeers
    )
  }

  /** Adds hosts on request, and those that were missing once they answer. To be called when the founder listens. */
  async #welcomeHosts(): Promise<void> {
    const { folder, display } = this.#session!
    const { signal } = this.#closing
    const unwatch = onHostsRequest(folder, (list) => this.#inTurn(() => this.#add(parseHosts(list))))
    signal.addEventListener('abort', unwatch)
    const missing = () =>
      [...this.#checks.values()].flatMap(({ host, problem, isJumpHost }) =>
        problem?.kind === 'network' && !isJumpHost ? host : [],
      )
    for (let pauseMs = RETRY_MS.first; ; pauseMs = Math.min(RETRY_MS.most, 2 * pauseMs)) {
      await setTimeout(pauseMs, undefined, { signal }).catch(() => {})
      if (signal.aborted) return
      if (missing().length === 0) continue
      const adding = this.#inTurn(() => this.#add(missing()))
      await adding.catch(({ message }: Error) => display.note(`could not add a host: ${message}`))
    }
  }

  /** Checks those of the hosts that have no peer, and has theirs started. */
  async #add(listed: readonly Host[]): Promise<Answer> {
    const { folder, display, added } = this.#session!
    const { swarm, options, connector } = this
    const hasFailed = ({ host }: HostCheck) =>
      [...this.#hosts].some(([name, { check }]) => check.host === host && this.#started.get(name)?.hasEnded)
    const running = [...this.#checks.values()].filter((check) => !check.problem && !hasFailed(check))
    const hosts = listed.filter((host) => !running.some((check) => isSameHost(check.host, host)))
    if (hosts.length === 0) return { text: 'these hosts are in the run already\n', error: null }
    const plan = await planSome(hosts, {
      ...{ swarm, options, connector },
      earlier: { onHosts: [...this.#records.values()], here: peerNames(folder) },
      running: { checks: running, founderPort: this.#founderPort },
    })
    if (plan.checks.some(isHealthy)) await this.#renewTicket()
    const wasListed = new Set(this.#checks.keys())
    // A mistyped host is neither tried again nor stored.
    const checks = plan.checks.filter(({ host, problem }) => !problem || wasListed.has(labelOf(host)))
    const names = this.#closing.signal.aborted ? [] : this.#adopt({ ...plan, checks })
    for (const check of plan.checks) if (!isHealthy(check)) check.agent?.ssh.close()
    const list = [...this.#checks.values()].flatMap(({ host, isJumpHost }) => (isJumpHost ? [] : host))
    if (names.length > 0) {
      display.note(`adding ${names.join(', ')} to the run`)
      added(names, listOf(list))
    }
    return { text: plan.table, error: checkError(plan.checks) }
  }

  /** The founder's own ticket expires during a long run. */
  async #renewTicket(): Promise<void> {
    const { folder } = this.#session!
    const { issueTicket } = await import('../../peer/join/issue-ticket.js')
    const founder = peerPaths(folder, this.swarm.peers[0].name)
    const { addresses } = readTicket(this.#ticket)
    if (existsSync(runPaths(folder).genesis))
      this.#ticket = (await issueTicket(folder, founder, addresses, Date.now() + TICKET_MS)).ticket
  }

  /** The peers that are started on hosts. */
  get peers(): readonly HostedPeer[] {
    return [...this.#hosts.values()].map(({ peer }) => peer)
  }

  /** Whether a peer belongs on a host, even on one that is missing now. */
  has(name: string): boolean {
    return this.#hosts.has(name) || this.#records.has(name)
  }

  /** The options of this machine's peers. */
  localOptions({ cluster }: RunOptions): Pick<RunOptions, 'listen' | 'cluster'> {
    return {
      listen: listenAddresses(this.swarm, this.options),
      cluster:
        cluster ??
        (this.swarm.peers.length === 1 ? ownHost([...this.#checks.values()])?.host.cluster : undefined),
    }
  }

  /** The addresses of the hosts that cannot connect to this machine, which therefore connects to them. */
  get addressesToDial(): readonly string[] {
    return [...this.#hosts.values()].flatMap(({ check: { route, target } }) =>
      route?.kind === 'dialed' && target ? [addressAt(route.ip, target.port)] : [],
    )
  }

  /** Whether SSH does not reach some running peer. */
  get isAnyCutOff(): boolean {
    return [...this.#started.values()].some(({ isCutOff }) => isCutOff)
  }

  /** Has to be called before the first start. */
  async open(folder: string, display: Session['display'], added: Session['added']): Promise<void> {
    const lock = await lockHosts(folder)
    const beganMs = Date.now() - (this.#records.size > 0 ? await ageMs(folder) : 0)
    const events = await EventLog.open(runPaths(folder).events, ({ message }) =>
      display.note(`${message}; the events of the hosts will no longer be recorded`),
    )
    this.#session = { folder, display, events, lock, beganMs, added }
  }

  /** To be called whenever the founder listens. */
  founderListens(ticket: string, addresses: readonly string[]): void {
    const isFirst = this.#ticket === ''
    this.#ticket = ticket
    this.#founderPort = Number.parseInt(addresses.map(tcpPortAndId).find(Boolean) ?? '0', 10)
    if (isFirst && !this.options.inLab) void this.#welcomeHosts()
  }

  start(name: string, options: RunOptions, listener: ChildListener): Child {
    const { check, peer } = this.#hosts.get(name)!
    const { folder, display, events, beganMs } = this.#session!
    const { host, route } = check
    const history = { ageMs: Date.now() - beganMs, generation: this.#generation, teamKey: teamKeyIn(folder) }
    const order = orderFor(this.swarm, options, peer, this.#contactOf(check, name), history)
    const record = (mayBeRunning: boolean) => {
      const place = { host, name, run: order.run }
      const account = check.identity?.account
      this.#records.set(name, { ...place, mayBeRunning, wasWatched: !mayBeRunning, account })
      saveHostRecords(folder, [...this.#records.values()])
    }
    record(true)
    const answering = Promise.withResolvers<void>()
    this.#answering.set(check, answering.promise)
    let session: string | undefined
    const remote = new RemotePeer({
      order,
      // The member may come later in the list, which the supervisor starts in one go.
      turn: Promise.resolve().then(() =>
        route?.kind === 'through' ? this.#answering.get(route.member) : undefined,
      ),
      connect: async () => {
        if (!check.agent?.ssh.isOpen) check.agent = await this.connector.connect(host)
        return check.agent
      },
      connectionChanged: (reason) => {
        if (reason === null) return display.note(`the SSH connection to ${labelOf(host)} is back`)
        display.note(
          `lost the SSH connection to ${labelOf(host)} (${reason}); training does not depend on it; reconnecting`,
        )
        if (session !== undefined) display.followInHistory(session)
      },
      listener: {
        message: (message) => {
          if (message.kind === 'outcome' && message.outcome.kind === 'finished') this.#finished.add(name)
          if (message.kind === 'record') {
            if (reportedHere.includes(message.record.type)) return
            if (message.record.type === 'listening') answering.resolve()
            if (message.record.type === 'run-started') session = message.record.session
            events.write(message.record)
          }
          listener.message(message)
        },
        ended: (end) => {
          answering.resolve()
          record(remote.mayBeRunning)
          listener.ended(end)
        },
      },
    })
    this.#started.set(name, remote)
    return remote
  }

  /** Called when all peers have ended. @returns an error if the run is an experiment that has lost a host */
  async close(): Promise<UserError | null> {
    const { folder, display, events, lock } = this.#session!
    this.#closing.abort()
    const unreached = [...this.#records.values()].filter(({ mayBeRunning }) => mayBeRunning)
    const { message, remedy } = unreachedError(folder, unreached)
    if (unreached.length > 0) display.note(`${message}; ${remedy}`)
    // A lab never resumes a run, and has all results here.
    if (this.options.inLab)
      await forEachHealthy([...this.#checks.values()], async (check) => {
        const record = [...this.#records.values()].find(({ host }) => host === check.host)
        if (record?.mayBeRunning === false) await check.agent?.ssh.call('remove', record)
      })
    this.connector.close()
    // Waits for hosts that are being added.
    await this.#inTurn(() => {})
    await events.close()
    await lock.release()
    const lost = this.peers.filter(({ name, isHolder }) => !isHolder && !this.#finished.has(name))
    const hasFaults = this.swarm.faults !== undefined || this.swarm.devices.failures !== undefined
    if (!this.options.inLab || hasFaults || lost.length === 0) return null
    return new UserError(
      'network',
      `${lost.map(({ name }) => name).join(', ')} did not take part until the end, so the result cannot be compared`,
      'run the same command again, which repeats this run; --verbose shows what happens to the hosts',
    )
  }

  #contactOf({ route, target }: HostCheck, name: string): Contact {
    const listed =
      this.swarm.peers.find((peer) => peer.name === name)?.listen.filter((one) => !isLoopbackOnly(one)) ?? []
    const hasPort = listed.some((address) => address.endsWith(`/tcp/${target?.port}`))
    const listen = hasPort ? listed : [listenAddress('0.0.0.0', target?.port), ...listed]
    const contact = (bootstrap: readonly string[]) => ({ ticket: this.#ticket, listen, bootstrap })
    if (route?.kind === 'dialed') return contact([])
    if (route?.kind === 'through') return contact([addressAt(route.ip, route.member.target!.port)])
    const { addresses } = readTicket(this.#ticket)
    if (route?.kind !== 'direct') return contact(addresses)
    // A ticket has only a few of this machine's addresses, and not the public one of a cloud VM.
    const checked = addresses.flatMap((address) => {
      const portAndId = tcpPortAndId(address)
      return portAndId === undefined ? [] : [addressAt(route.ip, portAndId)]
    })
    return contact([...new Set([...checked, ...addresses])])
  }
}

const tcpPortAndId = (address: string): string | undefined =>
  /^\/ip[46]\/[^/]+\/tcp\/(\d+(?:\/p2p\/\w+)?)$/.exec(address)?.[1]

/** The founder reports these too. A host's would name files that are not here, or repeat what is outdated. */
const reportedHere: readonly EventRecord['type'][] = ['checkpoint', 'best', 'following', 'clusters']
