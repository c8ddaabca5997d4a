// The sending side of bulk transfers. A donor tells what it holds, then sends the requested chunks one after
// another, within the receiver's budget. It never sends anything that was not requested. Content that is
// still being downloaded is offered chunk by chunk as it arrives, and peers downloading the same content are
// introduced to each other, which spreads the load over all of them.
import type { Connection, Stream } from '@libp2p/interface'
import * as lengthPrefixed from 'it-length-prefixed'
import { Uint8ArrayList } from 'uint8arraylist'
import { type Hash, type PeerId, peerId } from '../../base/ids.js'
import { clamp, sum } from '../../base/statistics.js'
import { CONTROL_CAP_BYTES, decode, encode, MalformedMessage } from '../../protocol/wire/codec.js'
import {
  type BulkAnswer,
  type BulkRequest,
  bulkRequestSchema,
  bulkWantsSchema,
  MAX_OTHER_DOWNLOADERS,
} from '../../protocol/wire/frames.js'
import { asError } from '../errors.js'
import type { Budget } from '../flow/budget.js'
import type { Meter } from '../flow/meter.js'
import { sink, source, waitForRoom } from '../flow/streams.js'
import type { CurrentRun } from '../joined-run.js'
import type { LocalContent } from './local-content.js'
import type { Offers } from './offers.js'

export const BULK_PROTOCOL = '/skein/bulk/2'
/** Streams per peer: enough to download theta, a snapshot and a payload at the same time. */
export const BULK_STREAMS = 3
/**
 * Uploads to all peers together. Further peers are asked to try again later, and meanwhile download from
 * others.
 */
const MAX_UPLOADS = 24
/** Size of a frame: large enough for throughput, but small enough on slow paths to stay within the budget. */
export const PIECE_BYTES = { least: 4 * 1024, most: 256 * 1024 } as const
/** The first byte of every frame after the donor's answer. */
export const NEWS = 0
export const PIECE = 1
/** The frame's type and the chunk index. */
export const PIECE_HEADER_BYTES = 3

export interface DonorParts {
  readonly meter: Meter
  readonly budget: Budget
  readonly offers: Offers
  readonly run: CurrentRun
  /** Where a peer can be reached, to tell others that download the same content. */
  readonly addressesOf: (peer: PeerId) => readonly string[]
  /** Called when a peer starts to download this content, and so will soon have some of it to offer. */
  readonly downloadStarted: (content: Hash, by: PeerId) => void
  readonly malformed: (from: PeerId, error: unknown) => void
}

export class Donor {
  readonly #receivers = new Map<Hash, Set<PeerId>>()
  readonly #streams = new Map<PeerId, number>()

  constructor(private readonly parts: DonorParts) {}

  readonly handle = async (stream: Stream, connection: Connection): Promise<void> => {
    const from = peerId(connection.remotePeer.toString())
    this.parts.meter.attach(stream, from, 'bulk')
    const frames = lengthPrefixed.decode(source(stream), { maxDataLength: CONTROL_CAP_BYTES })
    try {
      const first = await frames.next()
      if (first.done) throw new Error('the stream ended before a request arrived')
      const request = decode(first.value.subarray(), bulkRequestSchema, CONTROL_CAP_BYTES)
      await this.#serve(stream, frames, from, request)
      await waitForRoom(stream, 0)
      await stream.close()
    } catch (error) {
      if (error instanceof MalformedMessage) this.parts.malformed(from, error)
      stream.abort(asError(error))
    }
  }

  async #serve(
    stream: Stream,
    frames: AsyncGenerator<Uint8ArrayList>,
    from: PeerId,
    request: BulkRequest,
  ): Promise<void> {
    const { run, offers, downloadStarted } = this.parts
    const answer = (what: BulkAnswer) => sink(stream)([lengthPrefixed.encode.single(encode(what))])
    if (request.run !== run.id) {
      const reason = `it is in ${run.id === null ? 'no run yet' : `run ${run.id}`}, not in run ${request.run}`
      return answer({ found: false, reason, later: false })
    }
    const release = this.#admit(from)
    if (release === null)
      return answer({ found: false, reason: 'it is busy with other uploads', later: true })
    try {
      // Hashing a large model takes longer than a receiver waits in silence, so empty frames precede the answer.
      const found = await offers.find(request.name, request.content, () => {
        // If the stream has broken, sending the answer fails too.
        sink(stream)([lengthPrefixed.encode.single(new Uint8Array())]).catch(() => {})
      })
      if (found === null)
        return await answer({ found: false, reason: 'it does not hold this content', later: false })
      const { local, release } = found
      const { name, bytes } = local.list
      const receivers = this.#receivers.getOrInsert(name, new Set())
      const fellows = this.#fellows(receivers, from)
      receivers.add(from)
      try {
        const upload = new Upload(local, stream, this.parts.budget, from)
        await answer({
          found: true,
          bytes,
          chunks: request.list ? local.list.packed() : null,
          held: local.held.isFull ? null : local.held.packed(),
          fellows,
        })
        downloadStarted(name, from)
        await upload.run(frames)
      } finally {
        receivers.delete(from)
        if (receivers.size === 0) this.#receivers.delete(name)
        release()
      }
    } finally {
      release()
    }
  }

  /** Null if there are too many uploads already. */
  #admit(from: PeerId): (() => void) | null {
    const streams = this.#streams
    const own = streams.get(from) ?? 0
    if (sum(streams.values()) >= MAX_UPLOADS || own >= BULK_STREAMS) return null
    streams.set(from, own + 1)
    return () => {
      const left = (streams.get(from) ?? 1) - 1
      if (left > 0) streams.set(from, left)
      else streams.delete(from)
    }
  }

  #fellows(receivers: ReadonlySet<PeerId>, from: PeerId): Extract<BulkAnswer, { found: true }>['fellows'] {
    return [...receivers]
      .filter((peer) => peer !== from)
      .slice(-MAX_OTHER_DOWNLOADERS)
      .map((peer) => ({ peer, addresses: this.parts.addressesOf(peer) }))
  }
}

/** An upload on one stream: the chunks requested, and news of those that have become available. */
class Upload {
  readonly #wanted: number[] = []
  #news: number[] = []
  #ended = false
  #failure: unknown = null
  #wake: (() => void) | null = null

  constructor(
    private readonly local: LocalContent,
    private readonly stream: Stream,
    private readonly budget: Budget,
    private readonly receiver: PeerId,
  ) {
    if (local.held.isFull) return
    local.on('added', this.#added)
  }

  /** Resolves when the receiver closes the stream. */
  async run(frames: AsyncGenerator<Uint8ArrayList>): Promise<void> {
    this.stream.addEventListener('close', this.#end)
    const reading = this.#read(frames)
    try {
      await this.#write()
    } finally {
      this.stream.removeEventListener('close', this.#end)
      this.local.off('added', this.#added)
    }
    await reading
  }

  readonly #added = (index: number): void => {
    this.#news.push(index)
    this.#wake?.()
  }

  readonly #end = (): void => {
    this.#ended = true
    this.#wake?.()
  }

  async #read(frames: AsyncGenerator<Uint8ArrayList>): Promise<void> {
    try {
      for await (const frame of frames) {
        const { want, drop } = decode(frame.subarray(), bulkWantsSchema, CONTROL_CAP_BYTES)
        for (const index of drop) {
          const at = this.#wanted.indexOf(index)
          if (at >= 0) this.#wanted.splice(at, 1)
        }
        const { held } = this.local
        const unavailable = want.find((index) => index >= held.count || !held.has(index))
        if (unavailable !== undefined)
          throw new MalformedMessage(`it requested chunk ${unavailable}, which is not available here`)
        this.#wanted.push(...want.filter((index) => !this.#wanted.includes(index)))
        this.#wake?.()
      }
    } catch (error) {
      this.#failure = error
    } finally {
      this.#end()
    }
  }

  async #write(): Promise<void> {
    const { stream } = this
    while (!this.#ended) {
      const index = this.#news.length > 0 ? undefined : this.#wanted.shift()
      if (this.#news.length > 0) {
        const held = this.#news.splice(0)
        send(stream, new Uint8ArrayList(Uint8Array.of(NEWS), encode({ held })))
        await waitForRoom(stream)
      } else if (index !== undefined) {
        await this.#sendChunk(index)
      } else {
        await new Promise<void>((resolve) => {
          this.#wake = resolve
        })
        this.#wake = null
      }
    }
    if (this.#failure !== null) throw this.#failure
  }

  async #sendChunk(index: number): Promise<void> {
    const bytes = await this.local.read(index)
    const header = Uint8Array.of(PIECE, index >> 8, index & 255)
    for (let at = 0; at < bytes.byteLength && !this.#ended;) {
      await this.budget.waitForRoom(this.receiver)
      const piece = clamp(Math.floor(this.budget.of(this.receiver) / 8), PIECE_BYTES.least, PIECE_BYTES.most)
      const length = Math.min(bytes.byteLength - at, piece)
      send(this.stream, new Uint8ArrayList(header, bytes.subarray(at, at + length)))
      await waitForRoom(this.stream)
      at += length
    }
  }
}

function send(stream: Stream, frame: Uint8ArrayList): void {
  if (stream.writeStatus !== 'writable') throw new Error(`the stream is ${stream.status}`)
  stream.send(lengthPrefixed.encode.single(frame))
}
