// The admission handshake: two requests and two responses on one stream. In between, a ticket goes to the leader.
import * as z from 'zod'
import { bytesOf, type Chain, chainSchema, packChain, signatureSchema, unpackChain } from './certificates.js'
import { CONTROL_CAP_BYTES } from './codec.js'
import { addressesSchema, entryText, type Parsed, peerIdSchema, revocationsSchema } from './fields.js'

const signSchema = bytesOf(32)
const clock = z.int().nonnegative()

/** First request; null if the peer does not know the run. */
export const admissionHelloSchema = z.strictObject({ sign: signSchema.nullable() })

export type Refusal = Parsed<typeof refusalSchema>
const refusalSchema = z.discriminatedUnion('kind', [
  // A peer that proved nothing gets no further explanation.
  z.strictObject({ kind: z.literal('refused') }),
  // The other peer has not entered a run itself yet; worth asking again.
  z.strictObject({ kind: z.literal('later') }),
  // The credential is for another run of the same founder.
  z.strictObject({ kind: z.literal('out-of-scope') }),
  z.strictObject({ kind: z.literal('used-up') }),
  // A machine that came with the ticket, or signed it, was revoked.
  z.strictObject({ kind: z.literal('closed') }),
  // No leader has decided about the ticket yet; worth asking again.
  z.strictObject({ kind: z.literal('unconfirmed') }),
  // Sent only to peers that were invited; `now` is the clock of the refusing peer, in ms since 1970.
  z.strictObject({ kind: z.literal('expired'), at: clock, now: clock }),
  // The reason is given only to the peer that was revoked itself.
  z.strictObject({ kind: z.literal('revoked'), now: clock, reason: entryText.optional() }),
])
const refusedSchema = z.strictObject({ refusal: refusalSchema })

/** The answer to the first request: proof that the peer knows the run, or a refusal. */
export const admissionHelloAnswerSchema = z.union([z.strictObject({ sign: signSchema }), refusedSchema])

/** Second request, which proves that a peer belongs to the run. */
export interface Credential {
  readonly chain: Chain
  /** If the chain ends with an invitation: a signature with the invitation's key, valid for these two peers only. */
  readonly bearer: Uint8Array | null
}
export const credentialSchema = z
  .strictObject({ chain: chainSchema, bearer: signatureSchema.nullable() })
  .transform(({ chain, bearer }): Credential => ({ chain: unpackChain(chain), bearer }))

/** What an admitted peer is told. */
export type Admission = Parsed<typeof admissionSchema>
const admissionSchema = z.strictObject({
  genesis: z.string().max(CONTROL_CAP_BYTES),
  leader: peerIdSchema.nullable(),
  leaderAddresses: addressesSchema,
  /** Proves that the admitting peer is a member too. */
  credential: credentialSchema,
  /** A new certificate chain for the admitted peer, if it came with an invitation or a longer chain. */
  membership: chainSchema.transform(unpackChain).nullable(),
  /** For a new machine, which serves its neighbours before the leader has welcomed it. */
  revoked: revocationsSchema.optional(),
})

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

/** A ticket on its way to the leader. It is passed on with its proof, so that no member can make up a use. */
export type TicketQuery = Parsed<typeof ticketQuerySchema>
export const ticketQuerySchema = z.strictObject({
  holder: peerIdSchema,
  credential: credentialSchema,
  /** Whether the holder only asks about the run, which takes no use of the ticket. */
  isVisit: z.boolean(),
  /** The members that have passed it on, beginning with the one that it was shown to. */
  path: z.array(peerIdSchema).min(1).max(MAX_TICKET_HOPS),
})

export type TicketVerdict = Parsed<typeof ticketVerdictSchema>
export const ticketVerdictSchema = z.enum(['confirmed', 'unconfirmed', 'revoked', 'used-up', 'closed'])
