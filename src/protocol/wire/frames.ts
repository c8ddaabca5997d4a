// Frames other than the core's messages: contributions split into chunks on gossip topics, and the requests,
// answers and credits of bulk transfers.
import * as z from 'zod'
import { MAX_CHUNK_BYTES, MAX_CHUNKS } from '../../base/content.js'
import type { Hash, PeerId, RunId } from '../../base/ids.js'
import type { Address, Manifest, Message } from '../core/messages.js'
import type { BulkName } from '../ports/mesh.js'
import { addressesSchema, hashSchema, peerIdSchema, runIdSchema } from './fields.js'
import { manifestSchema } from './manifest.js'
import { bulkNameSchema, messageSchema } from './schemas.js'

/** Announces a contribution whose chunks follow. */
export interface ContributionFrame {
  readonly type: 'contribution'
  readonly manifest: Manifest
}
/** Consecutive chunks of the payload with this hash, from `index` on. */
export interface ChunkFrame {
  readonly type: 'chunk'
  readonly payload: Hash
  readonly index: number
  readonly bytes: Uint8Array
  /**
   * Subscribers that receive the chunk from the author directly. A peer that knows no
   * others need not forward it.
   */
  readonly reached: readonly PeerId[]
}
/** Anything sent on a gradients topic. */
export type GradientFrame = ContributionFrame | ChunkFrame | Message

/**
 * With up to this many subscribers, the author sends every chunk to each of them directly, so they
 * need not know each other. If each of them publishes too, forwarding would only add duplicates.
 */
export const DIRECT_SUBSCRIBERS = 15

/** Maximum size of a gossip frame: a chunk with its envelope. */
export const FRAME_CAP_BYTES = MAX_CHUNK_BYTES + 4096

const contributionFrameSchema = z.strictObject({
  type: z.literal('contribution'),
  manifest: manifestSchema,
}) satisfies z.ZodType<ContributionFrame>

const chunkFrameSchema = z.strictObject({
  type: z.literal('chunk'),
  payload: hashSchema,
  index: z
    .int()
    .nonnegative()
    .max(MAX_CHUNKS - 1),
  bytes: z.instanceof(Uint8Array),
  reached: z.array(peerIdSchema).max(DIRECT_SUBSCRIBERS).readonly(),
}) satisfies z.ZodType<ChunkFrame>

export const gradientFrameSchema = z.discriminatedUnion('type', [
  chunkFrameSchema,
  contributionFrameSchema,
  messageSchema,
]) satisfies z.ZodType<GradientFrame>

/** Asks a donor for the content with a given name. */
export interface BulkRequest {
  readonly run: RunId
  readonly name: BulkName
  /** The hash of the content; null if it is not known before the answer. */
  readonly content: Hash | null
  /** Whether the answer must include the hashes of the chunks. */
  readonly list: boolean
}
/** A donor's answer: what it has, or why it has nothing. */
export type BulkAnswer =
  | {
      readonly found: true
      /** Size of the complete content. */
      readonly bytes: number
      /** SHA-256 of each chunk, 32 bytes each; null if not requested. */
      readonly chunks: Uint8Array | null
      /** Bitmap of the chunks that the donor has, starting with the highest bit; null if it has all. */
      readonly held: Uint8Array | null
      /** Other peers that are downloading the same content from it. */
      readonly fellows: readonly Address[]
    }
  /** `later`: whether to try again soon. */
  | { readonly found: false; readonly reason: string; readonly later: boolean }
/**
 * Requests chunks, which also grants the donor credit for that many bytes. Chunks in
 * `drop` are no longer needed.
 */
export interface BulkWants {
  readonly want: readonly number[]
  readonly drop: readonly number[]
}
/** Chunks that a donor has received since its answer, because it is still downloading the content itself. */
export interface BulkNews {
  readonly held: readonly number[]
}

/** Maximum number of fellows in one answer; a receiver needs only a few more than three donors. */
export const MAX_OTHER_DOWNLOADERS = 16

const chunkIndices = z
  .array(
    z
      .int()
      .nonnegative()
      .max(MAX_CHUNKS - 1),
  )
  .max(MAX_CHUNKS)
  .readonly()

export const bulkRequestSchema = z.strictObject({
  run: runIdSchema,
  name: bulkNameSchema,
  content: hashSchema.nullable(),
  list: z.boolean(),
}) satisfies z.ZodType<BulkRequest>

export const bulkAnswerSchema = z.discriminatedUnion('found', [
  z.strictObject({
    found: z.literal(true),
    bytes: z.int().nonnegative(),
    chunks: z.instanceof(Uint8Array).nullable(),
    held: z.instanceof(Uint8Array).nullable(),
    fellows: z
      .array(z.strictObject({ peer: peerIdSchema, addresses: addressesSchema }))
      .max(MAX_OTHER_DOWNLOADERS)
      .readonly(),
  }),
  z.strictObject({ found: z.literal(false), reason: z.string().max(2000), later: z.boolean() }),
]) satisfies z.ZodType<BulkAnswer>

export const bulkWantsSchema = z.strictObject({
  want: chunkIndices,
  drop: chunkIndices,
}) satisfies z.ZodType<BulkWants>

export const bulkNewsSchema = z.strictObject({ held: chunkIndices }) satisfies z.ZodType<BulkNews>
