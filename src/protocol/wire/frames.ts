// Frames other than the core's messages: contributions split into chunks on gossip topics, and the requests,
// answers and credits of bulk transfers.
import * as z from 'zod'
import { MAX_CHUNK_BYTES, MAX_CHUNKS } from '../../base/content.js'
import {
  addressesSchema,
  bytesSchema,
  hashSchema,
  type Parsed,
  peerIdSchema,
  runIdSchema,
  text,
  whole,
} from './fields.js'
import { manifestSchema } from './manifest.js'
import { bulkNameSchema, messageSchema } from './schemas.js'

/**
 * With up to this many subscribers, the author sends every chunk to each of them directly, so they
 * need not know each other. If each of them publishes too, forwarding would only add duplicates.
 */
export const DIRECT_SUBSCRIBERS = 15

/** Maximum size of a gossip frame: a chunk with its envelope. */
export const FRAME_CAP_BYTES = MAX_CHUNK_BYTES + 4096

const chunkIndex = whole.max(MAX_CHUNKS - 1)

/** Announces a contribution whose chunks follow. */
export type ContributionFrame = Parsed<typeof contributionFrameSchema>
const contributionFrameSchema = z.strictObject({ type: z.literal('contribution'), manifest: manifestSchema })

/** Consecutive chunks of the payload with this hash, from `index` on. */
export type ChunkFrame = Parsed<typeof chunkFrameSchema>
const chunkFrameSchema = z.strictObject({
  type: z.literal('chunk'),
  payload: hashSchema,
  index: chunkIndex,
  bytes: bytesSchema,
  /** Subscribers that receive the chunk from the author directly. A peer that knows no others need not forward it. */
  reached: z.array(peerIdSchema).max(DIRECT_SUBSCRIBERS).readonly(),
})

/** Anything sent on a gradients topic. */
export type GradientFrame = Parsed<typeof gradientFrameSchema>
export const gradientFrameSchema = z.discriminatedUnion('type', [
  chunkFrameSchema,
  contributionFrameSchema,
  messageSchema,
])

/** Asks a donor for the content with a given name. */
export type BulkRequest = Parsed<typeof bulkRequestSchema>
export const bulkRequestSchema = z.strictObject({
  run: runIdSchema,
  name: bulkNameSchema,
  /** The hash of the content; null if it is not known before the answer. */
  content: hashSchema.nullable(),
  /** Whether the answer must include the hashes of the chunks. */
  list: z.boolean(),
})

/** Maximum number of fellows in one answer; a receiver needs only a few more than three donors. */
export const MAX_OTHER_DOWNLOADERS = 16

/** A donor's answer: what it has, or why it has nothing. */
export type BulkAnswer = Parsed<typeof bulkAnswerSchema>
export const bulkAnswerSchema = z.discriminatedUnion('found', [
  z.strictObject({
    found: z.literal(true),
    /** Size of the complete content. */
    bytes: whole,
    /** SHA-256 of each chunk, 32 bytes each; null if not requested. */
    chunks: bytesSchema.nullable(),
    /** Bitmap of the chunks that the donor has, starting with the highest bit; null if it has all. */
    held: bytesSchema.nullable(),
    /** Other peers that are downloading the same content from it. */
    fellows: z
      .array(z.strictObject({ peer: peerIdSchema, addresses: addressesSchema }))
      .max(MAX_OTHER_DOWNLOADERS)
      .readonly(),
  }),
  // `later` says whether to try again soon.
  z.strictObject({ found: z.literal(false), reason: text, later: z.boolean() }),
])

const chunkIndices = z.array(chunkIndex).max(MAX_CHUNKS).readonly()

/** Requests chunks, which also grants the donor credit for that many bytes. Chunks in `drop` are no longer needed. */
export type BulkWants = Parsed<typeof bulkWantsSchema>
export const bulkWantsSchema = z.strictObject({ want: chunkIndices, drop: chunkIndices })

/** Chunks that a donor has received since its answer, because it is still downloading the content itself. */
export type BulkNews = Parsed<typeof bulkNewsSchema>
export const bulkNewsSchema = z.strictObject({ held: chunkIndices })
