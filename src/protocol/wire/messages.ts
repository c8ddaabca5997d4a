// The messages between peers. Each is validated against its schema on receipt, and its type is inferred from it.
//
// Control messages travel on direct streams, and published messages on gossip topics. A message may be lost or
// repeated. It never contains a tensor, but names it by a hash or a version, and the tensor travels in chunks.
// The sender is known from the connection or a signature, never from a field.

import * as z from 'zod'
import type { Candidate } from '../core/ledger/best.js'
import { stopSchema } from '../swarmfile/stop-schema.js'
import { copySchema } from './apart.js'
import { entrySchema } from './entries.js'
import {
  addressesSchema,
  assignmentIdSchema,
  exactly,
  hashSchema,
  index,
  invitationUsedSchema,
  name,
  type Parsed,
  peerIdSchema,
  revocationsSchema,
  roleSchema,
  speed,
  text,
  whole,
} from './fields.js'
import { manifestSchema } from './manifest.js'
import { ownerTagSchema } from './shared-steps.js'
import { siteDatasetSchema, sitesTableFields } from './sites.js'
import { timeOfStartSchema } from './time-spent.js'

/** Maximum number of ledger entries in one message; an entry takes 60 to 400 bytes. */
const MAX_ENTRIES = 1024
/** Maximum number of assignments per worker; a few are made in advance. */
const MAX_ASSIGNMENTS = 64
/** Maximum number of replicas in one message; if there are more, some of them are enough. */
const MAX_REPLICAS = 64

const message = <Type extends string, Fields extends z.ZodRawShape>(type: Type, fields: Fields) =>
  z.strictObject({ type: z.literal(type), ...fields })

/**
 * A fenced message carries a recovery generation (`epoch`) and a term. By comparing them with its own, the receiver
 * recognizes a deposed leader or a late answer.
 */
const fenced = <Type extends string, Fields extends z.ZodRawShape>(type: Type, fields: Fields) =>
  message(type, { epoch: whole, term: whole, ...fields })

const turnRequest = {
  /** Set if the sender has trained without a leader, and asks for a turn to merge the result. */
  apart: z.literal(true).optional(),
}
const amount = z.number().nonnegative()
const logPointSchema = z.strictObject({ index: whole, term: whole })
const entriesSchema = z.array(entrySchema).max(MAX_ENTRIES).readonly()
const heldSchema = z.strictObject({ version: whole, stateDigest: hashSchema })
const assignmentsSchema = z.array(assignmentIdSchema).max(MAX_ASSIGNMENTS).readonly()
const replicasSchema = z
  .array(z.strictObject({ peer: peerIdSchema, addresses: addressesSchema }))
  .max(MAX_REPLICAS)
  .readonly()
const benchmarkKindSchema = z.enum(['steps', 'link'])

/** The messages that only a leader sends. */
export type LeaderMessage = Parsed<(typeof fromLeader)[number]>
const fromLeader = [
  // Tells a member that the sender still leads this term. The member answers with a `pulse`.
  fenced('heartbeat', {
    /** The ledger is committed up to this index. */
    index: whole,
    version: whole,
    /** The leader's clock at the time of sending. The pulse echoes this time, and the leader's lease counts from it. */
    beat: z.number(),
    /** How long the run has been in progress. */
    elapsedMs: amount,
    /** The index of the newest entry that changed the replicas. A worker with an older set asks for the current set. */
    replicasAt: whole,
    /** The local steps applied so far. Set if the run lets peers train without a leader. */
    steps: whole.optional(),
  }),
  // Tells a peer that it is admitted. It also offers a snapshot to a replica that needs one.
  fenced('welcome', {
    /** Whether the receiver is to be a replica. */
    replica: z.boolean(),
    replicas: replicasSchema,
    replicasAt: whole,
    /** The peers and invitations revoked so far. Later revocations arrive as entries. */
    revoked: revocationsSchema,
    /** The outer state that a replica should fetch; null if entries are enough to bring the replica up to date. */
    snapshot: heldSchema.nullable(),
    /** Where the leader's log begins, if the offer is repeated. A replica that has reached it needs no snapshot. */
    logBase: whole.optional(),
    /** The sender's invitation, as in `join`. A sender that leaves the field out has proved nothing about its ticket. */
    through: invitationUsedSchema.optional(),
  }),
  // Refuses a `join`.
  fenced('turned-away', { reason: text }),
  // Raft's AppendEntries: gives a replica the entries that follow `prev`, and the leader's commit index.
  fenced('append', { prev: logPointSchema, entries: entriesSchema, commit: whole }),
  // Raft's TimeoutNow: asks the leader's chosen successor to start an election at once.
  fenced('take-over', {}),
  // Gives workers the committed entries that concern them, by gossip or directly.
  fenced('entries', { entries: entriesSchema }),
  // Tells a worker the verdict on a round whose entry is no longer in the log.
  fenced('settled', {
    assignment: assignmentIdSchema,
    /** Null if the leader has forgotten the verdict, or if this worker never had such a round. */
    outcome: z.enum(['apply', 'refuse', 'expire']).nullable(),
    /** The version that the contribution produced, if it was applied. */
    version: whole.nullable(),
  }),
  // Announces a version, with the digests of theta alone (`digest`) and of the whole outer state (`stateDigest`).
  // At the end of a run it is also sent directly to a worker, to name the final version.
  fenced('version', { version: whole, digest: hashSchema, stateDigest: hashSchema }),
  // Names the best version at the end of a run. The receiver saves it, and answers with `kept`.
  fenced('best', {
    best: exactly<Candidate>()(z.strictObject({ version: index, loss: z.number(), digest: hashSchema })),
    /** The loss of the version that the run began with. */
    firstLoss: z.number().nullable(),
  }),
  // Tells the members of a federated run how each site is doing.
  fenced('homes', sitesTableFields),
  // Tells the members that the leader has summarized the finished run, so they may exit.
  fenced('dismiss', {}),
  // Asks a member to time a few steps, or a download from the leader. The member answers with `benchmarked`.
  fenced('benchmark', { of: benchmarkKindSchema }),
  // Asks the voters for their digests of a version on which a replica and the leader disagree. They answer with
  // `digest-of`.
  fenced('want-digest', { version: whole }),
  // Tells a replica that its outer state differs from the majority's, so it must restore itself from a snapshot.
  fenced('heal', { version: whole, stateDigest: hashSchema }),
] as const

/** The messages that are addressed to a leader. */
export type MemberMessage = Parsed<(typeof toLeader)[number]>
const toLeader = [
  // Answers a heartbeat with what the member holds and what it is doing.
  fenced('pulse', {
    /** The `beat` of that heartbeat; -1 if a replica sends the pulse unasked, to report a different digest. */
    beat: z.number(),
    /** The last entry of a replica's log that the leader need not send again. A plain worker sends 0. */
    index: whole,
    /** The version and digest of the sender's outer state; null if it has no usable outer state. */
    held: heldSchema.nullable(),
    phase: z.enum(['idle', 'fetching', 'training', 'offering']),
    /** All open assignments that the sender knows to be its own. */
    assignments: assignmentsSchema,
    /** The step that the current round has reached; 0 unless the sender is training. */
    step: whole,
    /** A site repeats its latest loss here, in case its `validated` message was lost or the leader has changed. */
    validated: z.strictObject({ version: whole, loss: z.number() }).optional(),
    /** Set if the sender wants no rounds, because its user has paused it or because it waits for its data. */
    paused: z.literal([true, 'data']).optional(),
    ...turnRequest,
  }),
  // Asks for admission. The leader answers with `welcome` or `turned-away`, and any other peer with `redirect`.
  message('join', {
    name,
    cluster: name,
    role: roleSchema,
    /** The local steps per second in a short calibration; null if there was no calibration. */
    speed: speed.nullable(),
    /** The same for machines that one owner has started together, and whose engines can form a group. */
    owner: ownerTagSchema.optional(),
    /** The sender's assignments in progress, even if they were restored after a restart or continued without a leader. */
    holding: assignmentsSchema,
    /** Where the sender's log ends; null if it has no log. */
    log: logPointSchema.nullable(),
    addresses: addressesSchema,
    /** The invitation by which the sender joined. The receiver fills it in from the sender's certificates. */
    through: invitationUsedSchema,
    /** Describes the dataset of the sender's site, in a federated run. */
    home: siteDatasetSchema.optional(),
    ...turnRequest,
  }),
  // Answers `append`. With `ok`, the replica has stored its log durably up to `index`, including the payloads.
  // Without `ok`, the leader has to resend the entries after `index`.
  fenced('appended', { ok: z.boolean(), index: whole }),
  // Answers `want-digest`. The digest is null if the voter never computed that version, or has forgotten it.
  fenced('digest-of', { version: whole, stateDigest: hashSchema.nullable() }),
  // Answers `benchmark` with the time of a step on a whole batch, or of a download as large as a contribution.
  message('benchmarked', { of: benchmarkKindSchema, ms: amount }),
  // Offers a finished contribution, whose payload the leader can fetch by hash. It is repeated until there is a verdict.
  message('offer', { manifest: manifestSchema }),
  // Reports that a round has failed, so its contribution will not come.
  message('give-up', {
    /** Set if the worker has finished the round, and needs to hear any verdict that exists already. */
    isTrained: z.literal(true).optional(),
    assignment: assignmentIdSchema,
    reason: text,
    ...turnRequest,
  }),
  // Reports the validation loss that the validator or a site has measured, in nats per token.
  message('validated', { version: whole, loss: z.number() }),
  // Answers `best` once the sender has saved that version, or has found that it cannot get it.
  message('kept', { version: whole }),
  // Announces that the sender is leaving the run.
  message('leave', { reason: text }),
  // A replica asks the leader to revoke a peer, or an invitation and all who joined by it. `who` is the id or the key.
  message('shut-out', { who: peerIdSchema, reason: text }),
  // A replica asks the leader to replace the run's stop rule.
  message('ask-limit', { stop: stopSchema }),
  // A replica lists the other replicas that it is connected to, whenever they change.
  message('reaches', { peers: z.array(peerIdSchema).max(MAX_REPLICAS).readonly() }),
  // Reports a member's totals at the end of a run.
  message('farewell', {
    /** The share of wall-clock time spent in local steps. */
    utilisation: amount,
    /** The part of that time which only emulated a slower device. */
    emulated: amount,
    bytesSent: z.record(z.string().max(64), amount).readonly(),
    interClusterBytes: amount,
    timeSpent: timeOfStartSchema.optional(),
  }),
] as const

/** The messages for which neither the sender nor the receiver has to lead. */
const betweenPeers = [
  // Raft's RequestVote: a candidate asks a voter to elect it for this term.
  fenced('ask-vote', {
    /** True in a pre-vote, which only asks how the voter would vote. */
    pre: z.boolean(),
    /** Where the candidate's log ends. */
    last: logPointSchema,
    /** True if the leader itself asked for this election, so that its lease is no reason to refuse. */
    transfer: z.boolean(),
  }),
  // Answers `ask-vote`.
  fenced('vote', { pre: z.boolean(), granted: z.boolean(), reason: text }),
  // Points the receiver to the leader and the replicas, as far as the sender knows them.
  fenced('redirect', {
    leader: peerIdSchema.nullable(),
    replicas: replicasSchema,
    /** Set if the sender saw the run finish, and has heard no leader since. */
    finished: z.strictObject({ version: whole, reason: text }).optional(),
  }),
  // A team head tells a member that it can now serve the base version of the member's round. `through` is as in `join`.
  message('base-ready', { through: invitationUsedSchema, assignment: assignmentIdSchema }),
  // A team member offers its contribution to the team head, which fetches the payload by hash.
  message('part-ready', { manifest: manifestSchema }),
  // Tells all reachable peers that the sender trains without a leader, and which copies of its model they can fetch.
  // `through` is as in `join`.
  message('branching', { copies: z.array(copySchema).max(2).readonly(), through: invitationUsedSchema }),
  // The founder or a replica tells all reachable peers to save and stop, without handing over any duty.
  // `by` names the peer whose user asked for the stop.
  message('stop-run', { by: name }),
  // Any other peer confirms to all reachable peers that it has received `stop-run`.
  message('stopping', {}),
] as const

export type Message = LeaderMessage | MemberMessage | Parsed<(typeof betweenPeers)[number]>
export const messageSchema = z.discriminatedUnion('type', [...fromLeader, ...toLeader, ...betweenPeers])
