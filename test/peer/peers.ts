// Real peers in this process for the tests: a tiny model, a small text, loopback only.
import assert from 'node:assert/strict'
import { mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import type { PeerOptions, PeerOutcome } from '../../src/peer/options/peer-options.js'
import { runPeer } from '../../src/peer/run-peer.js'
import type { EventRecord } from '../../src/protocol/core/reports.js'
import { type SwarmFile, swarmFileSchema } from '../../src/protocol/swarmfile/schema.js'
import { readTicket } from '../../src/protocol/wire/ticket.js'
import { type OpenTrainer, openTrainer } from '../../src/training/engine/threads/thread-trainer.js'
import { openFakeTrainer } from './fake-trainer.js'

/** Text with something to learn, a few thousand tokens long. */
const text = Array.from({ length: 800 }, (_, i) => `goose ${i % 7} follows goose ${(i % 7) + 1}. `).join('')

/** Configuration for a run that ends along with its test, where results don't matter. */
export const endless = {
  stop: { versions: 1_000_000 },
  validation: { everyVersions: 1_000_000, batches: 1 },
  checkpoints: { everyVersions: 1_000_000 },
}

export function tinySwarm(changes: Record<string, unknown> = {}, peers = ['anser']): SwarmFile {
  const run = {
    model: { preset: 'nano' },
    data: { shards: 4, heldOut: 0.1 },
    inner: { batch: 2, warmupSteps: 2 },
    outer: { bufferSize: 2 },
    localSteps: 3,
    startPeers: peers.length,
    validation: { everyVersions: 2, batches: 2 },
    checkpoints: { everyVersions: 2 },
    stop: { versions: 4 },
    membership: 'open',
  }
  return swarmFileSchema.parse({
    name: 'tiny',
    run: { ...run, ...changes },
    clusters: [{ name: 'north' }, { name: 'south' }],
    peers: peers.map((name, i) => ({ name, cluster: i % 2 === 0 ? 'north' : 'south' })),
  })
}

/** A running peer: its reports so far, and ways to wait, stop it and await its end. */
export class RunningPeer {
  readonly records: EventRecord[] = []
  readonly ended: Promise<PeerOutcome>
  readonly #stop = new AbortController()
  #watchers: (() => void)[] = []

  constructor(options: PeerOptions, open: OpenTrainer) {
    const watch = (record: EventRecord) => {
      this.records.push(record)
      if (process.env.SKEIN_TRACE) console.log(JSON.stringify(record).slice(0, 300))
      for (const watcher of this.#watchers) watcher()
    }
    this.ended = runPeer(options, watch, this.#stop.signal, open)
    this.ended.catch(() => {})
  }

  of<Type extends EventRecord['type']>(type: Type): (EventRecord & { type: Type })[] {
    return this.records.filter((record): record is EventRecord & { type: Type } => record.type === type)
  }

  /** The first matching record of a type; rejects if the peer ends without one. */
  async next<Type extends EventRecord['type']>(
    type: Type,
    fits: (record: EventRecord & { type: Type }) => boolean = () => true,
  ): Promise<EventRecord & { type: Type }> {
    const found = new Promise<EventRecord & { type: Type }>((resolve) => {
      const look = () => {
        const record = this.of(type).find(fits)
        if (record !== undefined) resolve(record)
      }
      this.#watchers.push(look)
      look()
    })
    const gone = this.ended.then(() => {
      throw new Error(`the peer ended without a matching ${type} record`)
    })
    return Promise.race([found, gone])
  }

  stop(reason?: unknown): Promise<PeerOutcome> {
    this.#stop.abort(reason)
    return this.ended
  }
}

/** Starts peers in their own folders, and cleans up whatever a test leaves behind. */
export class Nest {
  #folder = ''
  #peers: RunningPeer[] = []
  corpus = ''

  /** @param slowdown the default for all peers; one that waits for others need not train at full speed */
  constructor(private readonly slowdown = 1) {}

  async open(parent = tmpdir()): Promise<void> {
    this.#folder = await mkdtemp(join(parent, 'skein-'))
    this.corpus = await this.write('corpus.txt', text)
  }

  async write(name: string, content: string): Promise<string> {
    const path = join(this.#folder, name)
    await writeFile(path, content)
    return path
  }

  folder(name: string): string {
    return join(this.#folder, name)
  }

  /**
   * Starts a peer. Without a given engine it uses a fake trainer, because its results don't matter.
   *
   * @param prepared resolves when its engine may start to open
   * @param open replaces the trainer
   */
  start(
    options: Partial<PeerOptions> & { name: string },
    prepared: Promise<unknown> = Promise.resolve(),
    open = options.engine === undefined ? openFakeTrainer : openTrainer,
  ): RunningPeer {
    const given: PeerOptions = {
      swarm: null,
      cluster: null,
      founder: false,
      bootstrap: [],
      run: null,
      invitation: null,
      psk: null,
      listen: ['/ip4/127.0.0.1/tcp/0'],
      slowdown: this.slowdown,
      microBatch: null,
      maxMemory: null,
      int8: null,
      corpus: this.corpus,
      model: null,
      folder: this.folder(options.name),
      resume: false,
      engine: 'onnx-cpu',
      device: null,
      threads: 1,
      stopAfter: null,
      for: null,
      until: null,
      announce: null,
      maxUpload: null,
      maxDownload: null,
      allowSleep: true,
      subset: null,
      split: null,
      validationSplit: null,
      column: null,
      promptColumn: null,
      answerColumn: null,
      speaker: null,
      noise: null,
      mdns: false,
      relays: [],
      upnp: false,
      internet: false,
      internetBootstrap: [],
      link: false,
      certificate: null,
      role: 'replica',
      verbose: false,
      ...options,
    }
    const peer = new RunningPeer(given, (...asked) => prepared.then(() => open(...asked)))
    this.#peers.push(peer)
    return peer
  }

  async close(): Promise<void> {
    await Promise.allSettled(this.#peers.map((peer) => peer.stop()))
    this.#peers = []
    await rm(this.#folder, { recursive: true, force: true, maxRetries: 5 })
  }
}

/** The options for joining a peer's run, from its ticket. */
export async function ticketOf(peer: ReturnType<Nest['start']>) {
  const { ticket } = await peer.next('listening')
  assert.ok(ticket !== null)
  const { run, addresses } = readTicket(ticket)
  return { run, bootstrap: addresses }
}

export const addressOf = async (peer: RunningPeer): Promise<string> =>
  (await peer.next('listening')).addresses[0]
