// The leader checks every part of a team's average as if it were a separate contribution.

import type { AssignmentId } from '../../../../base/ids.js'
import { maxSteps } from '../../../inner/round-plan.js'
import { isLoop } from '../../../swarmfile/external.js'
import type { RunConfig } from '../../../swarmfile/run-schema.js'
import { movedBy, normProblem } from '../../leading/plausible.js'
import type { Assignment } from '../../ledger/entries.js'
import { type LedgerState, openAssignmentsOf } from '../../ledger/ledger.js'
import type { Manifest, Part, UpdateSize } from '../../ledger/manifest.js'
import type { PeerSetup } from '../../state.js'

export interface JudgedPart {
  readonly part: Part
  readonly round: Assignment
  readonly moved?: UpdateSize
  readonly problem: string | null
}

/** Checks the number of steps and the norm of one round's contribution. */
export function judgePart(part: Part, round: Assignment, ledger: LedgerState, setup: PeerSetup): JudgedPart {
  const problem = stepsProblem(part.steps, round, setup.run)
  if (problem !== null) return { part, round, problem }
  const moved = movedBy(part.norm, round, setup, part.steps)
  return { part, round, moved, problem: normProblem(moved, round, ledger, setup) }
}

/** Returns why this number of steps does not fit the assignment, or null if it does. */
export function stepsProblem(steps: number, assignment: Assignment, run: RunConfig): string | null {
  const most = maxSteps(assignment)
  // A user's loop may end at any step, and so may a lone worker whose batch gets split. A merge has no steps.
  const least =
    assignment.plan?.forMs === undefined && !isLoop(run) && !run.inner.split ? most : Math.min(1, most)
  if (steps < least || steps > most)
    return `it took ${steps} steps, but ${least < most ? `${least} to ` : ''}${most} were assigned`
  return null
}

/**
 * Returns the checked parts of an average, or why it is refused. A member is never blamed for what its team head
 * reports: after a refusal, each member sends its own contribution, which is checked separately. In a site, the
 * members' rounds expire instead.
 */
export function judgeTeam(
  { parts = [], norm }: Manifest,
  own: JudgedPart,
  ledger: LedgerState,
  setup: PeerSetup,
): readonly JudgedPart[] | { readonly reason: string; readonly blamesHead: boolean } {
  const unused = new Set(own.round.team?.rounds.map(({ assignment }) => assignment))
  if (own.part.assignment !== own.round.id || !parts.every(({ assignment }) => unused.delete(assignment)))
    return { reason: 'it averages other rounds than those of its team', blamesHead: true }
  const team = [own]
  for (const part of parts.slice(1)) {
    const round = ledger.open.get(part.assignment)
    const judged = round && judgePart(part, round, ledger, setup)
    if (judged?.problem !== null)
      return {
        reason: `it includes round ${part.assignment}, but ${judged?.problem ?? 'that is settled already'}`,
        blamesHead: false,
      }
    team.push(judged)
  }
  const problems = team.map(({ part, round }) => judgePart({ ...part, norm }, round, ledger, setup).problem)
  return problems.every((one) => one !== null) ? { reason: problems[0], blamesHead: true } : team
}

/** Whether the team head may still deliver this round. Fetching it too would send it over the slow link twice. */
export function comesWithTeam(ledger: LedgerState, id: AssignmentId): boolean {
  const head = ledger.open.get(id)?.head
  return (
    head !== undefined &&
    openAssignmentsOf(ledger, head).some(({ team }) =>
      team?.rounds.some(({ assignment }) => assignment === id),
    )
  )
}
