// The leader's periodic work. Each heartbeat renews the lease once a majority answers it. The same timer evicts silent
// members, expires overdue rounds, and retries whatever was postponed or may have been lost.

import type { PeerId } from '../../../../base/ids.js'
import { filterKeys } from '../../../../base/records.js'
import { awaitsMerges, queueMergeTurn } from '../../apart/merge-turns.js'
import { turnRequest } from '../../apart/returning.js'
import { resetApartIfUnused } from '../../apart/training.js'
import { beatsPerCrowdBeat, electionTimeoutMs, heartbeatMs, lateBeatMs, silenceMs } from '../../deadlines.js'
import { repeatInquiry } from '../../following/agreement.js'
import { asksForPause } from '../../following/pulse.js'
import { bucketOf, isCrowd } from '../../ledger/crowd.js'
import { machinesOf, memberList, presentMembers } from '../../ledger/ledger.js'
import type { Heartbeat } from '../../messages.js'
import { sendSitesTable } from '../../sites/table.js'
import { changeLead, changeSites, changeTimes, emit, type StepContext, send } from '../../step-context.js'
import { stepDown } from '../../terms.js'
import { expireStrandedParts, orderArrived } from '../arrivals.js'
import { welcome } from '../membership/admission.js'
import { evict } from '../membership/evicting.js'
import { notePause } from '../membership/pauses.js'
import { promoteIfDue } from '../membership/promoting.js'
import { finishRevocations, requestRevocation } from '../membership/revoking.js'
import { assignIfDue, endLongWaits } from '../scheduling/assigning.js'
import { expireOverdue, resumeAfterBackoff } from '../scheduling/failed-rounds.js'
import { reportStartPeers } from '../scheduling/gathering.js'
import { benchmarkIfDue } from '../scheduling/remeasuring.js'
import { stopIfDue } from '../stop.js'
import { suspectsPresent } from '../watching.js'
import { configureIfDue } from './configuring.js'
import { holdsLease } from './proposals.js'
import { followers, progressOf } from './replication.js'

/** Runs once per heartbeat: announces the leader, evicts silent members and expires overdue rounds. */
export function onHeartbeatTimer(ctx: StepContext): void {
  if (ctx.state.lead === null) return
  emit(ctx, { type: 'set-timer', name: 'heartbeat', afterMs: heartbeatMs })
  allowForStall(ctx)
  if (stepDownWithoutMajority(ctx)) return
  sendHeartbeats(ctx)
  if (!holdsLease(ctx)) return
  evictSilent(ctx)
  expireOverdue(ctx)
  expireStrandedParts(ctx)
  reportStartPeers(ctx)
  resumeAfterBackoff(ctx)
  endLongWaits(ctx)
  benchmarkIfDue(ctx)
  // A suspect's contribution may be waiting for a control from another round that has just expired.
  if (ctx.state.lead !== null && suspectsPresent(ctx.state.lead) > 0) orderArrived(ctx)
  // The leader's own worker sends no pulses, so its requests to pause or merge are read here.
  notePause(ctx, ctx.state.setup.self.id, asksForPause(ctx.state))
  resetApartIfUnused(ctx)
  if (turnRequest(ctx.state).apart) queueMergeTurn(ctx, ctx.state.setup.self.id)
  if (awaitsMerges(ctx)) assignIfDue(ctx)
  repeatInquiry(ctx)
  forgetDeparted(ctx)
  configureIfDue(ctx)
  promoteIfDue(ctx)
  stopIfDue(ctx)
  requestRevocation(ctx)
  finishRevocations(ctx)
  sendSitesTable(ctx)
}

/** Steps down if no majority has answered within the election timeout. Returns whether it did. */
function stepDownWithoutMajority(ctx: StepContext): boolean {
  // At the end of a run, its voters leave before the leader does.
  if (ctx.state.finishing !== null || holdsLease(ctx, electionTimeoutMs([]))) return false
  stepDown(ctx, `no answer from a majority of the voters for ${electionTimeoutMs([]) / 1000} s`)
  return true
}

function sendHeartbeats(ctx: StepContext): void {
  const { lead, replica, setup, generation, beganAt } = ctx.state
  if (lead === null || replica === null) return
  const { ledger } = replica
  const heartbeat: Heartbeat = {
    type: 'heartbeat',
    epoch: generation,
    term: lead.term,
    index: ledger.index,
    version: ledger.version,
    beat: ctx.at,
    elapsedMs: ctx.at - beganAt,
    replicasAt: ledger.replicasAt,
    ...(setup.run.apart === 'train' && { steps: ledger.steps }),
  }
  // In a crowd, plain workers get only some heartbeats. After the end they get all, or they would stop waiting.
  const every = isCrowd(lead.proposed) && ledger.finished === null ? beatsPerCrowdBeat : 1
  const members = presentMembers(lead.proposed)
    .filter(({ id }) => bucketOf(id, every) === lead.beats % every)
    .map(({ id }) => id)
  changeLead(ctx, { beats: lead.beats + 1 })
  for (const peer of new Set([...followers(ctx), ...members])) {
    if (peer === setup.self.id) continue
    send(ctx, peer, heartbeat)
    // Entries that this peer needs are no longer in the log, so it gets a snapshot.
    if (progressOf(ctx, peer).next <= replica.base.index) welcome(ctx, peer, null, true)
  }
}

/**
 * Evicts members that have fallen silent. This stops once the run has finished, so that a peer that was cut off
 * can still learn of the end while the leader waits for its totals.
 */
function evictSilent(ctx: StepContext): void {
  const { lead, setup } = ctx.state
  if (lead === null || lead.proposed.finished !== null) return
  for (const { id } of presentMembers(lead.proposed)) {
    if (id === setup.self.id) continue
    const silentMs = ctx.at - (lead.heardAt.get(id) ?? lead.since)
    if (silentMs > silenceMs) evict(ctx, id, false, `silent for ${Math.round(silentMs / 1000)} s`)
  }
}

/**
 * Discounts the time for which this process was stalled. The members' messages from that time are still unread, so it
 * must not count as their silence or against their rounds.
 */
function allowForStall(ctx: StepContext): void {
  const { lead } = ctx.state
  if (lead === null) return
  const gapMs = ctx.at - lead.beatAt
  changeLead(ctx, { beatAt: ctx.at })
  if (gapMs < lateBeatMs) return
  const later = (at: number) => at + gapMs
  changeLead(ctx, { heardAt: lead.heardAt.map(later) })
  changeTimes(ctx, {
    assignedAt: lead.times.assignedAt.map(later),
    inheritedAt: later(lead.times.inheritedAt),
  })
}

/** Deletes the progress, timings and losses of absent peers, so that these records do not accumulate. */
function forgetDeparted(ctx: StepContext): void {
  const { lead } = ctx.state
  if (lead === null) return
  const { members } = lead.proposed
  const absent = memberList(members, 'absent').map(({ id }) => id)
  const following = followers(ctx)
  const isPresent = (id: PeerId) => members.get(id)?.present === true
  changeLead(ctx, {
    heardAt: lead.heardAt.deleteAll(absent),
    replicaConnections: filterKeys(lead.replicaConnections, isPresent),
    progress: filterKeys(lead.progress, (id) => following.includes(id)),
  })
  if (absent.length === 0) return
  const { requestedVersions, losses } = lead.sites
  const hasMachine = (site: PeerId) => machinesOf(lead.proposed, site).some(({ present }) => present)
  changeSites(ctx, {
    requestedVersions: filterKeys(requestedVersions, hasMachine),
    losses: filterKeys(losses, hasMachine),
  })
  changeTimes(ctx, {
    overheadsByWorker: lead.times.overheadsByWorker.deleteAll(absent),
    transfers: lead.times.transfers.deleteAll(absent),
    benchmarks: lead.times.benchmarks.deleteAll(absent),
  })
}
