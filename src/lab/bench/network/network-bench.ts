// `skein bench network`: measures transfers between real processes, relative to the best that the same
// machine and network could do.

import { randomBytes } from 'node:crypto'
import { mkdtempDisposable, open, rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { sum } from '../../../base/statistics.js'
import { type BenchResult, thisMachine } from '../result.js'
import { type Namespaces, openNamespaces } from './namespaces.js'
import { NetworkChild } from './network-child.js'
import { measuredContributions } from './network-contributions.js'
import { measuredCrowds } from './network-crowds.js'
import { measuredHeartbeats } from './network-heartbeats.js'
import { measuredJoins } from './network-joins.js'
import type { NetworkPart } from './network-parts.js'
import { bytesPerSecond, startPeers } from './network-peers.js'
import { type NetworkRow, networkRow } from './network-row.js'

export interface NetworkBenchOptions {
  readonly parts: readonly NetworkPart[]
  /** Number of contributions, each sent by gossip and by pull. */
  readonly times: number
  /** Duration of the heartbeat measurement during bulk transfers. */
  readonly minutes: number
  /** Rounds of point-to-point transfers; the fastest of each kind counts. */
  readonly rounds: number
  /** Number of joins, one after another. */
  readonly joins: number
  /** Path of the skein command, for complete peers in separate processes. */
  readonly script: string
  /** Called with a description before each measurement. */
  readonly say: (what: string) => void
}

const MIB = 2 ** 20
const pointBytes = 256 * MIB
/** One version of 31 million parameters in fp32. */
const versionBytes = 31_000_000 * 4
const spread = { donors: 3, takers: 8, megabits: 100 } as const

/** For measuring transfers without the limits of a slow disk. Null except on Linux. */
const folderInMemory = () => mkdtempDisposable('/dev/shm/skein-bench-network-').catch(() => null)

export async function benchNetwork(options: NetworkBenchOptions): Promise<BenchResult<NetworkRow>> {
  const { parts, say } = options
  const rows: NetworkRow[] = []
  await using temporary = await mkdtempDisposable(join(tmpdir(), 'skein-bench-network-'))
  const folder = temporary.path
  if (parts.includes('point')) rows.push(...(await pointToPoint(folder, options)))
  if (parts.includes('spread')) rows.push(...(await spreading(folder, say)))
  if (parts.includes('contributions')) rows.push(...(await measuredContributions(options.times, say)))
  if (parts.includes('heartbeats')) rows.push(...(await measuredHeartbeats(options.minutes, say)))
  if (parts.includes('joins')) rows.push(...(await measuredJoins(folder, options)))
  if (parts.includes('crowds')) rows.push(...(await measuredCrowds(say)))
  if (parts.includes('psk')) rows.push(...(await measuredKey(folder, options)))
  return { bench: 'network', machine: thisMachine({ onnxruntime: null, torch: null }), rows }
}

async function pointToPoint(folder: string, { rounds, say }: NetworkBenchOptions): Promise<NetworkRow[]> {
  let [plainMs, oursMs, hashMs, keptMs, diskMs] = [Infinity, Infinity, Infinity, Infinity, Infinity]
  let [donorMost, takerMost] = [0, 0]
  // The plain stream discards its data. For a fair comparison,
  // our transfer writes to memory, as a disk may be slower.
  await using memory = await folderInMemory()
  for (let round = 0; round < rounds; round++) {
    say(`256 MiB from process to process, round ${round + 1} of ${rounds}`)
    plainMs = Math.min(plainMs, await plainMsOf())
    using peers = await startPeers(2)
    const [donor, taker] = peers.children
    await donor.ask('serve', pointBytes)
    const fetch = (to: string) => taker.ask('fetch', [peers.ids[0]], join(to, 'point'))
    const idle = [(await donor.ask('memory')).rss, (await taker.ask('memory')).rss]
    // The first transfer does not count: the donor lists its chunks, and both sides compile their code.
    keptMs = Math.min(keptMs, (await fetch(folder)).ms)
    if (memory !== null) await fetch(memory.path)
    const { ms } = await fetch(memory?.path ?? folder)
    donorMost = Math.max(donorMost, (await donor.ask('memory')).most - idle[0])
    takerMost = Math.max(takerMost, (await taker.ask('memory')).most - idle[1])
    oursMs = Math.min(oursMs, ms)
    diskMs = Math.min(diskMs, await writtenMs(join(folder, 'alone')))
    hashMs = Math.min(hashMs, await taker.ask('hashMs', pointBytes))
  }
  const where = memory === null ? 'to a file' : 'to a file in memory'
  const rate = (ms: number) => pointBytes / 1e6 / (ms / 1000)
  const plain = rate(plainMs)
  return [
    networkRow('256 MiB, one plain noise stream', plain, 'MB/s', null),
    networkRow(`256 MiB, verified, ${where}`, rate(oursMs), 'MB/s', plain),
    networkRow(`256 MiB, ${where}, less the time of its hashing`, rate(oursMs - hashMs), 'MB/s', plain),
    networkRow(
      '256 MiB, verified, durable on the disk, beside the disk alone',
      rate(keptMs),
      'MB/s',
      rate(diskMs),
    ),
    networkRow('memory of the donor over idle, 256 MiB', donorMost / 1e6, 'MB', 200),
    networkRow('memory of the taker over idle, 256 MiB', takerMost / 1e6, 'MB', 200),
  ]
}

/** Time to write the same number of bytes durably to a new file, without a transfer. */
async function writtenMs(path: string): Promise<number> {
  const piece = new Uint8Array(MIB)
  const start = performance.now()
  const file = await open(path, 'w')
  for (let at = 0; at < pointBytes; at += MIB) await file.write(piece)
  await file.sync()
  await file.close()
  const ms = performance.now() - start
  await rm(path)
  return ms
}

async function plainMsOf(): Promise<number> {
  using giver = new NetworkChild()
  using taker = new NetworkChild()
  const { ms, bytes } = await taker.ask('plainTake', await giver.ask('plainGive', pointBytes))
  if (bytes !== pointBytes)
    throw new Error(`the plain stream delivered ${bytes} bytes instead of ${pointBytes}`)
  return ms
}

/** Sends one version to eight peers: from three donors, and from a single donor without any forwarding. */
async function spreading(folder: string, say: (what: string) => void): Promise<NetworkRow[]> {
  const { donors, takers, megabits } = spread
  await using namespaces = await openNamespaces(donors + takers, megabits)
  const how = namespaces === null ? `by the peers' own caps` : 'by tc'
  say(`31M parameters to ${takers} peers from ${donors} donors, ${megabits} Mbit/s per peer ${how}`)
  const many = await spreadOnce(folder, namespaces, donors, true)
  say(`the same from one donor, with ${takers} different contents that peers cannot forward`)
  const one = await spreadOnce(folder, namespaces, 1, false)
  const ideal = takers * versionBytes
  const atBest = versionBytes / bytesPerSecond(megabits)
  const what = `31M fp32 to ${takers} peers, ${megabits} Mbit/s ${how}`
  return [
    networkRow(`${what}, from ${donors} donors: bytes`, many.bytes, 'B', ideal),
    networkRow(`${what}, from ${donors} donors: last peer after`, many.seconds, 's', atBest),
    networkRow(`${what}, from one donor alone: last peer after`, one.seconds, 's', atBest),
    networkRow(`${what}: times as fast as from one`, one.seconds / many.seconds, 'x', 2),
  ]
}

async function spreadOnce(folder: string, namespaces: Namespaces | null, donors: number, shared: boolean) {
  const cap = namespaces === null ? bytesPerSecond(spread.megabits) : null
  using peers = await startPeers(donors + spread.takers, { namespaces, cap, known: spread.donors })
  const [giving, taking] = [peers.children.slice(0, donors), peers.children.slice(donors)]
  const from = peers.ids.slice(0, donors)
  for (const donor of giving) await donor.ask('serve', versionBytes, shared ? 1 : spread.takers)
  const start = performance.now()
  const fetched = await Promise.all(
    taking.map((taker, i) => taker.ask('fetch', from, join(folder, `${donors}-${i}`), shared ? 0 : i)),
  )
  const seconds = (performance.now() - start) / 1000
  return { seconds, bytes: sum(fetched.map(({ received }) => received)) }
}

const bytes = 128 * 2 ** 20

/** Measures the cost of a private network's key, which encrypts all traffic a second time. */
async function measuredKey(folder: string, { rounds, say }: NetworkBenchOptions): Promise<NetworkRow[]> {
  const psk = `/key/swarm/psk/1.0.0/\n/base16/\n${randomBytes(32).toString('hex')}`
  await using memory = await folderInMemory()
  let [openMs, privateMs] = [Infinity, Infinity]
  for (let round = 0; round < rounds; round++) {
    say(`128 MiB without and with the key of a private network, round ${round + 1} of ${rounds}`)
    openMs = Math.min(openMs, await transferMs(memory?.path ?? folder))
    privateMs = Math.min(privateMs, await transferMs(memory?.path ?? folder, psk))
  }
  const rate = (ms: number) => bytes / 1e6 / (ms / 1000)
  return [
    networkRow('128 MiB, verified, to a file', rate(openMs), 'MB/s', null),
    networkRow('128 MiB, the same in a private network (--psk)', rate(privateMs), 'MB/s', rate(openMs)),
  ]
}

/** The time of a second transfer. During the first, the donor lists its chunks. */
async function transferMs(folder: string, psk?: string): Promise<number> {
  using peers = await startPeers(2, { psk })
  const [donor, taker] = peers.children
  await donor.ask('serve', bytes)
  const fetch = () => taker.ask('fetch', [peers.ids[0]], join(folder, 'private'))
  await fetch()
  return (await fetch()).ms
}
