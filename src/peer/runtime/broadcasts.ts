// Downlink compression: the leader computes and serves broadcasts, and workers reconstruct them from deltas.
//
// A broadcast is an approximation of theta. Each delta encodes the difference between theta and the previous broadcast,
// so it also corrects the error of earlier deltas, and errors do not accumulate.

import type { Hash, Version } from '../../base/ids.js'
import { type Vector, whileKept } from '../../base/vectors.js'
import type { EffectOf } from '../../protocol/core/events.js'
import { type BroadcastLink, deltasKept } from '../../protocol/core/ledger/broadcast.js'
import type { BulkContent, Fetched } from '../../protocol/ports/mesh.js'
import { type CodecName, codecOf } from '../../protocol/vectors/codec.js'
import { fp32 } from '../../protocol/vectors/fp32.js'
import { ContentCache } from './content-cache.js'
import { type AllocateContent, release, vectorOver, type WritableContent } from './contents.js'
import type { Dispatch } from './driver.js'
import { type JobWorld, runJob } from './jobs.js'
import { reasonOf } from './reason.js'
import { requireTheta } from './rounds.js'

/**
 * The number of full broadcasts to cache. Workers ask right after an assignment, and open transfers survive eviction.
 */
const broadcastsKept = 3

export interface BroadcastTools {
  /** The share of the values that top-k sends. */
  readonly density: number
  readonly newRoom: AllocateContent
  readonly world: JobWorld
}

export interface BroadcastParts extends BroadcastTools {
  readonly theta: (version: Version) => Promise<Vector | undefined>
  readonly dispatch: Dispatch
}

export class Broadcasts {
  readonly #broadcasts = new ContentCache(broadcastsKept)
  /** Extra deltas are cached, because a slow worker may still need the oldest when newer ones are added. */
  readonly #deltas = new ContentCache(deltasKept + broadcastsKept)

  constructor(private readonly parts: BroadcastParts) {}

  make(effect: EffectOf<'make-broadcast'>): void {
    const { term, version } = effect
    const make = async () => {
      const theta = await requireTheta(version, () => this.parts.theta(version))
      return whileKept(theta, () => this.#computeNext(theta, effect))
    }
    void make()
      .catch((error) => ({ problem: reasonOf(error) }))
      .then((made) => this.parts.dispatch({ type: 'broadcast-made', term, version, made }))
  }

  /** Opens a full broadcast or a delta by its hash, or returns null if it is not cached. */
  open(name: Hash): Uint8Array | BulkContent | null {
    return this.#broadcasts.open(name) ?? this.#deltas.open(name)
  }

  clear(): void {
    this.#broadcasts.clear()
    this.#deltas.clear()
  }

  /** Computes the next broadcast and its delta. If `from` is null, the broadcast is theta itself and has no delta. */
  async #computeNext(
    theta: Vector,
    { digest, from, codec }: EffectOf<'make-broadcast'>,
  ): Promise<BroadcastLink> {
    const { density, newRoom, world } = this.parts
    const { length } = theta
    const before = from === null || from === 'zeros' ? undefined : this.#broadcasts.open(from)
    if (before === null) throw new Error('the previous one is gone')
    const rooms: WritableContent[] = []
    try {
      rooms.push(newRoom(fp32.encodedBytes(length)))
      if (from !== null) rooms.push(newRoom(codecOf(codec, density).encodedBytes(length)))
      const [whole, delta] = [rooms[0].content, rooms.at(1)]
      const digests = await runJob(world, 'nextBroadcast', {
        ...{ theta, codec, density, next: vectorOver(whole, length) },
        before: before && vectorOver(before, length),
        delta:
          delta && (delta.content instanceof Uint8Array ? delta : { ...delta.content, write: delta.write }),
      })
      // Workers can verify only the broadcast's digest, so the leader has to detect corruption of theta here.
      if (digests.theta !== digest) throw new Error('it no longer matches its digest')
      this.#broadcasts.add(digests.next, whole)
      if (delta !== undefined) this.#deltas.add(digests.delta, delta.content)
      return {
        digest: digests.next,
        delta: delta ? { payload: digests.delta, codec } : null,
        ...(from === 'zeros' && { fromZeros: true }),
      }
    } catch (error) {
      for (const { content } of rooms) release(content)
      throw error
    } finally {
      if (before !== undefined) release(before)
    }
  }
}

/**
 * Reconstructs a broadcast by adding deltas to `start`, in order.
 *
 * @throws Error if the result does not match `digest`
 */
export async function applyDeltas(
  start: Vector,
  deltas: readonly { readonly content: Uint8Array | BulkContent; readonly codec: CodecName }[],
  digest: Hash,
  { density, newRoom, world }: BroadcastTools,
): Promise<Fetched> {
  const { length } = start
  const { content } = newRoom(fp32.encodedBytes(length))
  try {
    const end = vectorOver(content, length)
    if ((await runJob(world, 'addDeltas', { start, deltas, density, end })) === digest) return content
    throw new Error('the deltas do not lead to the assigned digest')
  } catch (error) {
    release(content)
    throw error
  }
}
