// A process of `skein bench network` with one or more peers. It carries out the requests of its parent.
import '../../../base/node/no-debugger.js'
import { setTimeout as pause } from 'node:timers/promises'
import { type PeerId, runId } from '../../../base/ids.js'
import { contentName } from '../../../base/node/content-name.js'
import { sha256 } from '../../../base/node/sha256.js'
import { type PlainNode, plainNode } from '../../../network/flow/plain-stream.js'
import { generateIdentity } from '../../../network/identity.js'
import { createMesh } from '../../../network/mesh.js'
import type { BulkName, Mesh, MeshHandlers } from '../../../protocol/ports/mesh.js'
import type { Attempt } from '../../../protocol/ports/paths.js'
import type { Answers, ParametersOf, Reply, Request, Requests } from './network-messages.js'
import { loopback } from './network-peers.js'

const run = runId('b'.repeat(64))
const nothing = () => {}
/** Received heartbeats, with their numbers and times. */
const beats: { readonly number: number; readonly ms: number }[] = []

const handlers: MeshHandlers = {
  message: (_, message) => {
    if (message.type === 'want-digest') beats.push({ number: message.version, ms: Date.now() })
  },
  fits: () => false,
  contribution: nothing,
  incomplete: nothing,
  connected: nothing,
  disconnected: nothing,
  refused: nothing,
  transferring: nothing,
  hello: () => ({ accepted: true, genesis: '{}', leader: null, leaderAddresses: [] }),
}

let mesh: Mesh | null = null
let plain: PlainNode | null = null
let mostRss = 0
const watch = setInterval(() => {
  mostRss = Math.max(mostRss, process.memoryUsage.rss())
}, 20)
watch.unref()

/** Pseudo-random bytes. */
function made(bytes: number): Uint8Array {
  const words = new Uint32Array(Math.ceil(bytes / 4))
  let word = 1
  for (let i = 0; i < words.length; i++) {
    word = (Math.imul(word, 1664525) + 1013904223) >>> 0
    words[i] = word
  }
  return new Uint8Array(words.buffer, 0, bytes)
}

const peer = (): Mesh => {
  if (mesh === null) throw new Error('the peer was not started')
  return mesh
}

/** The dials of each peer in this process. */
const callers: { readonly self: PeerId; readonly attempts: Attempt[] }[] = []
const alone = { listen: loopback, links: [], cluster: 'a', psk: null, upload: null, download: null }

async function started(options: Requests['start']): Promise<Mesh> {
  const { listen, links, cluster, psk, bootstrap, upload, download } = options
  const attempts: Attempt[] = []
  const mesh = await createMesh({
    privateKey: await generateIdentity(),
    listen: [listen],
    mdns: false,
    bootstrap,
    psk: psk === null ? null : new TextEncoder().encode(psk),
    links,
    cluster,
    handlers,
    caps: { uploadBytesPerSecond: upload, downloadBytesPerSecond: download },
    attempted: (attempt) => attempts.push(attempt),
    log: nothing,
  })
  callers.push({ self: mesh.self, attempts })
  mesh.enter(run, cluster)
  mesh.subscribe({ kind: 'assignments', cluster })
  return mesh
}

const requestHandlers: {
  [Name in keyof Requests]: (parameters: ParametersOf<Name>) => Promise<Answers[Name]>
} = {
  async start(options) {
    mesh = await started(options)
    return { id: mesh.self, addresses: mesh.addresses() }
  },
  async dial({ address }) {
    await peer().dial(address)
    return null
  },
  async crowd({ count, bootstrap }) {
    const options = { ...alone, bootstrap: [bootstrap] }
    await Promise.all(Array.from({ length: count }, () => started(options)))
    return null
  },
  async peers() {
    return { count: peer().peers().length }
  },
  async calls() {
    return { callers }
  },
  async serve({ bytes, variants }) {
    const base = made(bytes)
    const contents = new Map<number, Uint8Array>()
    // All variants share one copy in memory, except for the
    // first bytes, which contain the number of the variant.
    const head = (variant: number) => {
      const first = base.slice(0, 4096)
      new DataView(first.buffer).setUint32(0, variant)
      return first
    }
    for (let variant = 0; variant < variants; variant++) contents.set(variant, head(variant))
    const read = (variant: number) => (start: number, end: number) => {
      if (start > 0 || variant === 0) return base.subarray(start, end)
      const bytesOf = base.slice(start, end)
      bytesOf.set(contents.get(variant) as Uint8Array)
      return bytesOf
    }
    peer().serve((name: BulkName) => {
      if (name.kind !== 'theta' || !contents.has(name.version)) return null
      return name.version === 0 ? base : { bytes, read: read(name.version) }
    })
    return { content: contentName(base) }
  },
  async fetch({ version, donors, content, path }) {
    const name = { kind: 'theta', version } as const
    const before = peer().traffic().received.bulk
    const start = performance.now()
    await peer().fetchFile(name, donors, content, path)
    const ms = performance.now() - start
    return { ms, received: peer().traffic().received.bulk - before }
  },
  async fetchFor({ ms, donors }) {
    const start = performance.now()
    let bytes = 0
    while (performance.now() < start + ms) {
      bytes += (await peer().fetch({ kind: 'theta', version: 0 }, donors, null)).length
    }
    return { bytes, ms: performance.now() - start }
  },
  async beat({ to, everyMs, times }) {
    const sent: number[] = []
    for (let number = 0; number < times; number++) {
      sent.push(Date.now())
      peer().send(to, { type: 'want-digest', epoch: 0, term: 1, version: number })
      await pause(everyMs)
    }
    return { sent }
  },
  async beats() {
    return { beats }
  },
  async plainGive({ listen, bytes }) {
    plain = await plainNode(listen)
    await plain.give(bytes)
    return { addresses: plain.addresses }
  },
  async plainTake({ listen, address }) {
    plain = await plainNode(listen)
    const start = performance.now()
    const bytes = await plain.take(address)
    return { ms: performance.now() - start, bytes }
  },
  async hash({ bytes }) {
    const content = new Uint8Array(2 ** 18)
    const start = performance.now()
    for (let at = 0; at < bytes; at += content.length) sha256(content)
    return { ms: performance.now() - start }
  },
  async memory() {
    const rss = process.memoryUsage.rss()
    const most = Math.max(mostRss, rss)
    mostRss = rss
    return { rss, most }
  },
}

process.on('message', async (request: Request) => {
  const reply = async (): Promise<Reply> => {
    try {
      return {
        id: request.id,
        result: await (requestHandlers[request.name] as (parameters: unknown) => Promise<unknown>)(
          request.parameters,
        ),
      }
    } catch (error) {
      return { id: request.id, error: (error as Error).message }
    }
  }
  process.send?.(await reply())
})
process.once('disconnect', () => process.exit(0))
