// A process of `skein bench network` with one or more peers. It carries out the requests of its parent.
import '../../../base/node/no-debugger.js'
import { setTimeout as pause } from 'node:timers/promises'
import { type PeerId, runId } from '../../../base/ids.js'
import { sha256 } from '../../../base/node/sha256.js'
import { plainNode } from '../../../network/flow/plain-stream.js'
import { generateIdentity } from '../../../network/identity.js'
import { createMesh } from '../../../network/mesh.js'
import type { Mesh, MeshHandlers } from '../../../protocol/ports/mesh.js'
import type { Attempt } from '../../../protocol/ports/paths.js'
import type { LinkConfig } from '../../../protocol/swarmfile/schema.js'
import { idleHandlers, loopback, pseudoRandomBytes } from './stand-ins.js'

const run = runId('b'.repeat(64))
/** Received heartbeats, with their numbers and times. */
const beats: { readonly number: number; readonly ms: number }[] = []

const handlers: MeshHandlers = {
  ...idleHandlers,
  message: (_, message) => {
    if (message.type === 'want-digest') beats.push({ number: message.version, ms: Date.now() })
  },
}

let mesh: Mesh | null = null
let mostRss = 0
const watch = setInterval(() => {
  mostRss = Math.max(mostRss, process.memoryUsage.rss())
}, 20)
watch.unref()

const peer = (): Mesh => {
  if (mesh === null) throw new Error('the peer was not started')
  return mesh
}

/** The dials of each peer in this process. */
const callers: { readonly self: PeerId; readonly attempts: Attempt[] }[] = []

export interface PeerOptions {
  readonly listen?: string
  readonly cluster?: string
  /** Emulated links between the clusters. */
  readonly links?: readonly LinkConfig[]
  /** Key of a private network. */
  readonly psk?: string
  /** Addresses to dial until they answer. */
  readonly bootstrap?: readonly string[]
  /** Limit in bytes per second, in each direction. */
  readonly cap?: number | null
}

async function started(options: PeerOptions): Promise<Mesh> {
  const { listen = loopback, cluster = 'a', links = [], psk, bootstrap = [], cap = null } = options
  const attempts: Attempt[] = []
  const mesh = await createMesh({
    privateKey: await generateIdentity(),
    listen: [listen],
    mdns: false,
    bootstrap,
    psk: psk === undefined ? null : new TextEncoder().encode(psk),
    links,
    cluster,
    handlers,
    caps: { uploadBytesPerSecond: cap, downloadBytesPerSecond: cap },
    attempted: (attempt) => attempts.push(attempt),
    log: () => {},
  })
  callers.push({ self: mesh.self, attempts })
  mesh.enter(run, cluster)
  mesh.subscribe({ kind: 'assignments', cluster })
  return mesh
}

const requests = {
  async start(options: PeerOptions) {
    mesh = await started(options)
    return { id: mesh.self, addresses: mesh.addresses() }
  },
  async dial(address: string) {
    await peer().dial(address)
  },
  /** Starts `count` more peers at once, which all dial the same address. */
  async crowd(count: number, address: string) {
    await Promise.all(Array.from({ length: count }, () => started({ bootstrap: [address] })))
  },
  /** The number of peers connected to the started peer. */
  peers: () => peer().peers().length,
  calls: () => callers,
  /** Serves this number of different versions of theta, numbered from 0. */
  serve(bytes: number, variants = 1) {
    const base = pseudoRandomBytes(bytes)
    // All variants share one copy in memory, except for the
    // first bytes, which contain the number of the variant.
    const read = (variant: number) => (start: number, end: number) => {
      if (start > 0) return base.subarray(start, end)
      const first = base.slice(0, end)
      new DataView(first.buffer).setUint32(0, variant)
      return first
    }
    peer().serve((name) => {
      if (name.kind !== 'theta' || name.version >= variants) return null
      return name.version === 0 ? base : { bytes, read: read(name.version) }
    })
  },
  async fetch(donors: readonly PeerId[], path: string, version = 0) {
    const before = peer().traffic().received.bulk
    const start = performance.now()
    await peer().fetchFile({ kind: 'theta', version }, donors, null, path)
    const ms = performance.now() - start
    return { ms, received: peer().traffic().received.bulk - before }
  },
  /** Fetches repeatedly for a given time. */
  async fetchFor(ms: number, donors: readonly PeerId[]) {
    const start = performance.now()
    let bytes = 0
    while (performance.now() < start + ms) {
      bytes += (await peer().fetch({ kind: 'theta', version: 0 }, donors, null)).length
    }
    return { bytes, ms: performance.now() - start }
  },
  /** Sends heartbeats, and returns the time of each. */
  async beat(to: PeerId, everyMs: number, times: number) {
    const sent: number[] = []
    for (let number = 0; number < times; number++) {
      sent.push(Date.now())
      peer().send(to, { type: 'want-digest', epoch: 0, term: 1, version: number })
      await pause(everyMs)
    }
    return sent
  },
  beats: () => beats,
  async plainGive(bytes: number) {
    const plain = await plainNode(loopback)
    await plain.give(bytes)
    return plain.addresses[0]
  },
  async plainTake(address: string) {
    const plain = await plainNode(loopback)
    const start = performance.now()
    const bytes = await plain.take(address)
    return { ms: performance.now() - start, bytes }
  },
  hashMs(bytes: number) {
    const content = new Uint8Array(2 ** 18)
    const start = performance.now()
    for (let at = 0; at < bytes; at += content.length) sha256(content)
    return performance.now() - start
  },
  /** Current memory in bytes, and the peak since the last request. */
  memory() {
    const rss = process.memoryUsage.rss()
    const most = Math.max(mostRss, rss)
    mostRss = rss
    return { rss, most }
  },
}

export type Requests = typeof requests
export type Reply = { readonly id: number; readonly result?: unknown; readonly error?: string }

process.on('message', async ({ id, name, args }: { id: number; name: keyof Requests; args: unknown[] }) => {
  const reply: Reply = await Promise.try(() => Reflect.apply(requests[name], null, args)).then(
    (result) => ({ id, result }),
    (error: Error) => ({ id, error: error.message }),
  )
  process.send?.(reply)
})
process.once('disconnect', () => process.exit(0))
