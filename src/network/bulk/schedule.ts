// Decides which chunk to request from which donor, without a network or a clock.
// Each donor is asked for the chunk that the fewest others hold, so that peers downloading the same content
// soon have different chunks to exchange.
// Donors in other clusters are asked only for chunks that no donor in this cluster holds. The peers of this
// cluster that download the content (fellows) divide these chunks among themselves: chunk number modulo the
// number of peers, in the order of their ids. Each chunk thus crosses the slow link once and then spreads
// within the cluster.
// Towards the end, a chunk requested from a slow donor is also requested from one that would deliver it in
// less than half the time. Such duplicates are rare.
import type { PeerId } from '../../base/ids.js'
import { shuffled } from '../shuffled.js'
import type { ChunkSet } from './chunk-list.js'

/** Limit on duplicate requests: a fixed number plus a share of all chunks. */
const DUPLICATES = { least: 2, share: 0.03 } as const

interface Donor {
  readonly held: ChunkSet
  readonly isNear: boolean
  /** Whether the donor is still downloading the content itself. */
  readonly isFellow: boolean
  /** Chunks requested from this donor that have not arrived, in the order of the requests. */
  readonly asked: number[]
  /** Chunks per second; null if unknown. */
  rate: number | null
}

export class Schedule {
  readonly #held: ChunkSet
  readonly #donors = new Map<PeerId, Donor>()
  /** For each chunk, the donors that it was requested from. */
  readonly #askers: Set<PeerId>[]
  /** For each chunk, how many donors hold it. */
  readonly #holders: number[]
  /**
   * The order in which equally rare chunks are requested. Each peer has its own, so that they start with
   * different chunks.
   */
  readonly #order: readonly number[]
  #duplicates = 0
  #shares = true

  /**
   * @param held the chunks that are already here; updated by `arrived`
   * @param random in [0, 1), for the order
   */
  constructor(
    private readonly self: PeerId,
    held: ChunkSet,
    random: () => number,
  ) {
    this.#held = held
    this.#askers = Array.from({ length: held.count }, () => new Set())
    this.#holders = new Array<number>(held.count).fill(0)
    this.#order = shuffled(this.#holders.keys(), random)
  }

  get isComplete(): boolean {
    return this.#held.isFull
  }

  /** Whether no requests are pending. */
  get isIdle(): boolean {
    for (const { asked } of this.#donors.values()) if (asked.length > 0) return false
    return true
  }

  addDonor(peer: PeerId, held: ChunkSet, isNear: boolean): void {
    this.removeDonor(peer)
    this.#donors.set(peer, { held, isNear, isFellow: !held.isFull, asked: [], rate: null })
    for (let index = 0; index < held.count; index++) if (held.has(index)) this.#holders[index]++
  }

  /** Removes a donor. Its pending chunks will be requested from others. */
  removeDonor(peer: PeerId): void {
    const donor = this.#donors.get(peer)
    if (donor === undefined) return
    this.#donors.delete(peer)
    for (const index of donor.asked) this.#askers[index].delete(peer)
    for (let index = 0; index < donor.held.count; index++) if (donor.held.has(index)) this.#holders[index]--
  }

  /** A donor has obtained another chunk. */
  chunkGained(peer: PeerId, index: number): void {
    const donor = this.#donors.get(peer)
    if (donor === undefined || index >= donor.held.count || donor.held.has(index)) return
    donor.held.add(index)
    this.#holders[index]++
  }

  /** Updates a donor's rate in chunks per second; null if unknown. */
  measured(peer: PeerId, rate: number | null): void {
    const donor = this.#donors.get(peer)
    if (donor !== undefined) donor.rate = rate
  }

  /**
   * Called when a fellow does not deliver its share. From now on this peer requests all missing chunks from
   * other clusters itself.
   */
  giveUpShares(): void {
    this.#shares = false
  }

  /** The next chunk to request from a donor; null for none. It is recorded as requested. */
  next(peer: PeerId): number | null {
    const donor = this.#donors.get(peer)
    if (donor === undefined) return null
    const index = this.#rarest(donor) ?? this.#duplicate(peer, donor)
    if (index === null) return null
    if (this.#askers[index].size > 0) this.#duplicates++
    this.#askers[index].add(peer)
    donor.asked.push(index)
    return index
  }

  /**
   * Records a chunk that has arrived.
   * @returns the other donors that it was requested from, to cancel those requests
   */
  arrived(index: number): readonly PeerId[] {
    this.#held.add(index)
    const askers = [...this.#askers[index]]
    for (const peer of askers) this.#withdraw(peer, index)
    return askers
  }

  /** Forgets a request to a donor. */
  #withdraw(peer: PeerId, index: number): void {
    this.#askers[index].delete(peer)
    const asked = this.#donors.get(peer)?.asked ?? []
    const at = asked.indexOf(index)
    if (at >= 0) asked.splice(at, 1)
  }

  #rarest(donor: Donor): number | null {
    let best: number | null = null
    const owners = donor.isNear ? null : this.#owners()
    for (const index of this.#order) {
      if (this.#held.has(index) || this.#askers[index].size > 0 || !donor.held.has(index)) continue
      if (owners !== null && !this.#mayCross(index, owners)) continue
      if (best === null || this.#holders[index] < this.#holders[best]) best = index
    }
    return best
  }

  #mayCross(index: number, owners: readonly PeerId[]): boolean {
    for (const { isNear, held } of this.#donors.values()) if (isNear && held.has(index)) return false
    return !this.#shares || owners[index % owners.length] === this.self
  }

  /** The peers of this cluster that download the content, including this one. */
  #owners(): readonly PeerId[] {
    const fellows = [...this.#donors].filter(([, { isNear, isFellow }]) => isNear && isFellow)
    return [this.self, ...fellows.map(([peer]) => peer)].sort()
  }

  /**
   * Of the chunks requested from a single donor, the one expected last, provided that this donor would
   * deliver it in half the time.
   */
  #duplicate(peer: PeerId, donor: Donor): number | null {
    if (donor.rate === null) return null
    if (this.#duplicates >= DUPLICATES.least + DUPLICATES.share * this.#held.count) return null
    const mineIn = (donor.asked.length + 1) / donor.rate
    let best: number | null = null
    let latest = 2 * mineIn
    for (const [other, { asked, rate, isNear }] of this.#donors) {
      // A chunk that is coming from this cluster should not cross the link as well.
      if (other === peer || (isNear && !donor.isNear)) continue
      for (const [position, index] of asked.entries()) {
        if (this.#askers[index].size > 1 || !donor.held.has(index)) continue
        const theirsIn = (position + 1) / (rate ?? Number.MIN_VALUE)
        if (theirsIn <= latest) continue
        best = index
        latest = theirsIn
      }
    }
    return best
  }
}
