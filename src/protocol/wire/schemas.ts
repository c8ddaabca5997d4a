// The schemas of what the mesh receives: hellos, the names of bulk data, and messages.

import * as z from 'zod'
import { type BulkName, type Hello, type HelloAnswer, maxFillerBytes } from '../ports/mesh.js'
import { CONTROL_CAP_BYTES } from './codec.js'
import { addressesSchema, exactly, hashSchema, name, peerIdSchema, runIdSchema, whole } from './fields.js'
import { cursorSchema } from './stream.js'

export { messageSchema } from './messages.js'

const longText = z.string().max(CONTROL_CAP_BYTES)

/** The envelope of a hello, which is the same in every protocol version. */
export const greetingSchema = z.object({ skein: z.int().nonnegative(), hello: z.unknown() })

export const helloSchema = exactly<Hello>()(
  z.strictObject({ run: runIdSchema.nullable(), config: longText.nullable(), name }),
)

export const helloAnswerSchema = exactly<HelloAnswer>()(
  z.discriminatedUnion('accepted', [
    z.strictObject({
      accepted: z.literal(true),
      genesis: longText,
      leader: peerIdSchema.nullable(),
      leaderAddresses: addressesSchema,
    }),
    z.strictObject({ accepted: z.literal(false), reason: longText, later: z.boolean() }),
  ]),
)

export const bulkNameSchema = exactly<BulkName>()(
  z.discriminatedUnion('kind', [
    z.strictObject({ kind: z.literal('theta'), version: whole }),
    z.strictObject({ kind: z.literal('snapshot'), version: whole }),
    z.strictObject({ kind: z.literal('header'), version: whole }),
    z.strictObject({ kind: z.literal('residual') }),
    z.strictObject({ kind: z.literal('payload'), hash: hashSchema }),
    z.strictObject({ kind: z.literal('corpus') }),
    z.strictObject({ kind: z.literal('held-out') }),
    z.strictObject({ kind: z.literal('block'), shard: whole, cursor: cursorSchema }),
    z.strictObject({ kind: z.literal('file-list') }),
    z.strictObject({ kind: z.literal('tokenizer') }),
    z.strictObject({ kind: z.literal('tensors') }),
    z.strictObject({ kind: z.literal('filler'), bytes: z.int().positive().max(maxFillerBytes) }),
    z.strictObject({ kind: z.literal('replay') }),
    z.strictObject({ kind: z.literal('base') }),
  ]),
)
