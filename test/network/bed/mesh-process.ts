// Runs one mesh in its own process for the test bed. It reads orders from standard input and prints events,
// one per line. Usage: `node mesh-process.js OPTIONS-IN-JSON`.
import { createInterface } from 'node:readline'
import { type PeerId, peerId, runId } from '../../../src/base/ids.js'
import { contentName } from '../../../src/base/node/content-name.js'
import { generateIdentity } from '../../../src/network/identity.js'
import { createProbingMesh } from '../../../src/network/mesh.js'
import type { ReachOptions } from '../../../src/network/reach/reach.js'
import type { BulkName, Mesh } from '../../../src/protocol/ports/mesh.js'
import { bulkBytes } from './bulk-bytes.js'
import { passwordPolicy } from './password-policy.js'
import { passes } from './tools.js'

export interface MeshProcessOptions {
  readonly run: string
  readonly listen: readonly string[]
  readonly mdns: boolean
  readonly bootstrap: readonly string[]
  readonly reach: ReachOptions | null
  /** Admits only peers with the same password; without one, any peer is admitted. */
  readonly password?: string
  /** Looks for members of the run in the DHT before it enters the run. */
  readonly seeks: boolean
  /** The genesis to answer a hello with; null refuses every hello. */
  readonly genesis: string | null
  /** Folder for unfinished downloads. Without one they are lost with the process. */
  readonly partial?: string
}

/** An order on standard input, one JSON text per line. */
export type Order =
  | { readonly do: 'call'; readonly peer: string; readonly addresses: readonly string[] }
  /** Dials an address until it answers, even if its peer is connected. */
  | { readonly do: 'probe'; readonly address: string }
  | { readonly do: 'paths' }
  /** Sends this many control messages. */
  | { readonly do: 'send'; readonly peer: string; readonly count: number }
  /** Announces a version by gossip. */
  | { readonly do: 'gossip' }
  /** Fetches the content that every process offers, or another one, this many times. */
  | {
      readonly do: 'fetch'
      readonly from: readonly string[]
      readonly name?: BulkName
      readonly times?: number
    }

const options = JSON.parse(process.argv[2]) as MeshProcessOptions
const tell = (what: object) => process.stdout.write(`${JSON.stringify(what)}\n`)
const run = runId(options.run)

// Peers may connect before the mesh has finished starting.
let start: (mesh: Mesh) => void = () => {}
const started = new Promise<Mesh>((resolve) => {
  start = resolve
})
async function sendHello(peer: PeerId): Promise<void> {
  try {
    const answer = await (await started).hello(peer, { run, config: null, name: 'bed' })
    tell({ what: 'answer', peer, ...answer })
  } catch (error) {
    tell({ what: 'log', message: `hello: ${error}` })
  }
}

const admissionPolicy = options.password === undefined ? null : passwordPolicy(options.password)
const { mesh, probe } = await createProbingMesh({
  admissionPolicy,
  privateKey: await generateIdentity(),
  listen: options.listen,
  mdns: options.mdns,
  bootstrap: options.bootstrap,
  reach: options.reach,
  links: [],
  cluster: 'here',
  partial: options.partial ?? null,
  log: (message) => tell({ what: 'log', message }),
  attempted: (attempt) => tell({ what: 'attempt', ...attempt }),
  handlers: {
    message: (from, message) => tell({ what: 'message', from, message }),
    fits: () => true,
    contribution: () => {},
    incomplete: () => {},
    revoked: () => {},
    transferring: () => {},
    connected: (peer) => {
      tell({ what: 'connected', peer })
      void sendHello(peer)
    },
    disconnected: (peer) => tell({ what: 'disconnected', peer }),
    refused: (from, thing, reason) => tell({ what: 'refused', from, thing, reason }),
    hello: (_, hello) =>
      hello.run === run || (hello.run === null && options.genesis !== null)
        ? { accepted: true, genesis: options.genesis ?? '{}', leader: null, leaderAddresses: [] }
        : { accepted: false, reason: 'another run', later: false },
  },
})
start(mesh)
if (options.seeks) mesh.seek(run)
else mesh.enter(run, 'here')
if (!options.seeks) mesh.subscribe({ kind: 'ledger' })
mesh.serve(() => bulkBytes())
tell({ what: 'ready', self: mesh.self, addresses: mesh.addresses(), relays: mesh.relays() })

createInterface({ input: process.stdin }).on('line', (line) => void obey(JSON.parse(line) as Order))
process.stdin.on('end', () => process.exit())

async function obey(order: Order): Promise<void> {
  switch (order.do) {
    case 'call':
      return mesh.call(peerId(order.peer), order.addresses)
    case 'probe':
      while ((await probe.call(order.address)).peer === null) await passes(0.1)
      return void tell({ what: 'probed' })
    case 'paths':
      return void tell({ what: 'paths', paths: mesh.paths(), addresses: mesh.addresses() })
    case 'send':
      for (let version = 0; version < order.count; version++) {
        const sent = mesh.send(peerId(order.peer), { type: 'want-digest', epoch: 0, term: 1, version })
        if (!sent) tell({ what: 'log', message: 'not sent' })
      }
      return
    case 'gossip': {
      const digest = contentName(new Uint8Array())
      const version = { epoch: 0, term: 1, version: 0, digest, stateDigest: digest }
      return mesh.publish({ kind: 'ledger' }, { type: 'version', ...version })
    }
    case 'fetch':
      try {
        for (let time = 0; time < (order.times ?? 1); time++) await fetch(order)
      } catch (error) {
        tell({ what: 'failed', reason: `${error}` })
      }
  }
}

async function fetch({ from, name = { kind: 'theta', version: 0 } }: Order & { do: 'fetch' }): Promise<void> {
  const startedMs = performance.now()
  const before = mesh.traffic().received.bulk
  const bytes = await mesh.fetch(name, from.map(peerId), null, {
    progress: (progress) => tell({ what: 'progress', ...progress }),
  })
  tell({
    what: 'fetched',
    content: contentName(bytes),
    bytes: bytes.byteLength,
    received: mesh.traffic().received.bulk - before,
    ms: performance.now() - startedMs,
  })
}
