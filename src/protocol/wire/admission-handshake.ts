// The admission handshake: two requests and two responses on one stream. In between, a ticket goes to the leader.
import * as z from 'zod'
import type { Admission, Credential, Refusal } from '../ports/admission.js'
import { bytesOf, chainSchema, packChain, signatureSchema, unpackChain } from './certificates.js'
import { CONTROL_CAP_BYTES } from './codec.js'
import { addressesSchema, exactly, peerIdSchema, revocationsSchema } from './fields.js'

const signSchema = bytesOf(32)
const clock = z.int().nonnegative()

/** First request; null if the peer does not know the run. */
export const admissionHelloSchema = z.strictObject({ sign: signSchema.nullable() })

const refusalSchema = exactly<Refusal>()(
  z.discriminatedUnion('kind', [
    z.strictObject({ kind: z.literal('refused') }),
    z.strictObject({ kind: z.literal('later') }),
    z.strictObject({ kind: z.literal('out-of-scope') }),
    z.strictObject({ kind: z.literal('used-up') }),
    z.strictObject({ kind: z.literal('closed') }),
    z.strictObject({ kind: z.literal('unconfirmed') }),
    z.strictObject({ kind: z.literal('expired'), at: clock, now: clock }),
    z.strictObject({ kind: z.literal('revoked'), now: clock }),
  ]),
)
const refusedSchema = z.strictObject({ refusal: refusalSchema })

/** The answer to the first request: proof that the peer knows the run, or a refusal. */
export const admissionHelloAnswerSchema = z.union([z.strictObject({ sign: signSchema }), refusedSchema])

/** Second request. */
export const credentialSchema = z
  .strictObject({ chain: chainSchema, bearer: signatureSchema.nullable() })
  .transform(({ chain, bearer }): Credential => ({ chain: unpackChain(chain), bearer }))

const admissionSchema = z
  .strictObject({
    genesis: z.string().max(CONTROL_CAP_BYTES),
    leader: peerIdSchema.nullable(),
    leaderAddresses: addressesSchema,
    credential: credentialSchema,
    membership: chainSchema.transform(unpackChain).nullable(),
    revoked: revocationsSchema.optional(),
  })
  .transform((admission): Admission => admission)

/** The answer to a credential: an admission, or a refusal. */
export const admissionAnswerSchema = z.union([z.strictObject({ admission: admissionSchema }), refusedSchema])

export const packCredential = ({ chain, bearer }: Credential) => ({ chain: packChain(chain), bearer })

export const packAdmission = ({ credential, membership, ...rest }: Admission) => ({
  admission: {
    ...rest,
    credential: packCredential(credential),
    membership: membership === null ? null : packChain(membership),
  },
})

/** The longest way to a leader: from a peer that is starting, by a member, with two to spare. */
export const MAX_TICKET_HOPS = 4

export const ticketQuerySchema = z.strictObject({
  holder: peerIdSchema,
  credential: credentialSchema,
  isVisit: z.boolean(),
  path: z.array(peerIdSchema).min(1).max(MAX_TICKET_HOPS),
})

export const ticketVerdictSchema = z.enum(['confirmed', 'unconfirmed', 'revoked', 'used-up', 'closed'])
