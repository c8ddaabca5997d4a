// Checks the hosts for a swarm file, and gives each its peer.

import { UserError } from '../../base/user-error.js'
import { cutsIn } from '../../lab/faults/schedule.js'
import { listenAddress } from '../../peer/options/listening.js'
import { devicesOf } from '../../peer/options/resolve.js'
import { type GivenOptions, tableOptions } from '../../peer/options/table.js'
import { isLoopbackOnly } from '../../protocol/ports/paths.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import type { Io } from '../io.js'
import { withProgress } from '../output/progress.js'
import { checkTable } from './check-table.js'
import {
  type CheckSettings,
  checkHosts,
  forEachHealthy,
  type HostCheck,
  isHealthy,
  type RunningHosts,
} from './checks.js'
import { Connector } from './connector.js'
import { type Host, type HostsOption, labelOf, parseHosts } from './host-list.js'
import type { HostRecord } from './host-records.js'
import { type HostedPeer, neededPaths } from './peer-order.js'
import { isSameHost, matchPeers, nameAfter } from './placement.js'

export type PlanOptions = GivenOptions &
  HostsOption & {
    readonly ticket?: string
    readonly command?: readonly string[]
    /** Set for a run of `skein lab`, which has exactly the peers of its file. */
    readonly inLab?: true
  }

/** Where the peers of a resumed run have their state. */
export interface EarlierPlaces {
  readonly onHosts: readonly HostRecord[]
  readonly here: readonly string[]
}
export const noEarlierPlaces: EarlierPlaces = { onHosts: [], here: [] }

export interface HostPlan {
  readonly checks: readonly HostCheck[]
  readonly peers: ReadonlyMap<HostCheck, HostedPeer>
  /** For the user. It leaves out the hosts that were running already. */
  readonly table: string
}

/** Plans the hosts of a run that is about to start, and prints their table. The caller closes the connector. */
export async function planHosts(
  io: Io,
  swarm: SwarmFile,
  options: PlanOptions,
  earlier = noEarlierPlaces,
): Promise<HostPlan & { readonly connector: Connector }> {
  checkCanHaveHosts(swarm, options, listenAddresses(swarm, options))
  // On a terminal, this replaces the line of progress.
  const clear = io.stderr.isTTY ? '\r\x1b[K' : ''
  const connector = new Connector((label) => io.stderr.write(`${clear}copying skein to ${label}\n`))
  const hosts = parseHosts((options.hosts ?? []).join(','))
  const plan = await withProgress(io, 'checking the hosts', () =>
    planSome(hosts, { swarm, options, earlier, connector }),
  )
  io.stderr.write(plan.table)
  return { ...plan, connector }
}

interface Planning {
  readonly swarm: SwarmFile
  readonly options: PlanOptions
  readonly earlier: EarlierPlaces
  readonly connector: Connector
  readonly running?: RunningHosts
}

/** The caller decides what the problems of hosts mean. @throws UserError for a cluster that the run cannot have */
export async function planSome(
  hosts: readonly Host[],
  { swarm, options, earlier, connector, running }: Planning,
): Promise<HostPlan> {
  const all = await checkHosts(hosts, settingsOf(swarm, options), connector, running)
  const checks = all.filter(({ host }) => !running?.checks.some((check) => check.host === host))
  await forEachHealthy(checks, async (check) => {
    check.kept = await check.agent?.ssh.call('kept', earlier.onHosts)
  })
  const peers = placePeers(all, swarm, options.inLab === true, earlier)
  await forEachHealthy(checks, async (check) => {
    const peer = peers.get(check)
    if (peer !== undefined && !peer.isHolder) await checkTraining(check, peer, swarm, options)
  })
  const own = ownHost(all)
  const table = checkTable(checks, (check) => (check === own ? swarm.peers[0] : peers.get(check))?.name)
  return { checks, peers, table }
}

/** @throws UserError if the host lacks a file, or an engine that can train the run */
async function checkTraining(check: HostCheck, peer: HostedPeer, swarm: SwarmFile, options: PlanOptions) {
  const { ssh } = check.agent!
  const [missing] = await ssh.call('missing', neededPaths(swarm, peer), process.cwd())
  if (missing !== undefined)
    throw new UserError(
      'data',
      `it has no ${missing}`,
      `in this run, each host reads its own ${missing}; put it there`,
    )
  const { engine, device, threads, maxMemory } = tableOptions(options)
  const request = { run: swarm.run, engine, threads, maxMemory, program: options.command?.[0] }
  const findings = await ssh.call('checkEngine', { ...request, ...devicesOf({ engine, device }) })
  if (findings === null)
    throw new UserError(
      'engine',
      'its engine crashed',
      'choose another with --engine, such as onnx-cpu or wasm',
    )
  check.findings = findings
  if (typeof findings.engine !== 'string')
    throw new UserError('engine', findings.engine.what, findings.engine.remedy)
}

/** What this machine's peers listen on. */
export function listenAddresses(swarm: SwarmFile, { listen }: PlanOptions): readonly string[] {
  const asked = listen?.length ? listen : swarm.peers[0].listen.filter((one) => !isLoopbackOnly(one))
  return asked.length > 0 ? asked : [listenAddress('0.0.0.0')]
}

function checkCanHaveHosts(
  { peers, faults }: SwarmFile,
  { ticket }: PlanOptions,
  listen: readonly string[],
): void {
  const error = (why: string, remedy: string) => new UserError('usage', `--hosts: ${why}`, remedy)
  if (!peers[0].local || ticket !== undefined)
    throw error(
      'the run has to be founded on this machine',
      "leave out --ticket, and local: false for the file's first peer",
    )
  if (faults !== undefined && cutsIn(faults) > 0)
    throw error(
      'the file cuts peers off on purpose, which only works on one machine',
      'add --set faults.partitions=0 --set faults.parting=null',
    )
  if (listen.every(isLoopbackOnly))
    throw error('other machines cannot connect to the address of --listen', 'leave --listen out')
}

function settingsOf(swarm: SwarmFile, options: PlanOptions): CheckSettings {
  const { name, relays } = swarm
  const { relay = [], announce = [], upnp, internet, internetBootstrap = [] } = options
  const [, , ip, , port = 0] =
    listenAddresses(swarm, options)
      .find((one) => /\/tcp\/\d+$/.test(one) && !isLoopbackOnly(one))
      ?.split('/') ?? []
  return {
    ip: ip === undefined || ip === '0.0.0.0' || ip === '::' ? null : ip,
    port: Number(port),
    hasOtherWay:
      upnp === true ||
      internet === true ||
      ip === undefined ||
      [...relays, ...relay, ...announce, ...internetBootstrap].length > 0,
    runName: name,
  }
}

/** A list of all machines of a group includes this one, whose peer is the founder. */
export function ownHost(checks: readonly HostCheck[]): HostCheck | undefined {
  const own = checks.filter(({ isThisMachine }) => isThisMachine)
  return own.length === 1 && checks.length > 1 ? own[0] : undefined
}

/** A host keeps its earlier peer, or takes one of the file, or else gets a new one. */
export function placePeers(
  checks: readonly HostCheck[],
  swarm: SwarmFile,
  inLab: boolean,
  { onHosts, here }: EarlierPlaces,
): ReadonlyMap<HostCheck, HostedPeer> {
  const remote = checks.filter((check) => check !== ownHost(checks) && !check.sameAs)
  const unlisted = onHosts.filter((record) => !remote.some(({ host }) => isSameHost(record.host, host)))
  const renamed = new Map<HostCheck | undefined, HostRecord>(
    unlisted.map((record) => [
      remote.find(
        ({ identity, kept }) => identity?.account === record.account && kept?.includes(record.name),
      ),
      record,
    ]),
  )
  const earlierOf = (check: HostCheck) =>
    (onHosts.find((record) => isSameHost(record.host, check.host)) ?? renamed.get(check))?.name
  const settled = [...here, ...onHosts.map(({ name }) => name)]
  const matched = matchPeers(
    remote.filter((check) => !check.isJumpHost && earlierOf(check) === undefined).map(({ host }) => host),
    swarm.peers.slice(1).filter(({ name }) => !settled.includes(name)),
  )
  const isNeeded = (check: HostCheck): boolean =>
    matched.has(check.host) ||
    remote.some((other) => other.route?.kind === 'through' && other.route.member === check && isNeeded(other))
  const taken = [...settled, ...swarm.peers.map(({ name }) => name)]
  const peers = new Map<HostCheck, HostedPeer>()
  for (const check of inLab ? remote.filter(isNeeded) : remote) {
    const { host, isJumpHost } = check
    const name = earlierOf(check) ?? matched.get(host) ?? nameAfter(host, taken)
    const listed = swarm.peers.find((peer) => peer.name === name)
    taken.push(name)
    peers.set(check, {
      name,
      cluster: listed?.cluster ?? host.cluster,
      isHolder: listed === undefined && (isJumpHost || inLab),
    })
  }
  return peers
}

/** @throws UserError unless every peer of an experiment has a machine to itself */
export function checkEnoughHosts(checks: readonly HostCheck[], swarm: SwarmFile): void {
  const peers = placePeers(checks, swarm, true, noEarlierPlaces)
  const placed = [...peers.values()].map(({ name }) => name)
  const lacking = swarm.peers.slice(1).filter(({ name }) => !placed.includes(name))
  if (lacking.length === 0) return
  const idle = checks.filter(
    (check) => !peers.has(check) && isHealthy(check) && !check.isJumpHost && check !== ownHost(checks),
  )
  const regroup =
    idle.length === 0 ? '' : `change the cluster of ${idle.map(({ host }) => labelOf(host)).join(', ')}, or `
  throw new UserError(
    'usage',
    `--hosts: a run has ${swarm.peers.length} peers, and there is no host for ${lacking.map(({ name, cluster }) => `${name} of cluster ${cluster}`).join(', ')}`,
    `${regroup}add hosts: the first peer runs on this machine, and every other needs one`,
  )
}
