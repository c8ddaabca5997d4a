// The vectors of the broadcast: the leader makes and serves them, and a worker computes them from deltas.

import type { Hash, Version } from '../../base/ids.js'
import { ContentHasher } from '../../base/node/content-name.js'
import { inSlices } from '../../base/slices.js'
import { sliceOf, type Vector, whileKept } from '../../base/vectors.js'
import type { EffectOf } from '../../protocol/core/events.js'
import type { Link } from '../../protocol/core/ledger/broadcast.js'
import { deltasKept } from '../../protocol/core/ledger/broadcast.js'
import type { BulkContent, Fetched } from '../../protocol/ports/mesh.js'
import { type Codec, type CodecName, codecNamed } from '../../protocol/vectors/codec.js'
import { fp32 } from '../../protocol/vectors/fp32.js'
import { bytesUnder, firstNonFinite } from '../../protocol/vectors/vector.js'
import { decoded, NamedRoom, type NewRoom, release } from './contents.js'
import type { Dispatch } from './driver.js'
import { reasonOf } from './reason.js'
import { heldAt } from './rounds.js'
import { Shelf } from './shelf.js'
import type { World } from './world.js'

/** A worker asks as soon as it is assigned, and a transfer that has begun keeps its content. */
const wholesKept = 3

export interface BroadcastTools {
  /** All codecs, as the way down need not use those of the way up. */
  readonly codecs: ReadonlyMap<CodecName, Codec>
  readonly newRoom: NewRoom
  readonly world: Pick<World, 'yieldToEventLoop'>
}

export interface BroadcastParts extends BroadcastTools {
  readonly theta: (version: Version) => Promise<Vector | undefined>
  readonly dispatch: Dispatch
}

export class Broadcasts {
  readonly #wholes = new Shelf(wholesKept)
  /** A slow worker is still asking for the first of its deltas when the next ones are made. */
  readonly #deltas = new Shelf(deltasKept + wholesKept)

  constructor(private readonly parts: BroadcastParts) {}

  make(effect: EffectOf<'make-broadcast'>): void {
    const { term, version } = effect
    const make = async () => {
      const theta = await heldAt(version, () => this.parts.theta(version))
      return whileKept(theta, () => this.#follow(theta, effect))
    }
    void make()
      .catch((error) => ({ problem: reasonOf(error) }))
      .then((made) => this.parts.dispatch({ type: 'broadcast-made', term, version, made }))
  }

  /** A broadcast or a delta; null if it is not here. */
  open(name: Hash): Uint8Array | BulkContent | null {
    return this.#wholes.open(name) ?? this.#deltas.open(name)
  }

  clear(): void {
    this.#wholes.clear()
    this.#deltas.clear()
  }

  async #follow(theta: Vector, { digest, from, codec: name }: EffectOf<'make-broadcast'>): Promise<Link> {
    const { codecs, newRoom, world } = this.parts
    const { length } = theta
    const codec = codecNamed(codecs, name)
    const before =
      from === null ? null : from === 'zeros' ? bytesUnder(new Float32Array(length)) : this.#wholes.open(from)
    if (from !== null && before === null) throw new Error('the previous one is gone')
    const exact = new ContentHasher(fp32.encodedBytes(length))
    const rooms: NamedRoom[] = []
    try {
      rooms.push(new NamedRoom(newRoom, fp32.encodedBytes(length)))
      if (before !== null) rooms.push(new NamedRoom(newRoom, codec.encodedBytes(length)))
      const [whole, delta] = rooms
      await inSlices(world, length, async (start, end) => {
        const values = await sliceOf(theta, start, end)
        exact.update(bytesUnder(values))
        if (before === null) return whole.append(bytesUnder(values))
        const old = await sliceOf(decoded(before, length), start, end)
        const moved = values.map((value, i) => value - old[i])
        if (firstNonFinite(moved) >= 0) throw new Error('it has moved too far')
        const bytes = codec.encode(moved)
        delta.append(bytes)
        whole.append(bytesUnder(added(old, codec.decode(bytes, end - start))))
      })
      // Workers can check only the broadcast, so a flipped bit must not get into it.
      if (exact.name() !== digest) throw new Error('it no longer matches its digest')
      this.#wholes.add(whole.name(), whole.content)
      if (before !== null) this.#deltas.add(delta.name(), delta.content)
      return {
        digest: whole.name(),
        delta: before === null ? null : { payload: delta.name(), codec: name },
        ...(from === 'zeros' && { fromZeros: true }),
      }
    } catch (error) {
      for (const { content } of rooms) release(content)
      throw error
    } finally {
      if (before !== null) release(before)
    }
  }
}

function added(values: Float32Array, change: Float32Array): Float32Array {
  const sum = new Float32Array(values.length)
  for (let i = 0; i < sum.length; i++) sum[i] = values[i] + change[i]
  return sum
}

/**
 * Adds deltas to a vector, in their order.
 *
 * @throws Error if the result is not the one with this digest
 */
export async function afterDeltas(
  start: Vector,
  deltas: readonly { readonly content: Uint8Array | BulkContent; readonly codec: CodecName }[],
  digest: Hash,
  { codecs, newRoom, world }: BroadcastTools,
): Promise<Fetched> {
  const { length } = start
  const changes = deltas.map(({ content, codec }) => decoded(content, length, codecNamed(codecs, codec)))
  const whole = new NamedRoom(newRoom, fp32.encodedBytes(length))
  try {
    await inSlices(world, length, async (from, to) => {
      let values = await sliceOf(start, from, to)
      for (const change of changes) values = added(values, await sliceOf(change, from, to))
      whole.append(bytesUnder(values))
    })
    if (whole.name() !== digest) throw new Error('the deltas do not lead to the assigned digest')
    return whole.content
  } catch (error) {
    release(whole.content)
    throw error
  }
}
