// The hosts of one `skein up`: starts their peers for the supervisor, and adds their records to the run folder here.

import { UserError } from '../../base/user-error.js'
import { listenAddress } from '../../peer/options/listening.js'
import { EventLog } from '../../peer/store/event-log.js'
import type { FolderLock } from '../../peer/store/folder-lock.js'
import { runPaths } from '../../peer/store/run-paths.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import { isLoopbackOnly } from '../../protocol/ports/paths.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { isTicket, readTicket } from '../../protocol/wire/ticket.js'
import { cleanLines } from '../../views/format/format.js'
import type { Io } from '../io.js'
import { peerNames } from '../local-peers.js'
import type { RunOptions } from '../options/run-options.js'
import type { Child, ChildListener } from '../supervisor/child-process.js'
import type { Display } from '../supervisor/display.js'
import { ageMs } from '../supervisor/previous-events.js'
import { checkError } from './check-table.js'
import { addressAt, forEachHealthy, type HostCheck } from './checks.js'
import { labelOf } from './host-list.js'
import { type HostPlan, noEarlierPlaces, ownHost, type PlanOptions, planHosts } from './host-plan.js'
import {
  type HostRecord,
  loadHostRecords,
  lockHosts,
  saveHostRecords,
  stopLeftovers,
  unreachedError,
} from './host-records.js'
import { type Contact, type HostedPeer, orderFor } from './peer-order.js'
import { RemotePeer } from './remote-peer.js'

interface Session {
  readonly folder: string
  readonly display: Pick<Display, 'note' | 'followInHistory'>
  readonly events: EventLog
  readonly lock: FolderLock
  readonly beganMs: number
}

export class HostedRun {
  readonly #hosts: ReadonlyMap<string, { readonly check: HostCheck; readonly peer: HostedPeer }>
  readonly #records: Map<string, HostRecord>
  readonly #started = new Map<string, RemotePeer>()
  /** Resolves once a host's peer answers others, or has ended. */
  readonly #answering = new Map<HostCheck, Promise<void>>()
  readonly #finished = new Set<string>()
  #session: Session | null = null
  #ticket = ''

  private constructor(
    private readonly plan: HostPlan,
    private readonly swarm: SwarmFile,
    private readonly inLab: boolean,
    earlier: readonly HostRecord[],
  ) {
    const healthy = [...plan.peers].filter(([{ problem }]) => problem === undefined)
    this.#hosts = new Map(healthy.map(([check, peer]) => [peer.name, { check, peer }]))
    this.#records = new Map(earlier.map((record) => [record.name, record]))
  }

  /**
   * Checks the hosts. A new run needs all of them, and a resumed one goes on without those that fail.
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
    const plan = await planHosts(io, swarm, options, earlier)
    const error = checkError(plan.checks)
    if (error !== null && folder === null) {
      plan.connector.close()
      throw error
    }
    if (error !== null)
      io.stderr.write(
        `${cleanLines(`warning: ${error.message}, but the others continue; ${error.remedy}`)}\n`,
      )
    return new HostedRun(plan, swarm, options.inLab === true, earlier.onHosts)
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
    const { listen, checks } = this.plan
    return {
      listen,
      cluster: cluster ?? (this.swarm.peers.length === 1 ? ownHost(checks)?.host.cluster : undefined),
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
  async open(folder: string, display: Session['display']): Promise<void> {
    const lock = await lockHosts(folder)
    const beganMs = Date.now() - (this.#records.size > 0 ? await ageMs(folder) : 0)
    const events = await EventLog.open(runPaths(folder).events, ({ message }) =>
      display.note(`${message}; the events of the hosts will no longer be recorded`),
    )
    this.#session = { folder, display, events, lock, beganMs }
  }

  /** @param contacts include the founder's ticket, at least the first time */
  start(name: string, contacts: readonly string[], options: RunOptions, listener: ChildListener): Child {
    const { check, peer } = this.#hosts.get(name)!
    const { folder, display, events, beganMs } = this.#session!
    const { host, route } = check
    this.#ticket = contacts.find(isTicket) ?? this.#ticket
    const order = orderFor(this.swarm, options, peer, this.#contactOf(check, name), Date.now() - beganMs)
    const record = (mayBeRunning: boolean) => {
      this.#records.set(name, { host, name, run: order.run, mayBeRunning })
      saveHostRecords(folder, [...this.#records.values()])
    }
    record(true)
    let answers = () => {}
    this.#answering.set(
      check,
      new Promise((resolve) => {
        answers = resolve
      }),
    )
    let session: string | undefined
    const remote = new RemotePeer({
      order,
      // The member may come later in the list, which the supervisor starts in one go.
      turn: Promise.resolve().then(() =>
        route?.kind === 'through' ? this.#answering.get(route.member) : undefined,
      ),
      connect: async () => {
        if (!check.agent?.ssh.isOpen) check.agent = await this.plan.connector.connect(host)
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
            if (message.record.type === 'listening') answers()
            if (message.record.type === 'run-started') session = message.record.session
            events.write(message.record)
          }
          listener.message(message)
        },
        ended: (end) => {
          answers()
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
    const unreached = [...this.#records.values()].filter(({ mayBeRunning }) => mayBeRunning)
    const { message, remedy } = unreachedError(folder, unreached)
    if (unreached.length > 0) display.note(`${message}; ${remedy}`)
    // A lab never resumes a run, and has all results here.
    if (this.inLab)
      await forEachHealthy(this.plan.checks, async (check) => {
        const record = this.#records.get(this.plan.peers.get(check)?.name ?? '')
        if (record?.mayBeRunning === false) await check.agent?.ssh.call('remove', record)
      })
    this.plan.connector.close()
    await events.close()
    await lock.release()
    const lost = this.peers.filter(({ name, isHolder }) => !isHolder && !this.#finished.has(name))
    const hasFaults = this.swarm.faults !== undefined || this.swarm.devices.failures !== undefined
    if (!this.inLab || hasFaults || lost.length === 0) return null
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
      const [, portAndId] = /^\/ip[46]\/[^/]+\/tcp\/(\d+(?:\/p2p\/\w+)?)$/.exec(address) ?? []
      return portAndId === undefined ? [] : [addressAt(route.ip, portAndId)]
    })
    return contact([...new Set([...checked, ...addresses])])
  }
}

/** The founder reports these too. A host's would name files that are not here, or repeat what is outdated. */
const reportedHere: readonly EventRecord['type'][] = ['checkpoint', 'best', 'following', 'clusters']
