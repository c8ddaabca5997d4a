// Encodes a round's pseudo-gradient in slices, so that the thread can do other work in between, and so that neither
// it nor the residual has to be in memory.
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
export interface Uncoded {
  readonly gradient: Vector
  /** What earlier compression lost (error feedback); null if nothing was ever lost. */
  readonly residual: Vector | null
  /** Receives what is lost now; by default a new array. */
  readonly into?: WritableVector
  readonly codec: CodecName
  /** The fragment to send; everything by default. */
  readonly fragment?: Fragment
  /** The run's density setting, for the codec that needs it. */
  readonly density: number
  /** The share of the residual that is kept; all of it by default. */
  readonly feedback?: number
}

/** A compressed pseudo-gradient, and what stays with the worker. */
export interface Coded {
  readonly payload: Uint8Array
  readonly cut: ChunkLayout
  /** Norm of the decoded values. */
  readonly norm: number
  /** Everything that compression has lost so far; null if nothing was ever lost. */
  readonly residual: Vector | null
}

/** Where a worker encodes. */
export interface Coding {
  readonly code: (uncoded: Uncoded) => Promise<Coded>
  /** Makes room for a residual; in memory by default. */
  readonly newVector?: (length: number) => Promise<WritableVector>
}

/** @throws Error if the pseudo-gradient or its encoded form is not finite */
export async function code(uncoded: Uncoded, world: Pick<World, 'yieldToEventLoop'>): Promise<Coded> {
  const { gradient, residual, codec: name, density, feedback, fragment = wholeVector(gradient) } = uncoded
  const codec = codecNamed(codecsOf({ codec: name, density }), name)
  const isExact = residual === null && name === 'fp32' && lengthOf(fragment) === gradient.length
  const after = isExact ? null : (uncoded.into ?? new Float32Array(gradient.length))
  const bytes = codec.encodedBytes(lengthOf(fragment))
  const payload = new Uint8Array(bytes)
  const hasher = new ContentHasher(bytes)
  let squares = 0
  // Blocks are counted from the start of the fragment, so no slice crosses its borders.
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
      const made = compress(g, before, codec, sent, feedback, { at, squares })
      if (made.residual !== null) after?.set(made.residual.after, at)
      if (range === fragment) payload.set(made.payload, codec.encodedBytes(from))
      hasher.update(made.payload)
      squares = made.squares
    })
  if (!Number.isFinite(squares))
    throw new Error('the pseudo-gradient is too large to be encoded; it is not sent')
  const cut = { payload: hasher.name(), bytes, chunkBytes: chunkBytesOf(bytes), chunks: hasher.chunks() }
  return { payload, cut, norm: Math.sqrt(squares), residual: after }
}
