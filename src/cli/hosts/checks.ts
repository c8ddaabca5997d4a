// Checks all hosts before a run starts: the login, Node, the package, and how each is connected with the others.
// Training never passes through SSH, so every host needs a connection of its own to some member.

import { isIPv6 } from 'node:net'
import { hostname as ownName } from 'node:os'
import { isDeepStrictEqual } from 'node:util'
import { sha256 } from '../../base/node/sha256.js'
import { UserError } from '../../base/user-error.js'
import type { Agent, Connector } from './connector.js'
import type { EngineFindings } from './engine-check.js'
import type { Identity } from './host-agent.js'
import { type Host, labelOf } from './host-list.js'
import { isSameHost } from './placement.js'
import { ownAddresses, ProbeListener, type ProbeTarget, probe } from './probe.js'
import { configOf } from './ssh.js'

export type Route =
  /** The host connects to this machine, at that IP address. */
  | { readonly kind: 'direct'; readonly ip: string }
  /** This machine connects to the host, as a laptop behind a router has to. */
  | { readonly kind: 'dialed'; readonly ip: string }
  | { readonly kind: 'through'; readonly ip: string; readonly member: HostCheck }
  /** No way was found, but the user has provided one, such as a relay. */
  | { readonly kind: 'unchecked' }

/** What is known about a host so far. */
export interface HostCheck {
  host: Host
  /** Whether it was added because other hosts have no route out. Its peer does not train. */
  readonly isJumpHost: boolean
  agent?: Agent
  identity?: Identity
  /** An earlier host of the list that is the same machine and account. This one then gets no peer. */
  sameAs?: Host
  /** The peers of a resumed run whose folders it has. */
  kept?: readonly string[]
  findings?: EngineFindings
  /** Where its peer is going to listen. */
  target?: ProbeTarget
  jump?: Host | null
  isThisMachine?: boolean
  route?: Route
  problem?: UserError
}

export interface CheckSettings {
  /** The only address of this machine that the founder listens on; null for all. */
  readonly ip: string | null
  /** The port that all peers listen on; 0 for any. */
  readonly port: number
  /** Whether there is a relay or a forwarded port. */
  readonly hasOtherWay: boolean
  readonly runName: string
}

/** A run that has started, to which further hosts have to connect. */
export interface RunningHosts {
  readonly founderPort: number
  readonly checks: readonly HostCheck[]
}

/** Below the ports that systems give to outgoing connections. */
const PORTS = { first: 20_000, count: 10_000 }
/** How many other hosts one tries to connect to. */
const MAX_PROBED = 16
const MAX_SLOTS = 256

export const addressAt = (ip: string, port: number | string): string =>
  `/ip${isIPv6(ip) ? 6 : 4}/${ip}/tcp/${port}`

export const isHealthy = ({ problem, sameAs }: HostCheck): boolean =>
  problem === undefined && sameAs === undefined

/** Takes a step for every host that has no problem yet, and notes the problems that it finds. */
export async function forEachHealthy(
  checks: readonly HostCheck[],
  step: (check: HostCheck) => Promise<unknown>,
): Promise<void> {
  const attempt = (check: HostCheck) =>
    step(check).catch((error) => {
      if (!(error instanceof UserError)) throw error
      check.problem = error
    })
  await Promise.all(checks.filter(isHealthy).map(attempt))
}

/** @returns the running hosts, the others in their order, and then the jump hosts that they need */
export async function checkHosts(
  hosts: readonly Host[],
  settings: CheckSettings,
  connector: Connector,
  running?: RunningHosts,
): Promise<readonly HostCheck[]> {
  const listener = new ProbeListener()
  const here = running
    ? { addresses: ownAddresses(), port: running.founderPort }
    : await listener.open([settings.port])
  if (here === null) throw portInUse(settings.port)
  // Their peers answer in place of the agents, which are left alone.
  const checks = (running?.checks ?? []).map(
    ({ agent: _, target, ...check }): HostCheck => ({
      ...check,
      target: target && { ...target, token: undefined },
    }),
  )
  const add = async (added: readonly Host[], isJumpHost: boolean) => {
    const fresh = added.map((host): HostCheck => ({ host, isJumpHost }))
    checks.push(...fresh)
    await forEachHealthy(fresh, async (check) => {
      check.agent = await logIn(check, connector)
      check.identity = await check.agent.ssh.call('identity')
    })
    await forEachHealthy(fresh, async (check) => markIfRepeated(check, checks))
    await forEachHealthy(fresh, (check) => findRoute(check, here, settings))
    // This machine's peer is the founder, so it needs no SSH server.
    const [own, ...more] = fresh.filter(
      (check) => !check.sameAs && (check.isThisMachine || namesThisMachine(check.host, here)),
    )
    if (own && !own.agent && !isJumpHost && more.length === 0 && checks.length > 1)
      Object.assign(own, { problem: undefined, isThisMachine: true })
    await routeThroughMembers(checks)
  }
  try {
    await add(hosts, false)
    for (let jumps = missingJumpHosts(checks); jumps.length > 0; jumps = missingJumpHosts(checks))
      await add(jumps, true)
  } finally {
    listener.close()
  }
  await forEachHealthy(checks, async (check) => {
    await check.agent?.ssh.call('stopListening')
    if (check.route === undefined && !settings.hasOtherWay && !check.isThisMachine)
      throw noRoute(check, checks)
    check.route ??= { kind: 'unchecked' }
  })
  const needs = ({ route, problem, jump }: HostCheck, other: HostCheck) =>
    route?.kind === 'through'
      ? route.member === other
      : problem && other.problem && jump && isSameHost(jump, other.host)
  return checks.filter((check) => !check.isJumpHost || checks.some((one) => needs(one, check)))
}

/** Two names may lead to one account on one machine, which gets a single peer. */
function markIfRepeated(check: HostCheck, checks: readonly HostCheck[]): void {
  const { host } = checks.find(({ identity }) => identity?.instance === check.identity?.instance)!
  if (host === check.host) return
  if (host.cluster !== (check.host.cluster ?? host.cluster))
    throw new UserError('usage', `it is ${labelOf(host)} again, in another cluster`, 'name it once')
  check.sameAs = host
}

async function findRoute(check: HostCheck, here: ProbeTarget, settings: CheckSettings): Promise<void> {
  const { ssh } = check.agent!
  const { hostname, jump } = await configOf(check.host)
  // The same port in every session, so that the addresses which peers remember stay valid.
  const digest = sha256(new TextEncoder().encode(`${settings.runName} ${labelOf(check.host)}`))
  const usualPort = PORTS.first + (Number.parseInt(digest.slice(0, 8), 16) % PORTS.count)
  const listening = await ssh.call('listen', [settings.port || usualPort, 0])
  const isThisMachine = isDeepStrictEqual(listening?.addresses, here.addresses)
  if (listening === null || (settings.port !== 0 && listening.port !== settings.port && !isThisMachine))
    throw portInUse(settings.port)
  // The public address of a cloud VM is on none of its interfaces, but SSH knows it.
  const target = { ...listening, addresses: [...new Set([...listening.addresses, hostname])] }
  const seenAs = await ssh.call('clientAddress')
  const addresses = settings.ip === null ? [...new Set(here.addresses.concat(seenAs ?? []))] : [settings.ip]
  const dialing = probe([target])
  const direct = await ssh.call('probe', [{ ...here, addresses }])
  const reached = direct ?? (await dialing)
  // Two machines behind different routers may have the same addresses.
  Object.assign(check, { target, jump, isThisMachine: isThisMachine && direct !== null })
  if (reached !== null) check.route = { kind: direct === null ? 'dialed' : 'direct', ip: reached.ip }
}

const mayBeSlots = (port?: number): boolean => port !== undefined && port !== 22 && port <= MAX_SLOTS

const namesThisMachine = ({ hostname, user, port }: Host, { addresses }: ProbeTarget): boolean =>
  !user &&
  (!port || mayBeSlots(port)) &&
  ['localhost', ownName(), ownName().split('.')[0], ...addresses].includes(hostname)

/** In the lists of Horovod and MPICH, `a:4` means four slots. So a low port that cannot be reached is taken for such a count. */
async function logIn(check: HostCheck, connector: Connector): Promise<Agent> {
  const { port, ...withoutPort } = check.host
  try {
    return await connector.connect(check.host)
  } catch (error) {
    if (!mayBeSlots(port) || !/connect (to host|failed)/.test((error as Error).message)) throw error
    // A host that is merely switched off keeps its port, by which a resumed run knows it.
    const agent = await connector.connect(withoutPort)
    check.host = withoutPort
    return agent
  }
}

const isStranded = (check: HostCheck): boolean => check.route === undefined && isHealthy(check)

/** Connects hosts to those that have a route, for as long as that adds any. */
async function routeThroughMembers(checks: readonly HostCheck[]): Promise<void> {
  const hasRoute = ({ route, problem }: HostCheck) => route !== undefined && problem === undefined
  for (let members = checks.filter(hasRoute); members.length > 0;) {
    const stranded = checks.filter(isStranded)
    await forEachHealthy(stranded, async (check) => {
      const distance = ({ host }: HostCheck) =>
        check.jump && isSameHost(check.jump, host) ? 0 : host.cluster === check.host.cluster ? 1 : 2
      const nearest = members.toSorted((one, other) => distance(one) - distance(other)).slice(0, MAX_PROBED)
      const reached = await check.agent?.ssh.call(
        'probe',
        nearest.flatMap(({ target }) => target ?? []),
      )
      if (reached) check.route = { kind: 'through', ip: reached.ip, member: nearest[reached.target] }
    })
    members = stranded.filter(hasRoute)
  }
}

/** Each joins the cluster of the hosts behind it. */
function missingJumpHosts(checks: readonly HostCheck[]): readonly Host[] {
  const jumps = checks
    .filter(isStranded)
    .flatMap(({ jump, host }) => (jump ? [{ ...jump, cluster: host.cluster }] : []))
  const unique = new Map(jumps.map((jump) => [labelOf(jump), jump]))
  return [...unique.values()].filter((jump) => !checks.some(({ host }) => isSameHost(host, jump)))
}

const portInUse = (port: number): UserError =>
  new UserError(
    'network',
    `port ${port} is in use, or not allowed`,
    'choose another with --listen 0.0.0.0:PORT',
  )

function noRoute({ jump }: HostCheck, checks: readonly HostCheck[]): UserError {
  const ways =
    'open a TCP port in the firewall and name it, as in --listen 0.0.0.0:4001, or add a --relay that all machines reach'
  if (!jump)
    return new UserError(
      'network',
      'only SSH connects it with the other machines',
      `${ways}; if it is behind a login node, name that as its ProxyJump in ~/.ssh/config`,
    )
  const label = labelOf(jump)
  const error = (why: string, remedy: string) => new UserError('network', `no route out, and ${why}`, remedy)
  const checked = checks.find(({ host }) => isSameHost(host, jump))
  return checked?.route === undefined
    ? error(`its jump host ${label} cannot take part`, `solve the problem of ${label}`)
    : error(`it cannot connect to its jump host ${label}`, ways)
}
