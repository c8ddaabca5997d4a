// Reads many texts with a common start side by side, a token of each at a time. One text alone would take nearly as
// long, since most of its time goes into fetching the weights.
import type { BaseSession, Engine } from '../engine.js'

export const LANES = 32
/** The maximum number of texts read at once. More would hardly be faster. */
const MAX_LANES = 128
/** A distance beyond every context. */
export const UNSEEN = 1e9

/** What the base expects next in one lane. */
export type Prediction = Awaited<ReturnType<BaseSession['read']>>

/**
 * How many of these texts to read side by side. Further lanes use only memory that is planned for the run, but that a
 * peer does not need before its first round. Free memory plays no part, so that a run can be repeated.
 */
export function laneCount(
  { slotBytes, memory }: Pick<Engine, 'slotBytes' | 'memory'>,
  texts: number,
  length: number,
): number {
  if (slotBytes === undefined || memory === undefined) return LANES
  const { state = 0, exchange = 0, validation = 0, base = 0 } = memory
  const fitting = Math.floor((state + exchange + validation + base) / (slotBytes * length))
  const turns = Math.ceil(texts / Math.min(MAX_LANES, Math.max(LANES, fitting)))
  return Math.max(LANES, Math.ceil(texts / turns))
}

export class Lanes {
  private constructor(
    private readonly session: BaseSession,
    /** The start's tokens take the first slots. The lanes then take turns. */
    private readonly start: readonly number[],
    private readonly slots: number,
    private readonly count: number,
  ) {}

  /** @param length most tokens that a lane reads after `start` */
  static async with<Result>(
    engine: Engine,
    start: readonly number[],
    length: number,
    work: (lanes: Lanes) => Promise<Result>,
    count = LANES,
  ): Promise<Result> {
    if (engine.readBase === undefined) throw new Error('it cannot read a frozen base')
    const slots = start.length + count * length
    const session = await engine.readBase(count, slots, start.length)
    try {
      const lanes = new Lanes(session, start, slots, count)
      for (let at = 0; at < start.length; at += count) await lanes.#read(start.slice(at, at + count), at)
      return await work(lanes)
    } finally {
      session.dispose()
    }
  }

  /** Reads the token of each lane with this index after the start. Index 0 begins new texts. */
  async read(tokens: readonly number[], index: number): Promise<Prediction[]> {
    const { count } = this
    const { logits, means } = await this.#read(tokens, this.start.length + index * count)
    const ofLane = (all: Float32Array, lane: number) =>
      all.subarray((lane * all.length) / count, ((lane + 1) * all.length) / count)
    return tokens.map((_, lane) => ({ logits: ofLane(logits, lane), means: ofLane(means, lane) }))
  }

  #read(given: readonly number[], at: number): Promise<Prediction> {
    const { count } = this
    const shared = this.start.length
    const placeOf = (slot: number) => (slot < shared ? slot : shared + Math.floor((slot - shared) / count))
    const width = this.slots + count
    const distances = new Float32Array(count * width).fill(UNSEEN)
    for (let own = at; own < at + count; own++)
      for (let slot = 0; slot <= own; slot++) {
        if (slot >= shared && (own - slot) % count !== 0) continue
        const column = slot < at ? slot : this.slots + slot - at
        distances[(own - at) * width + column] = placeOf(own) - placeOf(slot)
      }
    const tokens = Int32Array.from({ length: count }, (_, lane) => given[lane] ?? 0)
    return this.session.read({ tokens, places: tokens.map((_, lane) => placeOf(at + lane)), distances, at })
  }
}
