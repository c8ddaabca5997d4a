// Bounds the records of former members, which would otherwise grow with every browser tab and batch job that ever joined.

import type { PeerId } from '../../../../base/ids.js'
import { filterKeys } from '../../../../base/records.js'
import { allVoters } from '../../ledger/configuration.js'
import { verdictsOf } from '../../ledger/entries.js'
import { type LedgerState, memberList, mostSteps, sequentialSteps } from '../../ledger/ledger.js'
import { maxMembers } from '../../ledger/limits.js'
import { changeLead, changeRounds, type StepContext } from '../../step-context.js'
import { propose } from '../raft/proposals.js'

/** As many as can be present, so that nobody is forgotten when a whole swarm loses its connection. */
export const maxFormerMembers = maxMembers
/** More than one, so that a ledger above the limit shrinks. */
const maxForgottenAtOnce = 16

/** Makes room for a new member, by forgetting those that have been absent for longest. */
export function forgetFormerMembers(ctx: StepContext): void {
  const { lead, replica } = ctx.state
  if (lead === null || replica === null) return
  const absent = memberList(lead.proposed.members, 'absent')
  const excess = absent.length - maxFormerMembers
  if (excess <= 0) return
  const needed = neededRecords(lead.proposed)
  // The leader still looks up the workers of the rounds in its log.
  const inLog = new Set(replica.log.flatMap(verdictsOf).map(({ worker }) => worker))
  const gone = absent
    .filter(({ id }) => !needed.has(id) && !inLog.has(id))
    .sort((a, b) => (a.evictedAt ?? 0) - (b.evictedAt ?? 0))
    .slice(0, Math.min(excess, maxForgottenAtOnce))
    .map(({ id }) => id)
  for (const peer of gone) propose(ctx, { kind: 'forget', peer })
  const stays = (id: PeerId) => !gone.includes(id)
  const { watch, broadcast, rounds } = lead
  changeLead(ctx, {
    broadcast: { ...broadcast, lastAssigned: broadcast.lastAssigned.deleteAll(gone) },
    watch: {
      ...watch,
      recent: watch.recent.filter(({ worker }) => stays(worker)),
      comparisons: watch.comparisons.deleteAll(gone),
      suspects: watch.suspects.filter(stays),
      duplicateSenders: watch.duplicateSenders.filter(stays),
      warned: watch.warned.filter(stays),
    },
  })
  changeRounds(ctx, { backoffUntil: filterKeys(rounds.backoffUntil, stays) })
}

/** The members whose records the quorum, a site's progress, a revocation or the run's count of steps depends on. */
function neededRecords(ledger: LedgerState): ReadonlySet<PeerId | undefined> {
  const members = memberList(ledger.members)
  return new Set([
    ...allVoters(ledger.configuration),
    ...members.filter((one) => one.home !== undefined || one.revokedAlone !== undefined).map(({ id }) => id),
    // They keep their tickets closed, which a ticket that is revoked itself does not need.
    ...members
      .filter(({ id, through }) => id in ledger.revoked && through && !(through.invitation in ledger.revoked))
      .map(({ id }) => id),
    ...members.map(({ through }) => through?.by),
    members.find(({ steps }) => steps === mostSteps(ledger))?.id,
    members.find(({ steps, inheritedSteps = 0 }) => steps + inheritedSteps === sequentialSteps(ledger))?.id,
  ])
}
