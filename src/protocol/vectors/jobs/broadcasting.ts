// The arithmetic of broadcasts. The leader adds a decoded delta to its own copy just as the workers do, so all of them
// get the same bits and can verify them by a digest.
import type { CodecName } from '../../../base/codec-names.js'
import type { Hash } from '../../../base/ids.js'
import { overSlices, type Vector, type WritableVector } from '../../../base/vectors.js'
import type { BulkContent } from '../../ports/mesh.js'
import { bytesFor, type Codec } from '../blocks.js'
import { codecOf } from '../codec.js'
import { compute } from '../elementwise.js'
import { fp32 } from '../fp32.js'
import { bytesUnder } from '../vector.js'
import { inTiles, tile } from '../workspace.js'
import type { JobHost } from './host.js'

interface BroadcastRequest {
  readonly theta: Vector
  /** Receives the broadcast. */
  readonly next: WritableVector
  /** Without it, the broadcast is theta itself. */
  readonly delta?: { write(bytes: Uint8Array, at: number): void }
  /** The previous broadcast; zeros by default. */
  readonly before?: Vector
  readonly codec: CodecName
  readonly density: number
}

/** Returns the digests of what it has read and written. */
export async function nextBroadcast(
  { theta, next, delta, before, ...format }: BroadcastRequest,
  host: JobHost,
): Promise<Record<'theta' | 'next' | 'delta', Hash>> {
  const codec = codecOf(format.codec, format.density)
  const [ofTheta, ofNext, ofDelta] = [fp32, fp32, codec].map((one) =>
    host.hasher(one.encodedBytes(theta.length)),
  )
  await overSlices(host, { theta, before }, { next }, ({ theta, before }, { next }, at) => {
    ofTheta.update(bytesUnder(theta))
    if (delta === undefined) return next.set(theta)
    const bytes = new Uint8Array(codec.encodedBytes(next.length))
    inTiles(next.length, (from, to) => {
      const [old, change] = [startOf(before, from, to), tile(1, to - from)]
      if (!compute('change = theta - old', { theta: theta.subarray(from, to), old }, { change }))
        throw new Error('it has moved too far')
      next.set(addDelta(old, codec, codec.encode(change, bytesFor(codec, bytes, from, to))), from)
    })
    delta.write(bytes, codec.encodedBytes(at))
    ofDelta.update(bytes)
    ofNext.update(bytesUnder(next))
  })
  return { theta: ofTheta.name(), next: (delta ? ofNext : ofTheta).name(), delta: ofDelta.name() }
}

interface DeltasRequest {
  readonly start: Vector
  readonly deltas: readonly { readonly content: Uint8Array | BulkContent; readonly codec: CodecName }[]
  readonly density: number
  readonly end: WritableVector
}

/** Adds deltas to a broadcast, in order. Returns the digest of the result. */
export async function addDeltas(
  { start, deltas, density, end }: DeltasRequest,
  host: JobHost,
): Promise<Hash> {
  const hasher = host.hasher(fp32.encodedBytes(end.length))
  await overSlices(host, { start }, { end }, async ({ start }, { end }, first, last) => {
    const changes: { codec: Codec; bytes: Uint8Array }[] = []
    for (const { content, codec: name } of deltas) {
      const codec = codecOf(name, density)
      const [from, to] = [codec.encodedBytes(first), codec.encodedBytes(last)]
      changes.push({
        codec,
        bytes: 'read' in content ? await content.read(from, to) : content.subarray(from, to),
      })
    }
    inTiles(end.length, (from, to) => {
      const sum = startOf(start, from, to)
      for (const { codec, bytes } of changes) addDelta(sum, codec, bytesFor(codec, bytes, from, to))
      end.set(sum, from)
    })
    hasher.update(bytesUnder(end))
  })
  return hasher.name()
}

function startOf(values: Float32Array | undefined, from: number, to: number): Float32Array {
  const start = tile(0, to - from)
  if (values === undefined) return start.fill(0)
  start.set(values.subarray(from, to))
  return start
}

function addDelta(sum: Float32Array, codec: Codec, bytes: Uint8Array): Float32Array {
  compute(
    'sum = sum + change',
    { sum, change: codec.decode(bytes, sum.length, tile(1, sum.length)) },
    { sum },
  )
  return sum
}
