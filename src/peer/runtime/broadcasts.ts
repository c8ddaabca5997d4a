// Downlink compression: the leader computes and serves broadcasts, and workers reconstruct them from deltas.
//
// A broadcast is an approximation of theta. Each delta encodes the difference between theta and the previous broadcast,
// so it also corrects the error of earlier deltas, and errors do not accumulate. The leader adds the decoded delta to
// its own copy just as the workers do, so all of them get the same bits and can verify them by a digest.

import type { Hash, Version } from '../../base/ids.js'
import { ContentHasher } from '../../base/node/content-name.js'
import { inSlices } from '../../base/slices.js'
import { sliceOf, type Vector, whileKept } from '../../base/vectors.js'
import type { EffectOf } from '../../protocol/core/events.js'
import type { BroadcastLink } from '../../protocol/core/ledger/broadcast.js'
import { deltasKept } from '../../protocol/core/ledger/broadcast.js'
import type { BulkContent, Fetched } from '../../protocol/ports/mesh.js'
import { type Codec, type CodecName, codecNamed } from '../../protocol/vectors/codec.js'
import { fp32 } from '../../protocol/vectors/fp32.js'
import { bytesUnder, firstNonFinite } from '../../protocol/vectors/vector.js'
import { ContentCache } from './content-cache.js'
import { type AllocateContent, decodeLazily, HashingWriter, release } from './contents.js'
import type { Dispatch } from './driver.js'
import { reasonOf } from './reason.js'
import { requireTheta } from './rounds.js'
import type { World } from './world.js'

/**
 * The number of full broadcasts to cache. Workers ask right after an assignment, and open transfers survive eviction.
 */
const broadcastsKept = 3

export interface BroadcastTools {
  /** All codecs, because the downlink may use a codec that contributions do not. */
  readonly codecs: ReadonlyMap<CodecName, Codec>
  readonly newRoom: AllocateContent
  readonly world: Pick<World, 'yieldToEventLoop'>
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
    { digest, from, codec: name }: EffectOf<'make-broadcast'>,
  ): Promise<BroadcastLink> {
    const { codecs, newRoom, world } = this.parts
    const { length } = theta
    const codec = codecNamed(codecs, name)
    const before =
      from === null
        ? null
        : from === 'zeros'
          ? bytesUnder(new Float32Array(length))
          : this.#broadcasts.open(from)
    if (from !== null && before === null) throw new Error('the previous one is gone')
    const thetaHasher = new ContentHasher(fp32.encodedBytes(length))
    const buffers: HashingWriter[] = []
    try {
      buffers.push(new HashingWriter(newRoom, fp32.encodedBytes(length)))
      if (before !== null) buffers.push(new HashingWriter(newRoom, codec.encodedBytes(length)))
      const [whole, delta] = buffers
      await inSlices(world, length, async (start, end) => {
        const values = await sliceOf(theta, start, end)
        thetaHasher.update(bytesUnder(values))
        if (before === null) return whole.append(bytesUnder(values))
        const old = await sliceOf(decodeLazily(before, length), start, end)
        const difference = values.map((value, i) => value - old[i])
        if (firstNonFinite(difference) >= 0) throw new Error('it has moved too far')
        const bytes = codec.encode(difference)
        delta.append(bytes)
        whole.append(bytesUnder(addVectors(old, codec.decode(bytes, end - start))))
      })
      // Workers can verify only the broadcast's digest, so the leader has to detect corruption of theta here.
      if (thetaHasher.name() !== digest) throw new Error('it no longer matches its digest')
      this.#broadcasts.add(whole.name(), whole.content)
      if (before !== null) this.#deltas.add(delta.name(), delta.content)
      return {
        digest: whole.name(),
        delta: before === null ? null : { payload: delta.name(), codec: name },
        ...(from === 'zeros' && { fromZeros: true }),
      }
    } catch (error) {
      for (const { content } of buffers) release(content)
      throw error
    } finally {
      if (before !== null) release(before)
    }
  }
}

function addVectors(values: Float32Array, change: Float32Array): Float32Array {
  const sum = new Float32Array(values.length)
  for (let i = 0; i < sum.length; i++) sum[i] = values[i] + change[i]
  return sum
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
  { codecs, newRoom, world }: BroadcastTools,
): Promise<Fetched> {
  const { length } = start
  const changes = deltas.map(({ content, codec }) => decodeLazily(content, length, codecNamed(codecs, codec)))
  const whole = new HashingWriter(newRoom, fp32.encodedBytes(length))
  try {
    await inSlices(world, length, async (from, to) => {
      let values = await sliceOf(start, from, to)
      for (const change of changes) values = addVectors(values, await sliceOf(change, from, to))
      whole.append(bytesUnder(values))
    })
    if (whole.name() !== digest) throw new Error('the deltas do not lead to the assigned digest')
    return whole.content
  } catch (error) {
    release(whole.content)
    throw error
  }
}
