// Virtual networks on this machine: one namespace for each peer, and one for the router between them.
import { execFile, execFileSync } from 'node:child_process'
import { promisify } from 'node:util'
import { sum } from '../../../base/statistics.js'

const execute = promisify(execFile)
const ip = (...args: string[]) => execute('ip', args)
const within = (namespace: string, command: string) => ip('-n', namespace, ...command.split(' '))

export interface Namespaces {
  /** The namespace of each peer, and its address. */
  readonly peers: readonly { readonly namespace: string; readonly address: string }[]
  /** The namespace of the router. */
  readonly router: string
  /** Bytes that the peers have sent so far, with headers. */
  sent(): number
  /** Routes every packet to a TUN device of the router first. What is written back to that goes on as usual. */
  detour(device: string): Promise<void>
  remove(): Promise<void>
}

const port = (peer: number) => `v${peer}`
/** Packets that come back from a detour arrive at another device than their sender's. */
const FORWARD =
  'cd /proc/sys/net/ipv4 && echo 1 > ip_forward && echo 0 > conf/all/rp_filter && echo 0 > conf/default/rp_filter'

/**
 * Creates the namespaces. Null if this process lacks the permission, or if the tools are not installed.
 *
 * @param megabits bandwidth of each peer in Mbit/s, in each direction; null for no limit
 */
export async function openNamespaces(count: number, megabits: number | null): Promise<Namespaces | null> {
  const prefix = `skein${process.pid}`
  const router = `${prefix}r`
  const numbers = Array.from({ length: count }, (_, i) => i + 1)
  const peers = numbers.map((i) => ({ namespace: `${prefix}p${i}`, address: `10.213.${i}.2` }))
  const made: string[] = []
  const remove = async () => {
    for (const namespace of made.splice(0)) await ip('netns', 'del', namespace).catch(() => {})
  }
  const add = async (namespace: string) => {
    await ip('netns', 'add', namespace)
    made.push(namespace)
    await within(namespace, 'link set lo up')
  }
  const detour = async (device: string) => {
    await within(router, `link set ${device} up`)
    await within(router, `route add default dev ${device} table 1`)
    for (const i of numbers) await within(router, `rule add iif ${port(i)} lookup 1`)
  }
  try {
    await add(router)
    await ip('netns', 'exec', router, 'sh', '-c', FORWARD)
    for (const i of numbers) {
      const { namespace, address } = peers[i - 1]
      await add(namespace)
      await within(router, `link add ${port(i)} type veth peer name eth0 netns ${namespace}`)
      await connect(router, port(i), `10.213.${i}.1`, megabits)
      await connect(namespace, 'eth0', address, megabits)
      await within(namespace, `route add default via 10.213.${i}.1`)
    }
    return { peers, router, sent: () => receivedBy(router), detour, remove }
  } catch {
    await remove()
    return null
  }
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

function receivedBy(router: string): number {
  const listing = execFileSync('ip', ['-n', router, '-json', '-stats', 'link', 'show', 'type', 'veth'])
  const ports = JSON.parse(listing.toString()) as { stats64?: { rx: { bytes: number } } }[]
  return sum(ports.map(({ stats64 }) => stats64?.rx.bytes ?? 0))
}
