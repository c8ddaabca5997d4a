// This peer's node in HyperDHT, which finds machines by their keys and punches holes through their routers.
//
// The DHT's nodes learn the key that a peer listens with, so that key alone must not open a connection. A caller also has
// to prove that it knows the peer's id or the run's, which only tickets and members have.

import { createHash } from 'node:crypto'
import { once } from 'node:events'
import { setTimeout as pause } from 'node:timers/promises'
import DHT, { type Holepunch, type KeyPair, type Server, type Stream } from 'hyperdht'
import type { PeerId, RunId } from '../../base/ids.js'
import { MIN_PACKET_BYTES } from '../../protocol/ports/paths.js'
import type { Cause } from '../../protocol/ports/probe.js'
import { messageOf } from '../errors.js'
import { dialByKeyTimeoutMs } from '../transports.js'
import { keyAddress } from './address.js'
import { causes, failedFor, MIN_NODES } from './causes.js'
import { whySilent } from './silent-dht.js'

/** Each accepted call may open a socket, and the library forgets it after ten seconds. */
const CALLS = { most: 64, perMs: 10_000 }
/**
 * How often a peer announces its key, and that it is in a run. The library would take five minutes to notice that the
 * router has a new address, that the nodes were restarted, or that an announcement has reached none of them.
 */
const ANNOUNCE_MS = { key: 30_000, run: 120_000 }
const CHECK_MS = 3_000
/** How often a peer calls itself through the DHT, and how long it waits for that call. */
const SELF_CALL_MS = { every: 15_000, wait: 8_000 }
/** What IP, UDP and the library add to the payload of a ping, at most. */
const PING_HEADER_BYTES = 44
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
  /** The caller's keys when this peer calls itself, and what to do if that call arrives. */
  readonly #selfCall: { readonly keys: KeyPair; arrived?: () => void }
  readonly #closed = new AbortController()
  #passesLargePackets = false

  constructor(privateKey: Uint8Array, bootstrap: readonly string[]) {
    this.#keys = DHT.keyPair(derived('listener', privateKey))
    this.address = keyAddress(this.#keys.publicKey, bootstrap)
    this.#selfCall = { keys: DHT.keyPair(derived('self-call', privateKey)) }
    // An ephemeral node stores nothing for others. One that has found itself reachable would never punch holes again,
    // wherever the machine is moved, so it is not allowed to test that.
    this.#dht = new DHT({ bootstrap: bootstrapNodes(bootstrap), ephemeral: true, quickFirewall: false })
  }

  /**
   * Announces this peer, and keeps checking that calls reach it until it is closed.
   *
   * @param changed called with the cause when they do not, and with null when they do again
   */
  async listen(
    self: PeerId,
    accept: (stream: Stream) => void,
    changed: (cause: Cause | null) => void,
  ): Promise<never> {
    this.#callers.push(callerKeys(self).publicKey)
    const firewall = (caller: Buffer) => !this.#accepts(caller)
    this.#server = this.#dht.createServer({ firewall, shareLocalAddress: false }, accept)
    this.#timer = setInterval(() => this.#stayAnnounced(), CHECK_MS)
    await this.#server.listen(this.#keys)
    const { signal } = this.#closed
    let told: Cause | null = null
    // A machine that has just moved needs a moment, so a later failure has to occur twice.
    for (
      let before: Cause | null | undefined;
      ;
      await pause(SELF_CALL_MS.every, undefined, { signal, ref: false })
    ) {
      const cause: Cause | null =
        (await this.#whyCutOff()) ?? ((await this.#reachesItself()) ? null : causes.unannounced)
      signal.throwIfAborted()
      const isSure = cause === null || cause === before || (before === undefined && cause.isHere)
      if (isSure && cause !== told) changed(cause)
      if (isSure) told = cause
      if (cause !== null) this.#dueMs.key = 0
      before = cause
    }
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
    if (this.#dht.nodes.length === 0 || !this.#passesLargePackets) {
      const cause = await this.#whyCutOff()
      // A small DHT is enough between machines that have no routers.
      if (cause !== null && cause !== causes.smallDht) throw failedFor(cause)
    }
    for (;;) {
      let canPunch = false
      let guessesPorts = false
      let sharesAddress = false
      const holepunch: Holepunch = (remoteRouter, ownRouter, theirs, ours) => {
        canPunch = true
        sharesAddress = (theirs ?? []).some(({ host }) => ours?.some((own) => own.host === host))
        guessesPorts = remoteRouter === RANDOMIZING || ownRouter === RANDOMIZING
        if (guessesPorts) this.#punchingUntilMs = performance.now() + dialByKeyTimeoutMs
        return true
      }
      const stream = this.#dht.connect(Buffer.from(key, 'base64url'), {
        keyPair: callerKeys(known),
        // Neighbours meet over libp2p. The library would tell any listener this machine's local addresses, and take
        // this machine for the other if both have the same one.
        localConnection: false,
        holepunch,
      })
      stream.on('error', () => {})
      try {
        await once(stream, 'open', { signal })
        return stream
      } catch (error) {
        stream.destroy()
        if (signal.aborted)
          throw canPunch ? failedFor(causes.noHole) : new Error('hole punching did not succeed in time')
        if (sharesAddress && !guessesPorts) throw failedFor(causes.sharedAddress)
        if (!guessesPorts) throw await this.#explain(error as NodeJS.ErrnoException, canPunch)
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
    this.#closed.abort()
    return this.#dht.destroy()
  }

  #accepts(caller: Buffer): boolean {
    if (caller.equals(this.#selfCall.keys.publicKey)) this.#selfCall.arrived?.()
    if (!this.#callers.some((known) => known.equals(caller))) return false
    const nowMs = performance.now()
    if (nowMs - this.#calls.sinceMs > CALLS.perMs) this.#calls = { sinceMs: nowMs, count: 0 }
    return ++this.#calls.count <= CALLS.most
  }

  #stayAnnounced(): void {
    if (this.#server === null) return
    // The library times its pause after guessing ports by the wall clock, which may have been set back since.
    this.#dht._lastRandomPunch = Math.min(this.#dht._lastRandomPunch, Date.now())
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

  /** Whether a call to this peer's key arrives here. It is ignored like a stranger's, so no connection is made. */
  async #reachesItself(): Promise<boolean> {
    const arrived = new Promise<boolean>((resolve) => {
      this.#selfCall.arrived = () => resolve(true)
    })
    const stream = this.#dht.connect(this.#keys.publicKey, {
      keyPair: this.#selfCall.keys,
      localConnection: false,
    })
    stream.on('error', () => {})
    return Promise.race([arrived, pause(SELF_CALL_MS.wait, false, { ref: false })]).finally(() =>
      stream.destroy(),
    )
  }

  /** What is wrong with this machine's way to the DHT, if anything. */
  async #whyCutOff(): Promise<Cause | null> {
    const answers = async (size: number) => {
      const nodes = this.#dht.toArray({ limit: MIN_NODES })
      return Promise.any(nodes.map((node) => this.#dht.ping(node, { size }))).then(
        () => true,
        () => false,
      )
    }
    const answersLarge = () => answers(MIN_PACKET_BYTES - PING_HEADER_BYTES)
    this.#passesLargePackets = this.#dht.nodes.length >= MIN_NODES && (await answersLarge())
    if (this.#passesLargePackets) return null
    // A query drops the nodes that do not answer, and begins at the bootstrap nodes if no others are known.
    await this.#dht
      .lookup(this.#keys.publicKey)
      .finished()
      .catch(() => {})
    if (!(await answers(0))) return whySilent(this.#dht.bootstrapNodes)
    if (!(await answersLarge())) return (await answers(0)) ? causes.largePackets : causes.noDht
    return this.#dht.nodes.length < MIN_NODES ? causes.smallDht : null
  }

  async #explain(error: NodeJS.ErrnoException, canPunch: boolean): Promise<Error> {
    const { code = '' } = error
    const own = await this.#whyCutOff()
    // The DHT still has the record of a peer that has crashed, but nobody answers there.
    if (code === 'PEER_NOT_FOUND' || code === 'PEER_CONNECTION_FAILED')
      return failedFor(own === null || own === causes.smallDht ? causes.offline : own)
    if (own !== null) return failedFor(own)
    // Whichever side sees two randomizing routers first aborts, and the other is not told why.
    if (/ABORTED|DOUBLE_RANDOMIZED/.test(code) && !canPunch && this.#dht.randomized)
      return failedFor(causes.twoRandomizing)
    return failedFor(causes.noHole, code || messageOf(error))
  }
}
