// Downloads one content from several donors at once. The first donor to answer provides the list of chunks,
// which is checked against the content's name. Each chunk is verified on arrival: donors that send wrong ones
// are reported and dropped, and chunks that a donor fails to deliver are requested from others. Donors
// introduce peers that download the same content (fellows) to each other. Fellows exchange chunks and
// announce new ones, so that a chunk that reaches one of them soon reaches all.
import { setTimeout as pause } from 'node:timers/promises'
import type { Connection } from '@libp2p/interface'
import type { Hash, PeerId, RunId } from '../../base/ids.js'
import type { Address } from '../../protocol/core/messages.js'
import { type BulkName, type FetchOptions, hedgeMs } from '../../protocol/ports/mesh.js'
import type { BulkAnswer } from '../../protocol/wire/frames.js'
import { asError, messageOf } from '../errors.js'
import type { Budget } from '../flow/budget.js'
import type { Meter } from '../flow/meter.js'
import { ChunkBuffers } from './chunk-buffers.js'
import { ChunkList, ChunkSet } from './chunk-list.js'
import type { ChunkStore } from './chunk-store.js'
import { ChunkVerifier } from './chunk-verifier.js'
import { DonorStream, ProtocolViolation } from './donor-stream.js'
import { LocalContent } from './local-content.js'
import type { Offers } from './offers.js'
import { Schedule } from './schedule.js'

/** More than any model that the wire formats support. Donors that claim more are not believed. */
const MAX_BYTES = 2 ** 32
/** How many donors and fellows to download from at the same time. */
const MAX_STREAMS = 12
/** Fewer chunks than this are not worth another donor. */
const CHUNKS_PER_DONOR = 4
/** How long to wait before asking a busy donor again, and how often. */
const BUSY = { pauseMs: 1_000, times: 60 } as const
/** The same for a fellow that has yet to open its download. It does so only after this peer's answer. */
const OPENING = { pauseMs: 200, times: 10 } as const
/** How long nothing may arrive before the shares of fellows are requested here, and before giving up. */
const SILENCE_MS = { shares: 10_000, most: 45_000 } as const
/** How long a neighbour may take to connect and to hash its copy, before other clusters are asked all the same. */
const NEIGHBOURS_MS = 5_000
const TICK_MS = 500
/** What every peer fetches once and then keeps, so that a neighbour probably has it or is fetching it too. */
const KEPT_BY_ALL: readonly BulkName['kind'][] = ['base', 'corpus', 'held-out', 'tokenizer', 'replay']

type FoundAnswer = Extract<BulkAnswer, { found: true }>
type Refusal = Extract<BulkAnswer, { found: false }>

export interface DownloadParts {
  readonly self: PeerId
  readonly meter: Meter
  readonly budget: Budget
  readonly offers: Offers
  /** Connects to a peer, trying these addresses as well as the known ones. */
  readonly connect: (peer: PeerId, addresses: readonly string[]) => Promise<Connection>
  /** Whether data from this peer comes from another cluster. */
  readonly crosses: (peer: PeerId) => boolean
  /** Peers of this cluster, including some that are not connected yet. Never rejects. */
  readonly neighbours: () => Promise<readonly Address[]>
  readonly refused: (from: PeerId, what: string, reason: string) => void
}

/** Where the chunks are stored. */
interface ChunkDestination {
  readonly store: ChunkStore
  /** Called when all chunks are stored. */
  finish(): Promise<void>
  /** Called when there are no readers or writers left. */
  close(): Promise<void>
}

export type OpenStore = (list: ChunkList, options: FetchOptions) => Promise<ChunkDestination>

interface DownloadRequest {
  readonly run: RunId
  readonly name: BulkName
  readonly what: string
  readonly expected: Hash | null
  readonly donors: readonly PeerId[]
}

/** Created once a donor has answered. */
interface ActiveDownload {
  readonly list: ChunkList
  readonly destination: ChunkDestination
  readonly local: LocalContent
  readonly schedule: Schedule
  readonly buffers: ChunkBuffers
  readonly verifier: ChunkVerifier
  readonly stopSharing: () => void
}

export class Download {
  readonly #queue: PeerId[]
  readonly #streams = new Map<PeerId, DonorStream>()
  /** Donors and fellows that have been queued or asked. */
  readonly #known = new Set<PeerId>()
  /** Peers that have asked this one for the content, and so are about to offer it too. */
  readonly #downloaders = new Set<PeerId>()
  readonly #addresses = new Map<PeerId, readonly string[]>()
  readonly #failures: string[] = []
  /** Donors that were asked, and have yet to say what they hold. */
  readonly #unanswered = new Set<PeerId>()
  /** The neighbours; null until they are found. */
  #awaited: Set<PeerId> | null = null
  /** When donors in other clusters stop waiting for the neighbours; null if those were not asked. */
  #awaitedUntilMs: number | null = null
  #active = 0
  #opening: Promise<ActiveDownload> | null = null
  #current: ActiveDownload | null = null
  #lastArrivalMs = performance.now()
  /** How many of the needed chunks are still missing. */
  #missing = 0
  #isFinished = false
  readonly #done = Promise.withResolvers<void>()

  constructor(
    private readonly parts: DownloadParts,
    private readonly request: DownloadRequest,
    private readonly openStore: OpenStore,
    private readonly options: FetchOptions,
  ) {
    this.#queue = [...request.donors]
    for (const donor of request.donors) this.#known.add(donor)
    this.#done.promise.catch(() => {})
  }

  /** Resolves when the content is complete and stored. */
  async run(): Promise<void> {
    const ticks = setInterval(() => this.#tick(), TICK_MS)
    const hedge = setTimeout(() => this.#current === null && this.#startNextDonor(), hedgeMs)
    try {
      this.#startNextDonor()
      await this.#done.promise
      await this.#current?.destination.finish()
    } finally {
      clearInterval(ticks)
      clearTimeout(hedge)
      this.#isFinished = true
      for (const stream of this.#streams.values()) stream.end()
      this.#current?.stopSharing()
      this.#current?.local.end()
      this.#current?.verifier.end()
    }
  }

  fail(error: Error): void {
    this.#done.reject(error)
  }

  /** Called when another peer downloads this content, too. */
  addDownloader(content: Hash, peer: PeerId): void {
    if (this.#current?.list.name !== content) return
    this.#downloaders.add(peer)
    this.#addDonor(peer, [])
  }

  #addDonor(peer: PeerId, addresses: readonly string[]): void {
    if (peer === this.parts.self || this.#known.has(peer)) return
    this.#known.add(peer)
    this.#addresses.set(peer, addresses)
    this.#queue.push(peer)
    this.#startMoreDonors()
  }

  /** Brings in this cluster's peers before anything is requested from another. Their chunks are verified like all others. */
  async #askNeighbours({ count }: ChunkList): Promise<void> {
    const isWorthIt = KEPT_BY_ALL.includes(this.request.name.kind) && count > CHUNKS_PER_DONOR
    if (!isWorthIt || this.#awaitedUntilMs !== null) return
    this.#awaitedUntilMs = performance.now() + NEIGHBOURS_MS
    const neighbours = await this.parts.neighbours()
    for (const { peer, addresses } of neighbours) this.#addDonor(peer, addresses)
    this.#awaited = new Set(neighbours.map(({ peer }) => peer))
    for (const stream of this.#streams.values()) stream.pump()
  }

  #awaitsNeighbours(): boolean {
    if (performance.now() >= (this.#awaitedUntilMs ?? 0)) return false
    return this.#awaited === null || [...this.#awaited].some((peer) => this.#unanswered.has(peer))
  }

  /** Uses as many donors as are useful for the number of chunks. */
  #startMoreDonors(): void {
    const chunks = this.#current?.list.count ?? 1
    const useful = Math.min(MAX_STREAMS, Math.ceil(chunks / CHUNKS_PER_DONOR))
    while (!this.#isFinished && this.#active < useful && this.#queue.length > 0) this.#startNextDonor()
  }

  #startNextDonor(): void {
    const donor = this.#queue.shift()
    if (donor === undefined || this.#isFinished) return
    this.#active++
    this.#unanswered.add(donor)
    this.#downloadFrom(donor)
      .catch((error) => this.#donorFailed(donor, error))
      .finally(() => {
        this.#active--
        this.#unanswered.delete(donor)
        if (this.#isFinished) return
        if (this.#active === 0 && this.#queue.length === 0) {
          this.fail(new Error(this.#failures.join('; ')))
        } else if (this.#current === null) {
          this.#startNextDonor()
        } else {
          this.#startMoreDonors()
          for (const stream of this.#streams.values()) stream.pump()
        }
      })
  }

  async #downloadFrom(donor: PeerId): Promise<void> {
    const connection = await this.parts.connect(donor, this.#addresses.get(donor) ?? [])
    for (let times = 0; !this.#isFinished; times++) {
      const refusal = await this.#receiveFrom(donor, connection)
      if (refusal === null) return
      const retry = refusal.later ? BUSY : this.#downloaders.has(donor) ? OPENING : null
      if (retry === null || times >= retry.times)
        throw new Error(refusal.later ? 'it was busy the whole time' : refusal.reason)
      await pause(retry.pauseMs)
    }
  }

  #donorFailed(donor: PeerId, error: unknown): void {
    if (this.#isFinished) return
    // A peer that lacked the content may turn up again as a fellow, once it downloads the same.
    if (!(error instanceof ProtocolViolation)) this.#known.delete(donor)
    this.#failures.push(`${donor}: ${messageOf(error)}`)
    if (error instanceof ProtocolViolation) this.parts.refused(donor, this.request.what, error.message)
  }

  /** Downloads from a donor until everything is here. Returns its answer if it refuses, and otherwise null. */
  async #receiveFrom(donor: PeerId, connection: Connection): Promise<Refusal | null> {
    const { run, name, expected } = this.request
    const { meter, budget } = this.parts
    const content = this.#current?.list.name ?? expected
    const list = this.#current === null
    const stream = await DonorStream.open(connection, meter, budget)
    this.#streams.set(donor, stream)
    try {
      if (this.#isFinished) return null
      const answer = await stream.ask({ run, name, content, list }, this.options.atMost ?? MAX_BYTES)
      if (!answer.found) return answer
      const active = await this.#start(answer)
      if (this.#isFinished) return null
      this.#join(donor, answer, active)
      this.#downloaders.delete(donor)
      this.#unanswered.delete(donor)
      if (this.parts.crosses(donor)) void this.#askNeighbours(active.list)
      for (const fellow of answer.fellows) this.#addDonor(fellow.peer, fellow.addresses)
      this.#startMoreDonors()
      await stream.run({
        list: active.list,
        buffers: active.buffers,
        next: () => this.#next(donor, stream, active),
        arrived: (index, chunk) =>
          active.verifier.take(index, chunk, () => this.#arrived(donor, index, active)),
        waitForRoom: () => active.verifier.waitForRoom(),
        news: (held) => {
          for (const index of held) active.schedule.chunkGained(donor, index)
        },
      })
      if (!this.#isFinished) throw new Error('it ended before the download was complete')
      return null
    } finally {
      stream.end()
      this.#streams.delete(donor)
      this.#current?.schedule.removeDonor(donor)
    }
  }

  /** The first correct list of chunks is used for all donors. */
  async #start(answer: FoundAnswer): Promise<ActiveDownload> {
    const { expected } = this.request
    const { atMost = MAX_BYTES } = this.options
    if (answer.bytes > atMost)
      throw new ProtocolViolation(`it announces ${answer.bytes} bytes, but the limit is ${atMost}`)
    if (answer.chunks === null) {
      if (this.#opening === null) throw new ProtocolViolation('it omitted the list of chunks')
      return this.#opening
    }
    const list = listFrom(answer.bytes, answer.chunks)
    const wanted = expected ?? this.#current?.list.name ?? list.name
    if (list.name !== wanted)
      throw new ProtocolViolation(
        `its content is ${list.name.slice(0, 12)}..., not ${wanted.slice(0, 12)}...`,
      )
    this.#opening ??= this.#open(list)
    const active = await this.#opening
    if (active.list.name !== list.name) throw new Error('its content differs from that of the first donor')
    return active
  }

  async #open(list: ChunkList): Promise<ActiveDownload> {
    try {
      const { self, offers } = this.parts
      const destination = await this.openStore(list, this.options)
      const release = () => void destination.close().catch(() => {})
      const local = LocalContent.partial(list, destination.store, release)
      const settled = copyOf(local.held)
      const { from, to } = this.options.only ?? { from: 0, to: list.bytes }
      // Treat chunks outside of the requested range as present, so that they are never requested.
      for (let index = 0; index < list.count; index++)
        if (list.end(index) <= from || list.start(index) >= to) settled.add(index)
      this.#missing = list.count - settled.size
      const schedule = new Schedule(self, settled, Math.random)
      const buffers = new ChunkBuffers(list.chunkBytes)
      const verifier = new ChunkVerifier({
        local,
        store: destination.store,
        buffers,
        added: () => {
          this.#missing--
          this.#reportProgress()
        },
        failed: (error) => this.fail(error),
      })
      const stopSharing = offers.share(local)
      const active = { list, destination, local, schedule, buffers, verifier, stopSharing }
      this.#current = active
      this.#lastArrivalMs = performance.now()
      this.#reportProgress()
      return active
    } catch (error) {
      // A disk error: another donor would not help.
      this.fail(asError(error))
      throw error
    }
  }

  #join(donor: PeerId, answer: FoundAnswer, { list, schedule }: ActiveDownload): void {
    if (answer.bytes !== list.bytes)
      throw new ProtocolViolation(`it announces ${answer.bytes} bytes instead of ${list.bytes}`)
    const held = answer.held === null ? ChunkSet.all(list.count) : ChunkSet.from(list.count, answer.held)
    schedule.addDonor(donor, held, !this.parts.crosses(donor))
  }

  #next(donor: PeerId, stream: DonorStream, { list, schedule, verifier }: ActiveDownload): number | null {
    if (this.#isFinished || verifier.isFull) return null
    if (this.#awaitsNeighbours() && this.parts.crosses(donor)) return null
    for (const [peer, other] of this.#streams) {
      const rate = other.rate(list.chunkBytes)
      schedule.measured(peer, rate === null ? null : rate / list.chunkBytes)
    }
    const index = schedule.next(donor)
    if (index !== null) stream.asked(list.size(index))
    return index
  }

  /** The chunk is correct, so cancel the requests for it to other donors. */
  #arrived(donor: PeerId, index: number, { list, schedule }: ActiveDownload): void {
    this.#lastArrivalMs = performance.now()
    for (const other of schedule.arrived(index)) {
      if (other !== donor) this.#streams.get(other)?.drop(index, list.size(index))
    }
  }

  /** Reports progress, and finishes the download once everything is here. */
  #reportProgress(): void {
    const { bytes: all, chunkBytes } = (this.#current as ActiveDownload).list
    const { from, to } = this.options.only ?? { from: 0, to: all }
    const total = to - from
    // The last chunk may be shorter.
    const bytes = this.#missing === 0 ? total : Math.max(0, total - this.#missing * chunkBytes)
    this.options.progress?.({ bytes, total, donors: this.#streams.size })
    if (this.#missing === 0) this.#done.resolve()
  }

  /** Requests overdue chunks from other donors, and fails the download if nothing arrives any more. */
  #tick(): void {
    const silentMs = performance.now() - this.#lastArrivalMs
    if (this.#current === null) return
    const { schedule } = this.#current
    if (silentMs > SILENCE_MS.shares && schedule.isIdle) schedule.giveUpShares()
    if (silentMs > SILENCE_MS.most) {
      return this.fail(new Error(['no data arrived for too long', ...this.#failures].join('; ')))
    }
    for (const stream of this.#streams.values()) stream.pump()
  }
}

function listFrom(bytes: number, packed: Uint8Array): ChunkList {
  try {
    return ChunkList.from(bytes, packed)
  } catch (error) {
    throw new ProtocolViolation(messageOf(error))
  }
}

const copyOf = (set: ChunkSet): ChunkSet => ChunkSet.from(set.count, set.packed())
