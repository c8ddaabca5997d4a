// Encodes a round's pseudo-gradient with error feedback.
import type { Vector, WritableVector } from '../../base/vectors.js'
import { lengthOf } from '../../protocol/vectors/fragments.js'
import type { Encoded, EncodeRequest } from '../../protocol/vectors/jobs/encoding.js'
import { type JobWorld, runJob } from './jobs.js'

export type { EncodeRequest }

/** A compressed pseudo-gradient, and the residual that the worker keeps. */
export interface EncodedGradient extends Encoded {
  /** The accumulated compression error, or null if all encoding has been lossless. */
  readonly residual: Vector | null
}

/** A worker's encoder, and the allocator for its residuals. */
export interface GradientEncoder {
  readonly encode: (uncoded: EncodeRequest) => Promise<EncodedGradient>
  /** Allocates a vector as long as the parameters. Without this function, such vectors are kept in memory. */
  readonly newVector?: (length: number) => Promise<WritableVector>
}

/** @throws Error if the pseudo-gradient or its encoded form is not finite */
export async function encodeGradient(request: EncodeRequest, world: JobWorld): Promise<EncodedGradient> {
  const { gradient, residual, codec, fragment } = request
  const isExact =
    residual === null && codec === 'fp32' && (!fragment || lengthOf(fragment) === gradient.length)
  const into =
    isExact || request.into === null ? undefined : (request.into ?? new Float32Array(gradient.length))
  return { ...(await runJob(world, 'encode', { ...request, into })), residual: into ?? null }
}
