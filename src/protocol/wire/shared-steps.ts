// The messages with which the machines of a team average their gradients, and what they report about it.

import * as z from 'zod'
import { maxTeam } from '../core/ledger/limits.js'
import { groupBackends } from '../ports/group.js'
import { addressesSchema, assignmentIdSchema, index, type Parsed, peerIdSchema, whole } from './fields.js'

/** A gradient travels in pieces of at most this many values, in bfloat16. */
export const maxPieceValues = 2 ** 18
export const STEP_MESSAGE_CAP_BYTES = 2 * maxPieceValues + 1024

const ms = z.number().nonnegative()

/** The machines that take the steps of a round together. */
export type Sharing = Parsed<typeof sharingSchema>
export const sharingSchema = z.strictObject({
  /** The first of their assignments, which names the team in its messages. */
  team: assignmentIdSchema,
  /** In a crowd, a member has addresses if this worker has to dial it. */
  members: z
    .array(z.strictObject({ id: peerIdSchema, addresses: addressesSchema.optional() }))
    .min(2)
    .max(maxTeam)
    .readonly(),
  /** How long a member waits for the others to begin, and then for the average of each step. */
  startMs: ms,
  waitMs: ms,
  /** Set if they all say that they have the same owner and backend, so that they should offer each other a group. */
  mayGroup: z.literal(true).optional(),
})

/** What a member has observed in the shared steps of a round. */
export type SharingReport = Parsed<typeof sharingReportSchema>
export const sharingReportSchema = z.strictObject({
  /** The exchanges that it began, and their total duration. */
  steps: whole,
  ms,
  /** How long the members took to form a new group, or to give up. That says nothing about their links. */
  meetingMs: ms.optional(),
  /** Set if the engines added up the gradients in a group. */
  backend: z.enum(groupBackends).optional(),
  /** Set if they could not connect. For a while, the next rounds then use skein's own connections. */
  isBlocked: z.literal(true).optional(),
  /** Set if it finished the round alone, because somebody was late or gone. */
  isBroken: z.literal(true).optional(),
  /** Set if it took no part, because it has too little memory. */
  lacksMemory: z.literal(true).optional(),
  /** The places in the team of the members whose gradients were not finite, or far too large. */
  corrupt: z.array(whole.lt(maxTeam)).max(maxTeam).readonly().optional(),
  /** For each member, the mean cosine similarity of its gradients with the sum of the others'. */
  agreement: z.array(z.number()).max(maxTeam).readonly().optional(),
})

/** Names an owner and a backend, or proves that a peer has that owner. */
export const ownerTagSchema = z.string().max(32)

export type GroupOffer = Parsed<typeof groupOfferSchema>
const groupOfferSchema = z.strictObject({
  backend: z.enum(groupBackends),
  ranks: index.max(64),
  proof: ownerTagSchema,
  /** The team that formed the group in which the sender still is with these members. */
  formedBy: assignmentIdSchema.optional(),
})

const team = assignmentIdSchema
const piece = { team, step: index, piece: whole, values: z.instanceof(Uint8Array) as z.ZodType<Uint8Array> }

export type StepMessage = z.infer<typeof stepMessageSchema>
export const stepMessageSchema = z.discriminatedUnion('type', [
  // The sender has begun a round that may have a group. Without an offer, it cannot be in one.
  z.strictObject({ type: z.literal('offer'), team, offer: groupOfferSchema.optional() }),
  // An entry of the store through which the ranks find each other.
  z.strictObject({ type: z.literal('entry'), team, key: z.string().max(256), value: z.string() }),
  // The sender has its first gradient, and accepts those of the others from now on.
  z.strictObject({ type: z.literal('ready'), team }),
  // The sender takes no part in the steps after this one.
  z.strictObject({ type: z.literal('leave'), team, step: whole }),
  // A piece of the sender's gradient, for the member that averages it. The other fields describe the whole gradient.
  z.strictObject({
    type: z.literal('gradient'),
    ...piece,
    norm: z.number().nonnegative(),
    targets: whole,
    isLast: z.boolean(),
  }),
  // A piece of the average.
  z.strictObject({ type: z.literal('mean'), ...piece }),
])
