// Detects and repairs replicas whose outer state has diverged, for example after a flipped bit.
//
// Equal versions must have equal digests. If a replica reports a different digest from the leader's, the leader opens
// an inquiry: it asks all voters for their digest of that version, and assigns no rounds meanwhile. The digest of the
// majority wins, and the other replicas recover from a snapshot. A leader in the minority steps down first. If every
// voter has a digest and none has a majority, the run ends.

import type { Hash, PeerId, Version } from '../../../base/ids.js'
import { silenceMs, unresponsiveMs } from '../deadlines.js'
import type { Inquiry } from '../leader-state.js'
import { nameOf, propose } from '../leading/raft/proposals.js'
import { assignIfDue } from '../leading/scheduling/assigning.js'
import { allVoters, isMajority } from '../ledger/configuration.js'
import type { DigestOf, Pulse, VersionReady } from '../messages.js'
import { findAnnouncement } from '../state.js'
import { changeLead, refuse, type StepContext, send, sendToLeader } from '../step-context.js'
import { stepDown } from '../terms.js'
import { pulse } from './pulse.js'
import { recoverFromSnapshot, rememberAnnounced } from './replica.js'

/** Digest of the state that this replica computed for a version; null if it has none on record. */
function ownStateDigest({ state }: StepContext, version: Version): Hash | null {
  if (state.replica === null || state.replica.healing !== null) return null
  return state.replica.computedVersions.findLast((one) => one.version === version)?.stateDigest ?? null
}

/** Records the digests that the leader has announced for a version, and compares this replica's state with them. */
export function onVersionAnnounced(ctx: StepContext, message: VersionReady): void {
  rememberAnnounced(ctx, message)
  reportDigestMismatch(ctx, message.version)
}

/** Sends a pulse at once if this replica's digest of a version differs from the leader's, so that an inquiry begins. */
export function reportDigestMismatch(ctx: StepContext, version: Version): void {
  const mine = ownStateDigest(ctx, version)
  const theirs = findAnnouncement(ctx.state, version)?.stateDigest
  if (mine === null || theirs === undefined || mine === theirs || ctx.state.lead !== null) return
  sendToLeader(ctx, pulse(ctx.state, -1))
}

/**
 * Compares the digest in a replica's pulse with the leader's own. If they differ, the leader asks all voters, as it may
 * be wrong itself and would spread the error with its next snapshot. A plain worker cannot cause an inquiry.
 */
export function compareWithMember(ctx: StepContext, from: PeerId, { held }: Pulse): void {
  const { lead } = ctx.state
  if (lead === null || held === null) return
  const mine = ownStateDigest(ctx, held.version)
  if (mine === null) return
  if (mine === held.stateDigest) return noteAgreement(ctx, from, held.version)
  const short = (digest: Hash) => digest.slice(0, 12)
  const reason = `its version ${held.version} has digest ${short(held.stateDigest)} instead of ${short(mine)}`
  refuse(ctx, 'outer state', nameOf(ctx, from), reason)
  const isFromVoter = voters(ctx).includes(from)
  if (!isFromVoter && lead.proposed.members.get(from)?.replica !== true) return
  if (!isFromVoter && lead.confirmedVersion !== null && held.version <= lead.confirmedVersion)
    return sendHeal(ctx, from, held.version, mine)
  if (isFromVoter && lead.inquiry?.version === held.version) return noteAnswer(ctx, from, held.stateDigest)
  // Only one inquiry runs at a time, and no rounds are assigned meanwhile.
  if (lead.inquiry !== null) return
  const answers = { [ctx.state.setup.self.id]: mine, [from]: held.stateDigest }
  changeLead(ctx, { inquiry: { version: held.version, answers, since: ctx.at } })
  askPendingVoters(ctx)
  decideInquiry(ctx)
}

/** Counts a voter for the leader's digest if it agrees on the disputed version, or on a later one that builds on it. */
function noteAgreement(ctx: StepContext, from: PeerId, version: Version): void {
  const inquiry = ctx.state.lead?.inquiry
  if (inquiry != null && version >= inquiry.version)
    noteAnswer(ctx, from, inquiry.answers[ctx.state.setup.self.id])
}

/** Asks the voters that have not answered yet, or had not computed the version when they were asked. */
function askPendingVoters(ctx: StepContext): void {
  const { lead, generation, term } = ctx.state
  const inquiry = lead?.inquiry
  if (inquiry == null) return
  for (const voter of voters(ctx))
    if (inquiry.answers[voter] == null)
      send(ctx, voter, { type: 'want-digest', epoch: generation, term, version: inquiry.version })
}

/** Whether an inquiry has timed out. The timeout is longer while some voter has not answered at all. */
function isOverdue(ctx: StepContext, { answers, since }: Inquiry): boolean {
  const allHaveAnswered = voters(ctx).every((voter) => answers[voter] !== undefined)
  return ctx.at - since >= (allHaveAnswered ? unresponsiveMs : silenceMs)
}

/**
 * Whether the leader refuses to serve snapshots, because its state is disputed and must not spread. It serves them
 * again once the inquiry is overdue, as a voter then has to be restored or replaced, which takes a snapshot.
 */
export function withholdsSnapshots(ctx: StepContext): boolean {
  const inquiry = ctx.state.lead?.inquiry
  return inquiry != null && !isOverdue(ctx, inquiry)
}

/**
 * Repeats an open inquiry with every heartbeat. If it is overdue and some voter has no digest of the version, it is
 * dropped, and a later version will show the difference again. If only silent voters are missing, it stays open until
 * they return or are replaced.
 */
export function repeatInquiry(ctx: StepContext): void {
  const inquiry = ctx.state.lead?.inquiry
  if (inquiry == null) return
  const answers = voters(ctx).map((voter): Hash | null | undefined => inquiry.answers[voter])
  const lacksOnlySilent = answers.includes(undefined) && !answers.includes(null)
  if (lacksOnlySilent || !isOverdue(ctx, inquiry)) return askPendingVoters(ctx)
  changeLead(ctx, { inquiry: null })
  assignIfDue(ctx)
}

export function onWantDigest(ctx: StepContext, from: PeerId, version: Version): void {
  const { generation, term } = ctx.state
  const stateDigest = ownStateDigest(ctx, version)
  send(ctx, from, { type: 'digest-of', epoch: generation, term, version, stateDigest })
}

export function onDigestOf(ctx: StepContext, from: PeerId, { version, stateDigest }: DigestOf): void {
  if (ctx.state.lead?.inquiry?.version === version) noteAnswer(ctx, from, stateDigest)
}

function noteAnswer(ctx: StepContext, from: PeerId, digest: Hash | null): void {
  const inquiry = ctx.state.lead?.inquiry
  if (inquiry == null || !voters(ctx).includes(from)) return
  changeLead(ctx, { inquiry: { ...inquiry, answers: { ...inquiry.answers, [from]: digest } } })
  decideInquiry(ctx)
}

/** Closes the inquiry once a digest has a majority, and ends the run if all voters have answered without one. */
function decideInquiry(ctx: StepContext): void {
  const { lead, replica, setup } = ctx.state
  const inquiry = lead?.inquiry
  if (inquiry == null || replica === null) return
  // During joint consensus, the majority is taken over the union of both sets, because a set with a single voter would
  // always agree with itself.
  const all = { ...replica.configuration, voters: voters(ctx), next: null }
  const majorityDigest = digestsOf(inquiry).find((digest) => isMajority(all, votersWith(inquiry, digest)))
  if (majorityDigest !== undefined) return resolveInquiry(ctx, inquiry, majorityDigest)
  const { version, answers } = inquiry
  if (voters(ctx).some((voter) => answers[voter] == null)) return
  changeLead(ctx, { inquiry: null })
  const held = digestsOf(inquiry).map(
    (digest) => `${digest.slice(0, 12)} on ${namesWithDigest(ctx, inquiry, digest)}`,
  )
  const reason = `no majority of the voters agrees on version ${version}: ${held.join(', ')}`
  refuse(ctx, `version ${version}`, setup.self.name, reason)
  if (lead?.proposed.finished === null) propose(ctx, { kind: 'finish', reason, ok: false })
}

/** Makes every replica that answered with another digest than the majority's recover, including the leader. */
function resolveInquiry(ctx: StepContext, inquiry: Inquiry, majorityDigest: Hash): void {
  const { setup } = ctx.state
  const { version, answers } = inquiry
  changeLead(ctx, { inquiry: null })
  for (const [peer, digest] of Object.entries(answers) as [PeerId, Hash | null][])
    if (digest !== null && digest !== majorityDigest && peer !== setup.self.id)
      sendHeal(ctx, peer, version, majorityDigest)
  if (answers[setup.self.id] === majorityDigest) {
    changeLead(ctx, { confirmedVersion: version })
    return assignIfDue(ctx)
  }
  const reason = `version ${version} differs from that of the majority (${namesWithDigest(ctx, inquiry, majorityDigest)})`
  stepDown(ctx, reason)
  recoverFromSnapshot(ctx, reason)
}

const sendHeal = (ctx: StepContext, to: PeerId, version: Version, stateDigest: Hash): void =>
  send(ctx, to, { type: 'heal', epoch: ctx.state.generation, term: ctx.state.term, version, stateDigest })

/** Recovers from a snapshot if this replica's state differs from the majority's, which has `stateDigest`. */
export function onHeal(ctx: StepContext, version: Version, stateDigest: Hash): void {
  const mine = ownStateDigest(ctx, version)
  if (mine === null || mine === stateDigest) return
  const [here, there] = [mine, stateDigest].map((digest) => digest.slice(0, 12))
  recoverFromSnapshot(ctx, `version ${version} has digest ${here} here, but ${there} on most voters`)
}

const voters = ({ state }: StepContext): readonly PeerId[] =>
  state.replica === null ? [] : allVoters(state.replica.configuration)

const digestsOf = ({ answers }: Inquiry): readonly Hash[] => [
  ...new Set(Object.values(answers).filter((digest) => digest !== null)),
]

const votersWith = ({ answers }: Inquiry, digest: Hash): readonly PeerId[] =>
  (Object.keys(answers) as PeerId[]).filter((peer) => answers[peer] === digest)

const namesWithDigest = (ctx: StepContext, inquiry: Inquiry, digest: Hash): string =>
  votersWith(inquiry, digest)
    .map((peer) => nameOf(ctx, peer))
    .join(' and ')
