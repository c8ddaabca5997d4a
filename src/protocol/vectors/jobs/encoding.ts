// Encodes a round's pseudo-gradient, or a team's mean of them, with error feedback.

import type { CodecName } from '../../../base/codec-names.js'
import { chunkBytesOf } from '../../../base/content.js'
import { overSlices, type Vector, type WritableVector } from '../../../base/vectors.js'
import type { ChunkLayout } from '../../wire/chunks.js'
import { bytesFor } from '../blocks.js'
import { codecOf } from '../codec.js'
import { addResidual, sendFrom } from '../error-feedback.js'
import { type Fragment, lengthOf, wholeVector } from '../fragments.js'
import { Sketcher, signedValues } from '../sketch.js'
import { addScaled, firstNonFinite, sumOfSquares } from '../vector.js'
import { inTiles, tile } from '../workspace.js'
import type { JobHost } from './host.js'

/** A weighted sum of payloads that have been checked. */
export interface PayloadSum {
  readonly length: number
  readonly terms: readonly {
    readonly payload: Uint8Array
    readonly codec: CodecName
    readonly weight: number
  }[]
}

/** A round's pseudo-gradient before compression. */
export interface EncodeRequest {
  readonly gradient: Vector | PayloadSum
  /** The compression error of earlier rounds, which is added to the pseudo-gradient, or null if there is none. */
  readonly residual: Vector | null
  /** The buffer for the new residual. By default a new array is allocated, and null discards it. */
  readonly into?: WritableVector | null
  readonly codec: CodecName
  /** The fragment to send; everything by default. */
  readonly fragment?: Fragment
  /** The fraction of values that the `topk` codec sends. */
  readonly density: number
  /** The share of the residual that is kept; all of it by default. */
  readonly feedback?: number
  readonly needsSigns?: boolean
}

export interface Encoded {
  readonly payload: Uint8Array
  readonly chunkLayout: ChunkLayout
  /** Norm of the decoded values. */
  readonly norm: number
  /** Of a sample of the pseudo-gradient, unless that is too short for one. */
  readonly signs?: string
}

/** @throws Error if the pseudo-gradient or its encoded form is not finite */
export async function encode(request: EncodeRequest, host: JobHost): Promise<Encoded> {
  const { gradient, residual, into, density, feedback = 1, fragment = wholeVector(gradient) } = request
  const codec = codecOf(request.codec, density)
  const bytes = codec.encodedBytes(lengthOf(fragment))
  const [payload, hasher] = [new Uint8Array(bytes), host.hasher(bytes)]
  const inputs = { own: 'terms' in gradient ? undefined : gradient, before: residual ?? undefined }
  const sketcher =
    request.needsSigns && gradient.length >= signedValues ? new Sketcher(gradient.length, signedValues) : null
  let squares = 0
  // A codec's blocks are counted from the start of the fragment, so no slice may cross the fragment's boundaries.
  const ranges = [{ start: 0, end: fragment.start }, fragment, { start: fragment.end, end: gradient.length }]
  for (const range of ranges) {
    const encodeSlice = ({ own, before }: Slices, { after }: Slices, first: number, last: number) =>
      inTiles(last - first, (from, to) => {
        const [at, whole] = [first + from, tile(0, to - from)]
        const g = own?.subarray(from, to) ?? sumAt(gradient as PayloadSum, density, at, tile(1, to - from))
        if (!addResidual(g, before?.subarray(from, to), feedback, whole)) throw notFinite(g, whole, at)
        sketcher?.add(g)
        if (range === fragment) {
          const sent = bytesFor(codec, payload, at - range.start, first + to - range.start)
          squares = sumOfSquares(sendFrom(whole, codec, sent, tile(1, to - from)), squares)
          hasher.update(sent)
        }
        after?.set(whole, from)
      })
    await overSlices(host, inputs, { after: into ?? undefined }, encodeSlice, range)
  }
  if (!Number.isFinite(squares))
    throw new Error('the pseudo-gradient is too large to be encoded; it is not sent')
  const chunkLayout = {
    payload: hasher.name(),
    bytes,
    chunkBytes: chunkBytesOf(bytes),
    chunks: hasher.chunks(),
  }
  return { payload, chunkLayout, norm: Math.sqrt(squares), ...(sketcher && { signs: sketcher.signs() }) }
}

type Slices = Readonly<Record<string, Float32Array | undefined>>

function sumAt({ terms }: PayloadSum, density: number, at: number, sum: Float32Array): Float32Array {
  const { length } = sum.fill(0)
  for (const { payload, codec: name, weight } of terms) {
    const codec = codecOf(name, density)
    addScaled(sum, weight, codec.decode(bytesFor(codec, payload, at, at + length), length, tile(2, length)))
  }
  return sum
}

function notFinite(g: Float32Array, whole: Float32Array, at: number): Error {
  const bad = firstNonFinite(whole)
  return new Error(
    Number.isFinite(g[bad])
      ? `together with the residual it is ${whole[bad]} at parameter ${at + bad}`
      : `the pseudo-gradient is ${g[bad]} at parameter ${at + bad}; it is not sent`,
  )
}
