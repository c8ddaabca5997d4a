// What a leader reports about each entry once it is committed.

import { rateAt } from '../../inner/learning-rate.js'
import { batchesIn } from '../../records.js'
import { nameOf } from '../leading/raft/proposals.js'
import { startReasons } from '../reasons.js'
import { findSite } from '../sites/progress.js'
import { warnOfAbsence } from '../sites/table.js'
import { refuse, report, type StepContext } from '../step-context.js'
import type { VoterSets } from './configuration.js'
import type { AppliedRound, Entry } from './entries.js'
import { type LedgerState, memberOf, siteOf } from './ledger.js'

function reportVoters(ctx: StepContext, { voters, next }: VoterSets, reason: string): void {
  const names = (peers: VoterSets['voters']) => peers.map((peer) => nameOf(ctx, peer))
  report(ctx, { type: 'voters', voters: names(voters), next: next && names(next), reason })
}

/** Reports a committed entry. `before` is the ledger state that the entry was applied to. */
export function reportEntry(ctx: StepContext, entry: Entry, before: LedgerState): void {
  switch (entry.kind) {
    case 'no-op':
      // If a later leader commits this no-op, its author no longer leads.
      if (entry.term !== ctx.state.term) break
      report(ctx, {
        type: 'leader',
        term: entry.term,
        leader: nameOf(ctx, entry.leader),
        id: entry.leader,
        reason: entry.reason,
      })
      // A command that resumes the run knows nothing of earlier entries.
      if (entry.reason.startsWith(startReasons.resumed) && before.configuration.voters.length > 1)
        reportVoters(ctx, before.configuration, 'unchanged')
      break
    case 'admit': {
      const { name, peer: id, cluster, replica } = entry
      report(ctx, { type: 'joined', name, id, cluster, replica })
      break
    }
    case 'evict': {
      const member = memberOf(before, entry.peer)
      const { name, cluster, home } = member
      report(ctx, { type: 'left', name, id: entry.peer, cluster, reason: entry.reason })
      const hasOtherMachines =
        home && findSite(before, siteOf(member))?.machines.some((one) => one !== member)
      if (home !== undefined && home.steps > 0 && !hasOtherMachines && entry.peer !== ctx.state.setup.self.id)
        warnOfAbsence(ctx, name)
      break
    }
    case 'pause': {
      const { name, home } = memberOf(before, entry.peer)
      const site = home && findSite(before, siteOf(memberOf(before, entry.peer)))
      if (entry.peer === ctx.state.setup.self.id) break
      report(ctx, {
        type: 'paused',
        member: name,
        paused: entry.paused,
        ...(entry.forData && { forData: true }),
      })
      if (entry.paused && site?.machines.length === 1) warnOfAbsence(ctx, name)
      break
    }
    case 'revoke':
      refuse(ctx, 'peer', nameOf(ctx, entry.who), entry.reason)
      break
    case 'configure':
      reportVoters(ctx, entry, entry.reason)
      break
    case 'assign': {
      const { assignment, speed, fastest: maxSpeed, window } = entry
      if (assignment.merge !== undefined) break
      const { id, base: version, steps, shard, position } = assignment
      const worker = nameOf(ctx, assignment.worker)
      const { run, scheduleSteps } = ctx.state.setup
      const learningRate = rateAt({ inner: run.inner, scheduleSteps }, assignment, 1)
      report(ctx, {
        type: 'assigned',
        assignment: id,
        worker,
        version,
        steps,
        shard,
        position,
        speed,
        maxSpeed,
        learningRate,
        window,
      })
      break
    }
    case 'apply': {
      const { term, index, assignment, fragment, staleness, steps, loss, speed, apart } = entry
      const worker = nameOf(ctx, entry.worker)
      const batch = before.open.get(assignment)?.plan?.batch
      const applied = {
        type: 'applied',
        version: before.version + 1,
        term,
        index,
        worker,
        assignment,
        ...(fragment !== undefined && { fragment }),
        staleness,
        steps: steps + (apart?.steps ?? 0),
        ...(batch && { batchShare: batch.share }),
        loss,
        speed,
        ...(entry.parts && { parts: entry.parts.map((part) => partReport(ctx, part, before)) }),
        ...(apart !== undefined && { apart: apart.steps }),
        ...(apart?.lossBefore !== undefined && { lossBefore: apart.lossBefore }),
      } as const
      report(ctx, batch || entry.parts ? { ...applied, totalSteps: batchesIn(applied) } : applied)
      break
    }
    case 'refuse':
      refuse(ctx, 'contribution', nameOf(ctx, entry.worker), `${entry.assignment}: ${entry.reason}`, {
        assignment: entry.assignment,
      })
      break
    case 'expire':
      // The worker itself reports why a merge turn went unused.
      if (before.open.get(entry.assignment)?.merge !== undefined) break
      report(ctx, {
        type: 'expired',
        assignment: entry.assignment,
        worker: nameOf(ctx, entry.worker),
        reason: entry.reason,
      })
      break
    case 'limit':
    case 'tune':
    case 'redeem':
    case 'forget':
    case 'speed':
    case 'split':
    case 'validate':
    case 'finish':
      break
    default:
      entry satisfies never
  }
}

function partReport(
  ctx: StepContext,
  { worker, assignment, steps, loss, speed }: AppliedRound,
  before: LedgerState,
) {
  const batch = before.open.get(assignment)?.plan?.batch
  return {
    worker: nameOf(ctx, worker),
    assignment,
    steps,
    ...(batch && { batchShare: batch.share }),
    loss,
    speed,
  }
}
