// With the recipe, a machine that is late or far too slow for its team rarely sends an update of its own. That would
// take as much of the link between the clusters as the average of the whole team.

import type { PeerId } from '../../../../base/ids.js'
import { unresponsiveMs } from '../../deadlines.js'
import type { LeaderState } from '../../leader-state.js'
import { propose } from '../../leading/raft/proposals.js'
import type { Assignment } from '../../ledger/entries.js'
import { memberOf, presentMembers, presentWorkers } from '../../ledger/ledger.js'
import type { Manifest } from '../../ledger/manifest.js'
import type { PeerSetup } from '../../state.js'
import type { StepContext } from '../../step-context.js'
import { keepsUp } from './forming.js'
import { spansClusters } from './grouping.js'

const savesLinks = ({ proposed }: LeaderState, { run }: PeerSetup): boolean =>
  run.recipe !== undefined && spansClusters(presentMembers(proposed))

/**
 * Refuses, without blame, the rounds that a team head has waited for in vain, and returns their workers. A member that is
 * late twice in a row may finish its round, because only that measures it, or shows that it hangs.
 */
export function dropLateRounds(
  ctx: StepContext,
  { team }: Assignment,
  { late = [], parts }: Manifest,
): PeerId[] {
  const { lead, setup } = ctx.state
  if (lead === null || team === undefined || !savesLinks(lead, setup)) return []
  const dropped = team.rounds
    .slice(1)
    .filter(
      ({ assignment, worker }) =>
        late.includes(assignment) &&
        !parts?.some((part) => part.assignment === assignment) &&
        lead.proposed.open.has(assignment) &&
        memberOf(lead.proposed, worker).settled.at(-1)?.outcome === 'apply' &&
        (worker === setup.self.id || ctx.at - (lead.heardAt.get(worker) ?? 0) < unresponsiveMs),
    )
  const reason = "it was too late for its cluster's average"
  for (const { assignment, worker } of dropped)
    propose(ctx, { kind: 'refuse', assignment, worker, reason, stale: true })
  return dropped.map(({ worker }) => worker)
}

/** A machine that is too slow for its team rests for this many of its steps after each round. */
const restingSteps = 16

/** How long a worker rests after a round. Its next one shows whether it has recovered. */
export function restMs(lead: LeaderState, setup: PeerSetup, id: PeerId): number {
  const { proposed } = lead
  const { speeds } = memberOf(proposed, id)
  // With a split batch, such a machine gets a smaller share or none.
  if (!savesLinks(lead, setup) || setup.run.inner.split || speeds.length === 0) return 0
  const stepMs = 1000 / speeds.at(-1)!
  const workers = presentWorkers(proposed).map((one) => one.id)
  return keepsUp(lead, setup.run, id, workers) || keepsUp(lead, setup.run, id, workers, stepMs)
    ? 0
    : restingSteps * stepMs
}
