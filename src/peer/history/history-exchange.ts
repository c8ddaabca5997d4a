// Keeps the history in a run folder up to date with that of other machines, and serves it to them.

import { setTimeout as pause } from 'node:timers/promises'
import type { PeerId, RunId } from '../../base/ids.js'
import { clamp } from '../../base/statistics.js'
import type { Mesh } from '../../protocol/ports/mesh.js'
import { nextPiece, savePiece, sizesIn } from './history-files.js'

const TICK_MS = 100

/** The leader is asked this often. For another replica, the pause doubles whenever it has nothing new. */
const pauseMs = { least: 3_000, most: 30_000 }
/** On a busy link, a pause is this many times as long as the copy before it, so that updates come first. */
const pausePerCopy = 20

/** How long the leader may take for its last samples at the end, and the others for fetching them. */
const patienceMs = { leader: 600_000, others: 20_000 }

export interface Donors {
  /** Who has the end of the run before this peer; null if it leads, or knows no leader. */
  readonly leader: PeerId | null
  readonly replicas: readonly PeerId[]
}

export interface ExchangeParts {
  readonly run: RunId
  readonly folder: string
  readonly mesh: Pick<Mesh, 'askHistory' | 'tellHistory' | 'peers'>
  readonly donors: () => Donors
  /** Whether a peer has the same run folder. */
  readonly isLocal: (peer: PeerId) => boolean
  readonly onFailure: (error: unknown) => void
}

type Outcome = 'new' | 'same' | 'final' | 'failed'

export class HistoryExchange {
  readonly #timer = setInterval(() => void this.#tick(), 5 * TICK_MS).unref()
  readonly #asked = new Map<PeerId, { readonly at: number; readonly pauseMs: number }>()
  /** Those who follow this peer, until they have the final history. */
  readonly #readers = new Set<PeerId>()
  #leader: PeerId | null = null
  #isCopying = false
  #isFinal = false
  #isClosed = false
  #saving: Promise<unknown> = Promise.resolve()

  constructor(private readonly parts: ExchangeParts) {
    parts.mesh.tellHistory(async (from, { run, sizes, follows }) => {
      if (run !== parts.run) throw new Error('this peer is in another run')
      const isFinal = this.#isFinal
      const next = await nextPiece(parts.folder, sizes)
      this.#readers[!follows || (isFinal && next.piece === null) ? 'delete' : 'add'](from)
      return { ...next, isFinal }
    })
  }

  /**
   * At the end of the run, gets the rest of the history and waits until those who copy from here have it too.
   *
   * @param expected peers that will ask, even if they have not yet
   * @param sampler the follower that writes the final samples in place of a slow leader, which waits for them
   */
  async finish(expected: readonly PeerId[], sampler: PeerId | 'self' | null = null): Promise<void> {
    const { donors, isLocal } = this.parts
    const { leader, replicas } = donors()
    for (const peer of expected) this.#readers.add(peer)
    const hasReaders = () => this.#remote([...this.#readers]).length > 0
    if (sampler === 'self') this.#isFinal = true
    else if (sampler !== null && leader === null) await this.#copyUntilFinal(sampler)
    // A leader in this folder writes the end here by itself.
    if (leader !== null && (!isLocal(leader) || hasReaders())) await this.#copyUntilFinal(leader)
    await Promise.all(this.#remote(replicas).map((peer) => this.#copy(peer)))
    this.#isFinal = true
    await this.#until(patienceMs.others, async () => !hasReaders())
  }

  async close(): Promise<void> {
    this.#isClosed = true
    clearInterval(this.#timer)
    await this.#saving
  }

  #copyUntilFinal(peer: PeerId): Promise<void> {
    let failures = 0
    return this.#until(patienceMs.leader, async () => {
      const outcome = await this.#copy(peer)
      failures = outcome === 'failed' ? failures + 1 : 0
      return outcome === 'final' || failures === 2
    })
  }

  async #until(ms: number, isDone: () => Promise<boolean>): Promise<void> {
    const began = performance.now()
    const waited = () => performance.now() - began
    while (!this.#isClosed && !(await isDone()) && waited() < ms)
      await pause(Math.min(1_000, TICK_MS + waited() / 10))
  }

  #remote(peers: readonly PeerId[]): readonly PeerId[] {
    const connected = this.parts.mesh.peers()
    return [...new Set(peers)].filter((peer) => connected.includes(peer) && !this.parts.isLocal(peer))
  }

  /** One donor at a time, so that no piece travels twice. */
  async #tick(): Promise<void> {
    if (this.#isCopying) return
    this.#isCopying = true
    const { leader, replicas } = this.parts.donors()
    if (leader !== this.#leader) this.#asked.clear()
    this.#leader = leader
    for (const peer of this.#remote(leader === null ? replicas : [leader, ...replicas])) {
      const before = this.#asked.get(peer)
      if (before !== undefined && performance.now() < before.at + before.pauseMs) continue
      const beganAt = performance.now()
      const outcome = await this.#copy(peer)
      const at = performance.now()
      const isQuiet = before !== undefined && peer !== leader && outcome !== 'new'
      const next = isQuiet ? 2 * before.pauseMs : pausePerCopy * (at - beganAt)
      this.#asked.set(peer, { at, pauseMs: clamp(next, pauseMs.least, pauseMs.most) })
    }
    this.#isCopying = false
  }

  async #copy(peer: PeerId): Promise<Outcome> {
    const { run, folder, mesh, donors, onFailure } = this.parts
    const follows = peer === donors().leader
    try {
      while (!this.#isClosed) {
        const sizes = await sizesIn(folder)
        // The donor may just have left. It is asked again if it returns.
        const answer = await mesh.askHistory(peer, { run, sizes, follows }).catch(() => null)
        if (answer === null || this.#isClosed) break
        if (answer.piece === null) return answer.isFinal ? 'final' : 'same'
        const saved = savePiece(folder, sizes, answer.piece)
        this.#saving = Promise.allSettled([this.#saving, saved]).then(() => {})
        await saved
        // One more request tells a donor that has finished that it may leave.
        if (!answer.hasMore && !answer.isFinal) return 'new'
      }
    } catch (error) {
      onFailure(error)
    }
    return 'failed'
  }
}
