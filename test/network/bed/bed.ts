// The test bed: networks, hosts and routers made of kernel network namespaces, with cables that can be cut
// and throttled. It never touches the machine's own network. If a test crashes, the next one cleans up after
// it.
import { type ChildProcess, spawn } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { dirname, join } from 'node:path'
import { setTimeout } from 'node:timers/promises'
import { attempt, type NatKind, natRules, run } from './tools.js'

/** The buffer of a throttled cable, as time at its rate. Anything more is dropped. */
const BUFFER_MS = 200

/** The proxy of the real machine cannot be reached from the bed. */
const withoutProxy = () =>
  Object.fromEntries(Object.entries(process.env).filter(([name]) => !/_proxy$/i.test(name)))

export interface Host {
  readonly name: string
  readonly address: string
  /** Its network namespace. */
  readonly space: string
  /** The cable's two ends: at the host, and at the switch. */
  readonly port: string
  readonly plug: string
  /** Further environment variables for its programs. */
  readonly env?: NodeJS.ProcessEnv
  /** Starts each program in its own session, as `skein up` does with its peer. Linux shares the processor among sessions. */
  readonly detached?: boolean
  /** How a flock starts skein here, if not with the Node and the build of the tests. */
  readonly skein?: readonly [node: string, main: string]
}

interface Network {
  readonly bridge: string
  /** The first three numbers of its addresses. */
  readonly prefix: string
  /** The last number of the router's address; null if there is no router. */
  gateway: number | null
}

export class Bed {
  readonly #prefix = `skein-${process.pid}-`
  readonly #hub = `${this.#prefix}hub`
  readonly #networks = new Map<string, Network>()
  readonly #spaces: string[] = []
  readonly #processes = new Set<ChildProcess>()
  readonly #folders: string[] = []
  #cables = 0

  constructor() {
    sweep()
    this.#space(this.#hub)
  }

  /** Adds a switch. Hosts on it have the addresses `prefix`.1 to `prefix`.254. */
  network(name: string, prefix: string): void {
    const bridge = `b${this.#networks.size}`
    this.#inside(this.#hub, 'ip', 'link', 'add', bridge, 'type', 'bridge', 'forward_delay', '0')
    // Flood multicast to all ports, as a simple switch does, because no host here sends membership queries.
    this.#inside(this.#hub, 'ip', 'link', 'set', bridge, 'type', 'bridge', 'mcast_snooping', '0')
    this.#inside(this.#hub, 'ip', 'link', 'set', bridge, 'up')
    this.#networks.set(name, { bridge, prefix, gateway: null })
  }

  /** Adds a machine to a network. If the network has a router, that must be added first. */
  host(name: string, network: string, number: number): Host {
    const space = `${this.#prefix}${name}`
    this.#space(space)
    const host = this.#cable(name, space, network, number)
    this.#route(host, network)
    return host
  }

  /**
   * Moves a host to another network, like a laptop that switches to another Wi-Fi. Returns the host with its
   * new address.
   */
  move(host: Host, network: string, number: number): Host {
    const { bridge, prefix } = this.#network(network)
    const { space, port, plug } = host
    const address = `${prefix}.${number}`
    this.#inside(space, 'ip', 'address', 'flush', 'dev', port)
    this.#inside(this.#hub, 'ip', 'link', 'set', plug, 'master', bridge)
    this.#inside(space, 'ip', 'address', 'add', `${address}/24`, 'dev', port)
    this.#route(host, network)
    return { ...host, address }
  }

  /** Adds a NAT router between an inner and an outer network. */
  nat(name: string, kind: NatKind, inside: string, outside: string, number: number): Host {
    const [, host] = this.#routing(name, { [inside]: 1, [outside]: number })
    this.#network(inside).gateway = 1
    run('ip', ['netns', 'exec', host.space, 'nft', '-f', '-'], natRules(kind, host.port))
    return host
  }

  /**
   * Adds a router without NAT, which has the first address on each of the networks. Returns its ends in the
   * same order.
   */
  router(name: string, networks: readonly string[]): readonly Host[] {
    for (const network of networks) this.#network(network).gateway = 1
    return this.#routing(name, Object.fromEntries(networks.map((network) => [network, 1])))
  }

  /** Adds a machine on two networks that does not forward packets. */
  between(name: string, one: string, other: string, number: number): readonly Host[] {
    return this.#on(name, { [one]: number, [other]: number })
  }

  /** Connects a host to a further network, without a route and without forwarding. Returns that end. */
  attach({ name, space }: Host, network: string, number: number): Host {
    return this.#cable(name, space, network, number)
  }

  /** Adds a machine that has no route beyond its own network, like a cluster's compute node. */
  hostWithoutRoute(name: string, network: string, number: number): Host {
    return this.#on(name, { [network]: number })[0]
  }

  /** Bytes that have passed a host's cable in both directions, including packet headers. */
  carried({ space, port }: Host): number {
    const [{ stats64 }] = JSON.parse(this.#inside(space, 'ip', '-json', '-stats', 'link', 'show', port))
    return stats64.rx.bytes + stats64.tx.bytes
  }

  /** Limits a host's upload and download rate, in Mbit/s. */
  rate({ space, port, plug }: Host, mbit: number): void {
    const limit = ['tbf', 'rate', `${mbit}mbit`, 'burst', '16kb', 'latency', `${BUFFER_MS}ms`]
    this.#inside(space, 'tc', 'qdisc', 'replace', 'dev', port, 'root', ...limit)
    this.#inside(this.#hub, 'tc', 'qdisc', 'replace', 'dev', plug, 'root', ...limit)
  }

  /** Delays both directions of a host's cable. Not every kernel has netem, so the packets pass through VDE's wirefilter. */
  delay({ plug }: Host, ms: number): void {
    const [near, far, bridge] = ['n', 'f', 'd'].map((kind) => kind + plug)
    const ip = (...args: string[]) => this.#inside(this.#hub, 'ip', ...args)
    const [{ master }] = JSON.parse(ip('-json', 'link', 'show', plug))
    ip('link', 'add', bridge, 'up', 'type', 'bridge', 'forward_delay', '0')
    for (const tap of [near, far]) ip('tuntap', 'add', 'dev', tap, 'mode', 'tap')
    for (const [link, to] of [
      [plug, bridge],
      [near, bridge],
      [far, master],
    ])
      ip('link', 'set', link, 'master', to, 'up')
    const socket = join(mkdtempSync(join(tmpdir(), 'skein-vde-')), 'switch')
    this.#folders.push(dirname(socket))
    this.#inside(
      this.#hub,
      'sh',
      '-c',
      `vde_switch --daemon --hub --tap ${near} --sock ${socket} >/dev/null 2>&1`,
    )
    this.start({ space: this.#hub }, 'wirefilter', [
      '-v',
      `${socket}:tap://${far}`,
      '-d',
      `${ms}`,
    ]).stdout?.resume()
  }

  /** Bytes sent by a throttled host since the limit was set, including packet headers. */
  sent({ space, port }: Host): number {
    const told = this.#inside(space, 'tc', '-s', 'qdisc', 'show', 'dev', port)
    const bytes = /Sent (\d+) bytes/.exec(told)?.[1]
    if (bytes === undefined) throw new Error(`tc does not say what ${port} has sent: ${told}`)
    return Number(bytes)
  }

  /** Resolves once the kernel has finished setting up a new host's link and its IPv6 address, which takes seconds. */
  async settled({ space, port }: Host): Promise<void> {
    const isSettled = (text: string) => text.includes('state UP') && !text.includes('tentative')
    while (!isSettled(this.#inside(space, 'ip', 'address', 'show', 'dev', port))) await setTimeout(100)
  }

  /** Unplugs a host's cable. */
  cut({ plug }: Host): void {
    this.#inside(this.#hub, 'ip', 'link', 'set', plug, 'down')
  }

  /** Plugs the cable back in. */
  heal({ plug }: Host): void {
    this.#inside(this.#hub, 'ip', 'link', 'set', plug, 'up')
  }

  /** Kills every process of a host. They are stopped first, so that none reacts to the end of another. */
  powerOff({ space }: Pick<Host, 'space'>): void {
    const pids = attempt('ip', ['netns', 'pids', space]).match(/\d+/g)
    if (pids === null) return
    for (const signal of ['-STOP', '-KILL']) attempt('kill', [signal, ...pids])
  }

  /** Starts a program on a host. */
  start(
    { space, env, detached }: Pick<Host, 'space' | 'env' | 'detached'>,
    program: string,
    args: readonly string[],
  ): ChildProcess {
    const child = spawn('ip', ['netns', 'exec', space, program, ...args], {
      stdio: ['pipe', 'pipe', 'pipe'],
      env: { ...withoutProxy(), ...env },
      detached,
    })
    this.#processes.add(child)
    child.once('exit', () => this.#processes.delete(child))
    return child
  }

  /** Starts a script on a host. */
  node(host: Host, script: string, args: readonly string[] = []): ChildProcess {
    return this.start(host, process.execPath, [script, ...args])
  }

  /** Kills everything that runs on the bed, then removes it. */
  async remove(): Promise<void> {
    const ended = [...this.#processes].map((child) => new Promise((resolve) => child.once('exit', resolve)))
    // The peers of `skein up` would outlive it, and write to folders that are being removed.
    for (const space of this.#spaces) this.powerOff({ space })
    // `ip netns exec` replaces itself with the program it starts, so this kills the right process.
    for (const child of this.#processes) child.kill('SIGKILL')
    await Promise.all(ended)
    for (const space of this.#spaces) attempt('ip', ['netns', 'del', space])
    for (const folder of this.#folders) rmSync(folder, { recursive: true, force: true })
  }

  #route({ space, port }: Host, network: string): void {
    const { gateway, prefix } = this.#network(network)
    // Multicast requires a default route.
    const via = gateway === null ? [] : ['via', `${prefix}.${gateway}`]
    this.#inside(space, 'ip', 'route', 'add', 'default', ...via, 'dev', port)
  }

  #routing(name: string, numbers: Readonly<Record<string, number>>): readonly Host[] {
    const ends = this.#on(name, numbers)
    this.#inside(ends[0].space, 'sysctl', '-qw', 'net.ipv4.ip_forward=1')
    return ends
  }

  /** Adds a machine to several networks, given its number on each. */
  #on(name: string, numbers: Readonly<Record<string, number>>): readonly Host[] {
    const space = `${this.#prefix}${name}`
    this.#space(space)
    return Object.entries(numbers).map(([network, number]) => this.#cable(name, space, network, number))
  }

  #space(space: string): void {
    run('ip', ['netns', 'add', space])
    this.#spaces.push(space)
    this.#inside(space, 'ip', 'link', 'set', 'lo', 'up')
  }

  #cable(name: string, space: string, network: string, number: number): Host {
    const { bridge, prefix } = this.#network(network)
    const cable = this.#cables++
    const [port, plug] = [`p${cable}`, `s${cable}`]
    const address = `${prefix}.${number}`
    run('ip', ['link', 'add', port, 'netns', space, 'type', 'veth', 'peer', 'name', plug, 'netns', this.#hub])
    this.#inside(this.#hub, 'ip', 'link', 'set', plug, 'master', bridge, 'up')
    this.#inside(space, 'ip', 'address', 'add', `${address}/24`, 'dev', port)
    this.#inside(space, 'ip', 'link', 'set', port, 'up')
    return { name, address, space, port, plug }
  }

  #network(name: string): Network {
    const network = this.#networks.get(name)
    if (network === undefined) throw new Error(`The bed has no network ${name}.`)
    return network
  }

  #inside(space: string, ...command: readonly string[]): string {
    return run('ip', ['netns', 'exec', space, ...command])
  }
}

/** Removes namespaces left behind by test processes that have ended. */
function sweep(): void {
  const names = run('ip', ['netns', 'list'])
    .split('\n')
    .map((line) => line.split(' ')[0])
  for (const name of names) {
    const owner = /^skein-(\d+)-/.exec(name)?.[1]
    if (owner === undefined || isAlive(Number(owner))) continue
    // Another test may be removing it as well.
    for (const pid of attempt('ip', ['netns', 'pids', name]).split('\n')) {
      if (pid !== '') attempt('kill', ['-KILL', pid])
    }
    attempt('ip', ['netns', 'del', name])
  }
}

function isAlive(pid: number): boolean {
  try {
    process.kill(pid, 0)
    return true
  } catch {
    return false
  }
}
