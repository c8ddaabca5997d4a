// Encodes a round's pseudo-gradient with error feedback. It works in slices, so that the event loop stays responsive
// and neither the pseudo-gradient nor the residual has to be in memory as a whole.
import type { CodecName } from '../../base/codec-names.js'
import { chunkBytesOf } from '../../base/content.js'
import { ContentHasher } from '../../base/node/content-name.js'
import { inSlices } from '../../base/slices.js'
import { sliceOf, type Vector, type WritableVector } from '../../base/vectors.js'
import { codecNamed, codecsOf } from '../../protocol/vectors/codec.js'
import { compress } from '../../protocol/vectors/error-feedback.js'
import { type Fragment, lengthOf, wholeVector } from '../../protocol/vectors/fragments.js'
import { firstNonFinite } from '../../protocol/vectors/vector.js'
import type { ChunkLayout } from '../../protocol/wire/chunks.js'
import type { World } from './world.js'

/** A round's pseudo-gradient before compression. */
export interface EncodeRequest {
  readonly gradient: Vector
  /** The compression error of earlier rounds, which is added to the pseudo-gradient, or null if there is none. */
  readonly residual: Vector | null
  /** The buffer for the new residual. By default a new array is allocated. */
  readonly into?: WritableVector
  readonly codec: CodecName
  /** The fragment to send; everything by default. */
  readonly fragment?: Fragment
  /** The fraction of values that the `topk` codec sends. */
  readonly density: number
  /** The share of the residual that is kept; all of it by default. */
  readonly feedback?: number
}

/** A compressed pseudo-gradient, and the residual that the worker keeps. */
export interface EncodedGradient {
  readonly payload: Uint8Array
  readonly chunkLayout: ChunkLayout
  /** Norm of the decoded values. */
  readonly norm: number
  /** The accumulated compression error, or null if all encoding has been lossless. */
  readonly residual: Vector | null
}

/** A worker's encoder, and the allocator for its residuals. */
export interface GradientEncoder {
  readonly encode: (uncoded: EncodeRequest) => Promise<EncodedGradient>
  /** Allocates a buffer for a residual. Without this function, residuals are kept in memory. */
  readonly newVector?: (length: number) => Promise<WritableVector>
}

/** @throws Error if the pseudo-gradient or its encoded form is not finite */
export async function encodeGradient(
  uncoded: EncodeRequest,
  world: Pick<World, 'yieldToEventLoop'>,
): Promise<EncodedGradient> {
  const { gradient, residual, codec: name, density, feedback, fragment = wholeVector(gradient) } = uncoded
  const codec = codecNamed(codecsOf({ codec: name, density }), name)
  const isExact = residual === null && name === 'fp32' && lengthOf(fragment) === gradient.length
  const after = isExact ? null : (uncoded.into ?? new Float32Array(gradient.length))
  const bytes = codec.encodedBytes(lengthOf(fragment))
  const payload = new Uint8Array(bytes)
  const hasher = new ContentHasher(bytes)
  let squares = 0
  // A codec's blocks are counted from the start of the fragment, so no slice may cross the fragment's boundaries.
  const ranges = [{ start: 0, end: fragment.start }, fragment, { start: fragment.end, end: gradient.length }]
  for (const range of ranges)
    await inSlices(world, lengthOf(range), async (from, to) => {
      const [at, end] = [range.start + from, range.start + to]
      const g = await sliceOf(gradient, at, end)
      const bad = firstNonFinite(g)
      if (bad >= 0)
        throw new Error(`the pseudo-gradient is ${g[bad]} at parameter ${at + bad}; it is not sent`)
      const before =
        residual === null ? after && new Float32Array(g.length) : await sliceOf(residual, at, end)
      const sent = { start: 0, end: range === fragment ? g.length : 0 }
      const compressed = compress(g, before, codec, sent, feedback, { at, squares })
      if (compressed.residual !== null) after?.set(compressed.residual.after, at)
      if (range === fragment) payload.set(compressed.payload, codec.encodedBytes(from))
      hasher.update(compressed.payload)
      squares = compressed.squares
    })
  if (!Number.isFinite(squares))
    throw new Error('the pseudo-gradient is too large to be encoded; it is not sent')
  const chunkLayout = {
    payload: hasher.name(),
    bytes,
    chunkBytes: chunkBytesOf(bytes),
    chunks: hasher.chunks(),
  }
  return { payload, chunkLayout, norm: Math.sqrt(squares), residual: after }
}
