// Fields shared by entries and messages, with their limits.
import * as z from 'zod'
import type { AssignmentId, Hash, PeerId, RunId } from '../../base/ids.js'

/** The type of the values that a schema accepts, read-only at every depth. */
export type Parsed<Schema> = DeepReadonly<z.output<Schema>>
type DeepReadonly<T> = T extends string | Uint8Array ? T : { readonly [Key in keyof T]: DeepReadonly<T[Key]> }

/** Checks that a schema agrees with a type that a port or an algorithm declares: each is assignable to the other. */
export const exactly =
  <T>() =>
  <S extends z.ZodType<T>>(schema: S & (T extends z.output<S> ? unknown : never)): S =>
    schema

/** Maximum number of voters; larger sets would only slow down every decision. */
const MAX_VOTERS = 16
/**
 * Maximum number of addresses per peer, and their maximum length: a relayed address with two
 * peer ids has 200 characters.
 */
export const MAX_ADDRESSES = 8
export const MAX_ADDRESS_CHARS = 256

export const text = z.string().max(2000)
/** Longer than `text`, because the reason in an entry quotes one from a message within a sentence. */
export const entryText = z.string().max(4000)
export const name = z.string().min(1).max(64)
export const whole = z.int().nonnegative()
export const index = z.int().positive()
export const speed = z.number().nonnegative()
export const bytesSchema: z.ZodType<Uint8Array> = z.instanceof(Uint8Array)

export const peerIdSchema = z
  .string()
  .regex(/^[1-9A-HJ-NP-Za-km-z]{46,64}$/, 'not a peer id') as unknown as z.ZodType<PeerId>
export const runIdSchema = z
  .string()
  .regex(/^[0-9a-f]{16,64}$/, 'not a run id') as unknown as z.ZodType<RunId>
export const hashSchema = z
  .string()
  .regex(/^[0-9a-f]{64}$/, 'not a SHA-256 hash in lower-case hex') as unknown as z.ZodType<Hash>
export const assignmentIdSchema = z
  .string()
  .regex(/^a[0-9]{1,15}$/, 'not an assignment id') as unknown as z.ZodType<AssignmentId>

/** The restrictions that an invitation puts on the peers that join by it. */
export type Limits = Parsed<typeof limitsSchema>
export const limitsSchema = z.strictObject({
  /** Set if the peers only train, and never become replicas. */
  role: z.literal('worker').optional(),
  /** Set if the peers cannot invite others. */
  invites: z.literal(false).optional(),
  /** The number of peers that may join. */
  uses: z.int().positive().optional(),
  /** Set if the peers are machines of this site. A site has the id of its first machine. */
  site: peerIdSchema.optional(),
})

/** The key of the invitation by which a peer joined, the member that signed it, and its restrictions if it has any. */
export type InvitationUsed = NonNullable<Parsed<typeof invitationUsedSchema>>
export const invitationUsedSchema = z
  .strictObject({ invitation: peerIdSchema, by: peerIdSchema, limits: limitsSchema.optional() })
  .nullable()

/** A revoked peer or invitation. With `alone`, the certificates that the peer has signed stay valid. */
export type Revocation = Parsed<typeof revocationSchema>
export const revocationSchema = z.strictObject({ who: peerIdSchema, alone: z.literal(true).optional() })
/** Maximum number of revocations in one message, at up to 66 bytes each. */
export const MAX_REVOKED = 256
export const revocationsSchema = z.array(revocationSchema).max(MAX_REVOKED).readonly()

export const votersSchema = z.array(peerIdSchema).min(1).max(MAX_VOTERS).readonly()
export const addressesSchema = z.array(z.string().max(MAX_ADDRESS_CHARS)).max(MAX_ADDRESSES).readonly()

/**
 * What a peer does. A `worker` trains and never becomes a replica. A `replica` trains, and holds the outer
 * state if needed. A `holder` holds the outer state and does not train.
 */
export type Role = Parsed<typeof roleSchema>
export const roleSchema = z.enum(['worker', 'replica', 'holder'])
