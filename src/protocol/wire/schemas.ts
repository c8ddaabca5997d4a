// The schemas of what the mesh receives: hellos, the names of bulk data, and messages.

import * as z from 'zod'
import { maxFillerBytes } from '../core/ledger/limits.js'
import { CONTROL_CAP_BYTES } from './codec.js'
import { addressesSchema, hashSchema, name, type Parsed, peerIdSchema, runIdSchema, whole } from './fields.js'
import { cursorSchema } from './stream.js'

export { messageSchema } from './messages.js'

const longText = z.string().max(CONTROL_CAP_BYTES)

/** The envelope of a hello, which is the same in every protocol version. */
export const greetingSchema = z.object({ skein: z.int().nonnegative(), hello: z.unknown() })

/** The first message on a new connection, before the peer knows the run or is known in it. */
export type Hello = Parsed<typeof helloSchema>
export const helloSchema = z.strictObject({
  /** The run that the peer belongs to; null if it does not know yet. */
  run: runIdSchema.nullable(),
  /** Canonical JSON of the run configuration in the peer's swarm file; null if it has none. */
  config: longText.nullable(),
  name,
})

export type HelloAnswer = Parsed<typeof helloAnswerSchema>
export const helloAnswerSchema = z.discriminatedUnion('accepted', [
  z.strictObject({
    accepted: z.literal(true),
    genesis: longText,
    leader: peerIdSchema.nullable(),
    leaderAddresses: addressesSchema,
  }),
  // `later` says whether to try again, because the other peer is not in a run itself yet.
  z.strictObject({ accepted: z.literal(false), reason: longText, later: z.boolean() }),
])

/** What can be fetched over a direct stream. */
export type BulkName = Parsed<typeof bulkNameSchema>
export const bulkNameSchema = z.discriminatedUnion('kind', [
  // Parameters of a version: fp32, little-endian, flat.
  z.strictObject({ kind: z.literal('theta'), version: whole }),
  // A snapshot: the state of the ledger and the complete outer state at a version.
  z.strictObject({ kind: z.literal('snapshot'), version: whole }),
  // A snapshot without its vectors.
  z.strictObject({ kind: z.literal('header'), version: whole }),
  // What a team head's averages have not sent yet, in four bits.
  z.strictObject({ kind: z.literal('residual') }),
  // A contribution's payload.
  z.strictObject({ kind: z.literal('payload'), hash: hashSchema }),
  // The run's corpus as 16-bit little-endian token ids, with the validation set at the end.
  z.strictObject({ kind: z.literal('corpus') }),
  // The validation set of a streamed dataset, in the same format.
  z.strictObject({ kind: z.literal('held-out') }),
  // The block of a streamed dataset that begins at this cursor, and the list of that dataset's files.
  z.strictObject({ kind: z.literal('block'), shard: whole, cursor: cursorSchema }),
  z.strictObject({ kind: z.literal('file-list') }),
  // The run's `tokenizer.json`, if its tokenizer is not built in.
  z.strictObject({ kind: z.literal('tokenizer') }),
  // The list of an external model's tensors.
  z.strictObject({ kind: z.literal('tensors') }),
  // This many zeros, for timing a link.
  z.strictObject({ kind: z.literal('filler'), bytes: z.int().positive().max(maxFillerBytes) }),
  // The conversations that a peer's base wrote for replay.
  z.strictObject({ kind: z.literal('replay') }),
  // The frozen weights under the run's adapters.
  z.strictObject({ kind: z.literal('base') }),
])
