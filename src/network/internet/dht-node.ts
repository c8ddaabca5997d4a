// This peer's node in HyperDHT, which finds machines by their keys and punches holes through their routers.
//
// The DHT's nodes learn the key that a peer listens with, so that key alone must not open a connection. A caller also has
// to prove that it knows the peer's id or the run's, which only tickets and members have.

import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { setTimeout as pause } from 'node:timers/promises'
import DHT, { type KeyPair, type Server, type Stream } from 'hyperdht'
import type { PeerId, RunId } from '../../base/ids.js'
import { messageOf } from '../errors.js'
import { dialByKeyTimeoutMs } from '../transports.js'
import { keyAddress } from './address.js'
import { type Cause, causes } from './causes.js'
import { whySilent } from './silent-dht.js'

/** Each accepted call may open a socket, and the library forgets it after ten seconds. */
const CALLS = { most: 64, perMs: 10_000 }
/**
 * How often a peer announces its key, and that it is in a run. The library would take five minutes to notice that the
 * router has a new address, that the nodes were restarted, or that an announcement has reached none of them.
 */
const ANNOUNCE_MS = { key: 30_000, run: 120_000 }
const CHECK_MS = 3_000
/** The library's number for a router that randomizes its ports. */
const RANDOMIZING = 3
/** The mean pause before a refused hole punch is tried again. It varies, or two callers would keep refusing each other. */
const RETRY_MS = 2_000

const derived = (purpose: string, secret: string | Uint8Array): Buffer =>
  createHash('sha256').update(`skein hyperdht ${purpose} `).update(secret).digest()

const callerKeys = (id: PeerId | RunId): KeyPair => DHT.keyPair(derived('caller', id))

/** The library's public nodes are used only if no others are named. */
export const bootstrapNodes = (named: readonly string[]): readonly string[] =>
  named.length > 0 ? named : DHT.BOOTSTRAP

export class DhtNode {
  readonly address: string
  readonly #dht: DHT
  /** They follow from the peer's own key, so they last as long as that, and are new in every run. */
  readonly #keys: KeyPair
  readonly #callers: Buffer[] = []
  #calls = { sinceMs: 0, count: 0 }
  #server: Server | null = null
  #topic: Buffer | null = null
  readonly #dueMs = { key: 0, run: 0 }
  #punchingUntilMs = 0
  #timer: NodeJS.Timeout | undefined

  constructor(privateKey: Uint8Array, bootstrap: readonly string[]) {
    this.#keys = DHT.keyPair(derived('listener', privateKey))
    this.address = keyAddress(this.#keys.publicKey, bootstrap)
    // An ephemeral node stores nothing for others.
    this.#dht = new DHT({ bootstrap: bootstrapNodes(bootstrap), ephemeral: true })
  }

  /** Resolves after the first attempt to announce this peer, with the cause if that has failed. It keeps trying. */
  async listen(self: PeerId, accept: (stream: Stream) => void): Promise<Cause | null> {
    this.#callers.push(callerKeys(self).publicKey)
    this.#server = this.#dht.createServer({ firewall: (caller) => !this.#accepts(caller) }, accept)
    this.#timer = setInterval(() => this.#stayAnnounced(), CHECK_MS)
    await this.#server.listen(this.#keys)
    return this.#whyCutOff()
  }

  /** Lets the holders of a ticket find this peer, also if the one that issued it is gone. */
  enter(run: RunId): void {
    this.#callers.push(callerKeys(run).publicKey)
    this.#topic = derived('run', run)
    this.#stayAnnounced()
  }

  /** Returns the addresses of a run's members, some of which may have left. Anyone can add false ones. */
  async membersOf(run: RunId, most: number): Promise<readonly string[]> {
    const found = new Set<string>()
    for await (const { peers } of this.#dht.lookup(derived('run', run)))
      for (const { publicKey } of peers)
        if (found.size < most && !publicKey.equals(this.#keys.publicKey)) found.add(keyAddress(publicKey, []))
    return [...found]
  }

  /** @param known the id of that peer, or of its run @throws Error that names the cause */
  async connect(key: string, known: PeerId | RunId, signal: AbortSignal): Promise<Stream> {
    // Hole punching needs several nodes' views of this machine's router.
    await this.#dht.fullyBootstrapped()
    signal.throwIfAborted()
    if (this.#dht.nodes.length === 0 && !(await this.#findsNodes()))
      throw new Error((await whySilent(this.#dht.bootstrapNodes)).what)
    for (;;) {
      let canPunch = false
      let guessesPorts = false
      const holepunch = (remoteRouter: number, ownRouter: number) => {
        canPunch = true
        guessesPorts = remoteRouter === RANDOMIZING || ownRouter === RANDOMIZING
        if (guessesPorts) this.#punchingUntilMs = performance.now() + dialByKeyTimeoutMs
        return true
      }
      const stream = this.#dht.connect(Buffer.from(key, 'base64url'), {
        keyPair: callerKeys(known),
        holepunch,
      })
      stream.on('error', () => {})
      try {
        await once(stream, 'open', { signal })
        return stream
      } catch (error) {
        stream.destroy()
        if (signal.aborted) throw new Error('hole punching did not succeed in time')
        if (!guessesPorts) throw new Error(await this.#explain(error as NodeJS.ErrnoException, canPunch))
      }
      // To spare the router, a machine guesses ports for one connection at a time, and then refuses to for 20 s.
      await pause((0.5 + Math.random()) * RETRY_MS, undefined, { ref: false })
    }
  }

  /** Whether a machine has answered lately that can be reached only by guessing ports, which takes long. */
  isPunching(): boolean {
    return performance.now() < this.#punchingUntilMs
  }

  close(): Promise<void> {
    clearInterval(this.#timer)
    return this.#dht.destroy()
  }

  #accepts(caller: Buffer): boolean {
    if (!this.#callers.some((known) => known.equals(caller))) return false
    const nowMs = performance.now()
    if (nowMs - this.#calls.sinceMs > CALLS.perMs) this.#calls = { sinceMs: nowMs, count: 0 }
    return ++this.#calls.count <= CALLS.most
  }

  #stayAnnounced(): void {
    if (this.#server === null) return
    const nowMs = performance.now()
    const isLost = this.#server.relayAddresses.length === 0
    if (isLost || nowMs >= this.#dueMs.key) {
      this.#dueMs.key = nowMs + ANNOUNCE_MS.key
      this.#server.refresh()
    }
    if (isLost) this.#dueMs.run = 0
    else if (this.#topic !== null && nowMs >= this.#dueMs.run) {
      this.#dueMs.run = nowMs + ANNOUNCE_MS.run
      // It is repeated when it is next due.
      this.#dht
        .announce(this.#topic, this.#keys)
        .finished()
        .catch(() => {})
    }
  }

  /** A query begins at the bootstrap nodes if no others are known. */
  async #findsNodes(): Promise<boolean> {
    await this.#dht.lookup(this.#keys.publicKey).finished()
    return this.#dht.nodes.length > 0
  }

  async #whyCutOff(): Promise<Cause | null> {
    return this.#dht.nodes.length > 0 ? null : whySilent(this.#dht.bootstrapNodes)
  }

  async #explain(error: NodeJS.ErrnoException, canPunch: boolean): Promise<string> {
    const { code = '' } = error
    // The DHT still has the record of a peer that has crashed, but nobody answers there.
    if (code === 'PEER_NOT_FOUND' || code === 'PEER_CONNECTION_FAILED')
      return ((await this.#whyCutOff()) ?? causes.offline).what
    // Whichever side sees two randomizing routers first aborts, and the other is not told why.
    if (/ABORTED|DOUBLE_RANDOMIZED/.test(code) && !canPunch && this.#dht.randomized)
      return causes.twoRandomizing.what
    return `hole punching failed (${code || messageOf(error)})`
  }
}
