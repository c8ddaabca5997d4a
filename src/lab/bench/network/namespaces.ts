// Virtual networks on this machine: one namespace for each peer, and one for the router between them.
import { execFile, execFileSync } from 'node:child_process'
import { promisify } from 'node:util'

const execute = promisify(execFile)
const ip = (...args: string[]) => execute('ip', args)
const within = (namespace: string, command: string) => ip('-n', namespace, ...command.split(' '))

export interface Namespaces extends AsyncDisposable {
  /** The namespace of each peer, and its address. */
  readonly peers: readonly { readonly namespace: string; readonly address: string }[]
  /** The namespace of the router. */
  readonly router: string
  /** The range of the peers' addresses. */
  readonly range: string
}

const port = (peer: number) => `v${peer}`
/** Packets that come back from a detour arrive at another device than their sender's. */
const FORWARD =
  'cd /proc/sys/net/ipv4 && echo 1 > ip_forward && echo 0 > conf/all/rp_filter && echo 0 > conf/default/rp_filter'

/**
 * Creates the namespaces. Null if this process lacks the permission, or if the tools are not installed.
 *
 * @param megabits bandwidth of each peer in Mbit/s, in each direction; null for no limit
 * @param cluster distinguishes the names and addresses of networks that exist at the same time
 */
export async function openNamespaces(
  count: number,
  megabits: number | null,
  cluster = 0,
): Promise<Namespaces | null> {
  const prefix = `skein${process.pid}c${cluster}`
  const net = `10.${213 + cluster}`
  const router = `${prefix}r`
  const numbers = Array.from({ length: count }, (_, i) => i + 1)
  const peers = numbers.map((i) => ({ namespace: `${prefix}p${i}`, address: `${net}.${i}.2` }))
  const made: string[] = []
  const remove = async () => {
    for (const namespace of made.splice(0)) await ip('netns', 'del', namespace).catch(() => {})
  }
  const add = async (namespace: string) => {
    await ip('netns', 'add', namespace)
    made.push(namespace)
    await within(namespace, 'link set lo up')
  }
  try {
    await add(router)
    await ip('netns', 'exec', router, 'sh', '-c', FORWARD)
    for (const i of numbers) {
      const { namespace, address } = peers[i - 1]
      await add(namespace)
      await within(router, `link add ${port(i)} type veth peer name eth0 netns ${namespace}`)
      await connect(router, port(i), `${net}.${i}.1`, megabits)
      await connect(namespace, 'eth0', address, megabits)
      await within(namespace, `route add default via ${net}.${i}.1`)
    }
    return { peers, router, range: `${net}.0.0/16`, [Symbol.asyncDispose]: remove }
  } catch {
    await remove()
    return null
  }
}

/** A link between two routers, which all their peers share. */
export interface Link {
  /** Bytes that have crossed it so far, in both directions and with headers. */
  carried(): number
  /** Routes what the first router receives over it to a TUN device. What is written back to that goes on as usual. */
  detour(device: string): Promise<void>
}

const LINK = 'between'

/** @param megabits bandwidth in Mbit/s, in each direction; null for no limit */
export async function linkRouters(a: Namespaces, b: Namespaces, megabits: number | null): Promise<Link> {
  await within(a.router, `link add ${LINK} type veth peer name ${LINK} netns ${b.router}`)
  await connect(a.router, LINK, '10.212.0.1', megabits)
  await connect(b.router, LINK, '10.212.0.2', megabits)
  await within(a.router, `route add ${b.range} via 10.212.0.2`)
  await within(b.router, `route add ${a.range} via 10.212.0.1`)
  const detour = async (device: string) => {
    await within(a.router, `link set ${device} up`)
    await within(a.router, `route add default dev ${device} table 1`)
    await within(a.router, `rule add iif ${LINK} lookup 1`)
  }
  return { carried: () => bytesThrough(a.router, LINK), detour }
}

/** Brings a device up. A limited one has a queue of 200 ms, like a home router. */
async function connect(namespace: string, device: string, address: string, megabits: number | null) {
  await within(namespace, `addr add ${address}/24 dev ${device}`)
  await within(namespace, `link set ${device} up`)
  if (megabits === null) return
  const burst = Math.max(32, Math.round(megabits * 1.25))
  const filter = ['tbf', 'rate', `${megabits}mbit`, 'burst', `${burst}kb`, 'latency', '200ms']
  await execute('tc', ['-n', namespace, 'qdisc', 'add', 'dev', device, 'root', ...filter])
}

function bytesThrough(namespace: string, device: string): number {
  const listing = execFileSync('ip', ['-n', namespace, '-json', '-stats', 'link', 'show', 'dev', device])
  const [{ stats64 }] = JSON.parse(listing.toString()) as {
    stats64: Record<'rx' | 'tx', { bytes: number }>
  }[]
  return stats64.rx.bytes + stats64.tx.bytes
}
