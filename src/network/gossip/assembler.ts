// Reassembles contributions from gossiped chunks, which may arrive in any order, and reports those with
// missing chunks.
import { EventEmitter } from 'node:events'
import { splitIntoChunks } from '../../base/content.js'
import type { Hash, PeerId } from '../../base/ids.js'
import { sha256 } from '../../base/node/sha256.js'
import type { Manifest } from '../../protocol/core/messages.js'
import { Assembly, chunkLayoutProblem, fitsGossip } from '../../protocol/wire/chunks.js'
import type { ChunkFrame } from '../../protocol/wire/frames.js'

/**
 * A contribution is given up if no chunk arrives for `gaps` times the usual interval between chunks. The
 * lower bound allows for a busy publisher, the upper one for a link of 17 kB/s. Until two chunks have arrived
 * the interval is unknown.
 */
const QUIET = { gaps: 16, leastMs: 1_000, mostMs: 15_000, unknownMs: 5_000 } as const
/**
 * The timeout is split into this many checks. If this process was suspended, only one of them is due when it
 * wakes up, and everything that arrived in the meantime is read before the next.
 */
const CHECKS = 4
/** Contributions reassembled at the same time per author. One more evicts the oldest. */
const MAX_OPEN_PER_AUTHOR = 4
/** Chunks kept for an author whose manifest has not arrived yet. Only a few ever overtake it. */
const MAX_EARLY_CHUNKS = 16
/** Finished payloads to remember, so that late chunks are ignored. */
const REMEMBERED = 256

interface Open {
  readonly manifest: Manifest
  readonly assembly: Assembly
  lastMs: number
  /** The usual interval between chunks: a decaying maximum, in ms. */
  gapMs: number | null
  timer: NodeJS.Timeout | undefined
}

interface Author {
  readonly open: Map<Hash, Open>
  early: ChunkFrame[]
}

interface Events {
  complete: [author: PeerId, manifest: Manifest, payload: Uint8Array]
  incomplete: [author: PeerId, manifest: Manifest]
  refused: [author: PeerId, what: string, reason: string]
}

/** Reassembles contributions, keeping those of different authors apart. */
export class Assembler extends EventEmitter<Events> {
  readonly #authors = new Map<PeerId, Author>()
  readonly #settled = new Set<string>()
  #closed = false

  /** @param fits whether a contribution can have this shape and size. No memory is reserved for any other. */
  constructor(private readonly fits: (manifest: Manifest) => boolean) {
    super()
  }

  /** Whether a payload has been announced and is still being received. */
  arriving(payload: Hash): boolean {
    return [...this.#authors.values()].some(({ open }) => open.has(payload))
  }

  begin(author: PeerId, manifest: Manifest): void {
    // Gossip still arrives while a peer sends its last messages.
    if (this.#closed) return
    const { open, early } = this.#author(author)
    if (open.has(manifest.payload)) return
    const flaw = chunkLayoutProblem(manifest, sha256)
    if (flaw !== null) {
      this.emit('refused', author, 'manifest', flaw)
      return
    }
    if (!fitsGossip(manifest) || !this.fits(manifest)) {
      this.#settled.add(key(author, manifest.payload))
      this.emit('incomplete', author, manifest)
      return
    }
    // It was published again, for example after a restart, so its chunks will arrive again.
    this.#settled.delete(key(author, manifest.payload))
    if (open.size >= MAX_OPEN_PER_AUTHOR) this.#giveUp(author, open.values().next().value as Open)
    const entry: Open = {
      manifest,
      assembly: new Assembly(manifest, sha256),
      lastMs: performance.now(),
      gapMs: null,
      timer: undefined,
    }
    open.set(manifest.payload, entry)
    this.#restartTimeout(author, entry)
    this.#author(author).early = early.filter((chunk) => chunk.payload !== manifest.payload)
    for (const chunk of early) if (chunk.payload === manifest.payload) this.chunk(author, chunk)
  }

  chunk(author: PeerId, chunk: ChunkFrame): void {
    if (this.#settled.has(key(author, chunk.payload))) return
    const { open, early } = this.#author(author)
    const entry = open.get(chunk.payload)
    if (entry === undefined) {
      if (early.length < MAX_EARLY_CHUNKS) early.push({ ...chunk, bytes: chunk.bytes.slice() })
      return
    }
    for (const [i, bytes] of splitIntoChunks(chunk.bytes, entry.manifest.chunkBytes).entries()) {
      const acceptance = entry.assembly.accept(chunk.index + i, bytes)
      if (acceptance === 'stored') this.#stored(author, entry)
      else if (acceptance !== 'duplicate')
        this.emit('refused', author, `chunk ${chunk.index + i} of ${entry.manifest.assignment}`, acceptance)
    }
  }

  close(): void {
    this.#closed = true
    for (const { open } of this.#authors.values()) {
      for (const { timer } of open.values()) clearInterval(timer)
    }
    this.#authors.clear()
    this.removeAllListeners()
  }

  #author(author: PeerId): Author {
    return this.#authors.getOrInsertComputed(author, () => ({ open: new Map(), early: [] }))
  }

  #stored(author: PeerId, entry: Open): void {
    const nowMs = performance.now()
    entry.gapMs = Math.max(nowMs - entry.lastMs, (entry.gapMs ?? 0) * 0.9)
    entry.lastMs = nowMs
    if (entry.assembly.complete) this.#complete(author, entry)
    else this.#restartTimeout(author, entry)
  }

  #complete(author: PeerId, entry: Open): void {
    this.#settle(author, entry)
    this.emit('complete', author, entry.manifest, entry.assembly.payload())
  }

  #restartTimeout(author: PeerId, entry: Open): void {
    clearInterval(entry.timer)
    const usualMs = entry.gapMs === null ? QUIET.unknownMs : QUIET.gaps * entry.gapMs
    const quietMs = Math.min(QUIET.mostMs, Math.max(QUIET.leastMs, usualMs))
    let checks = CHECKS
    entry.timer = setInterval(() => --checks === 0 && this.#giveUp(author, entry), quietMs / CHECKS)
  }

  #giveUp(author: PeerId, entry: Open): void {
    this.#settle(author, entry)
    this.emit('incomplete', author, entry.manifest)
  }

  #settle(author: PeerId, entry: Open): void {
    clearInterval(entry.timer)
    this.#author(author).open.delete(entry.manifest.payload)
    this.#settled.add(key(author, entry.manifest.payload))
    for (const oldest of this.#settled) {
      if (this.#settled.size <= REMEMBERED) break
      this.#settled.delete(oldest)
    }
  }
}

const key = (author: PeerId, payload: Hash): string => `${author} ${payload}`
