// Plans a round: its steps and its data, and in a run with a recipe also its learning rates and its duration.

import type { PeerId } from '../../../../base/ids.js'
import { hasWindows, pacingOf } from '../../../outer/pacing.js'
import { leastSteps, parallelStepFactor } from '../../../outer/site-shares.js'
import { recipeChooses } from '../../../recipe/choices.js'
import { betasFor } from '../../../recipe/global-batch.js'
import { lookaheadFor } from '../../../recipe/tuning.js'
import { allows } from '../../../swarmfile/combinations.js'
import { isLoop } from '../../../swarmfile/external.js'
import type { RunConfig } from '../../../swarmfile/run-schema.js'
import type { LeaderState } from '../../leader-state.js'
import type { Assignment } from '../../ledger/entries.js'
import {
  hasOverlap,
  type Member,
  memberOf,
  nextInterval,
  nextIntervals,
  openAssignmentsOf,
  presentWorkers,
  shardsFor,
} from '../../ledger/ledger.js'
import { stepsOfSites } from '../../sites/progress.js'
import type { PeerSetup } from '../../state.js'
import { changeRounds, type StepContext } from '../../step-context.js'
import type { SharedRound } from '../../teams/leader/sharing.js'
import { askForLoss } from '../../validation/collecting.js'
import { timeLimitOf } from '../stop.js'
import {
  commitsSlowly,
  progressFor,
  ratesFor,
  roundDurationMs,
  type ScheduleState,
  scheduleState,
  stepsForNextRound,
} from './applying-recipe.js'
import { hasOpenRoundInWindow, planTimedRound, runningCadence, waitMs } from './cadence.js'
import { fitsLinks } from './links.js'
import {
  fastestOf,
  graceWindowMs,
  type Pace,
  paceOf,
  shareOfSpeed,
  speedOf,
  stepsFor,
} from './round-times.js'

/** The settings that are shared by all rounds that start together. */
export interface RoundConditions extends Pace {
  /** The number of the grace window that the rounds belong to. */
  readonly window: number
  /** The steps of the fastest worker in a full round, H in the paper. */
  readonly localSteps: number
  /** The steps of each machine, if site quotas decide them. A machine without steps skips this round. */
  readonly stepsByMachine?: ReadonlyMap<PeerId, number>
  /** The members of the team, with the team head first, if the rounds belong to one. */
  readonly team?: readonly PeerId[]
  /** Set if some or all of that team share their steps. */
  readonly shared?: SharedRound
  /** The run's position in its learning rate schedule; null without a recipe. */
  readonly schedule: ScheduleState | null
}

/** The run with the recipe's choices in place of the defaults. */
function tunedConfig(run: RunConfig, { proposed: { tuned } }: LeaderState): RunConfig {
  if (tuned === undefined) return run
  return { ...run, localSteps: tuned.tuning.localSteps, align: recipeChooses(run, 'align') || run.align }
}

/**
 * Whether a worker that began the run, or its link, has not been measured yet. A user's loop is not calibrated, and its first steps are
 * slow. Without a wait, which `haveWaitedEnough` limits, the others might finish a short run before it is back.
 */
const awaitsFirstSpeeds = ({ proposed }: LeaderState, { run }: PeerSetup): boolean =>
  run.grace === 'auto' &&
  proposed.window === 1 &&
  (fitsLinks(proposed, run) ||
    proposed.open.some(({ worker }) => speedOf(memberOf(proposed, worker)) === null))

/** The length of a grace window that opens now. It is infinite if the window waits for all workers. */
export function windowMs(lead: LeaderState, setup: PeerSetup, at: number): number {
  const { run } = setup
  if (pacingOf(run) === 'quotas' || awaitsFirstSpeeds(lead, setup)) return Number.POSITIVE_INFINITY
  return lead.rounds.cadence === null
    ? graceWindowMs(lead, tunedConfig(run, lead))
    : waitMs(lead.rounds.cadence, at, hasOverlap(lead.proposed, run))
}

/** Whether rounds of the current window are still open; null if the run's pacing does not tie rounds to windows. */
export const isWindowAwaited = (lead: LeaderState, run: RunConfig, at: number): boolean | null =>
  hasWindows(pacingOf(run)) ? hasOpenRoundInWindow(lead, at) : null

/**
 * Returns the conditions for the rounds that these workers start now. If the rounds are timed and start a new window,
 * it also sets that window's deadline.
 */
export function beginRounds(
  ctx: StepContext,
  lead: LeaderState,
  workers: readonly PeerId[],
): RoundConditions {
  const { run } = ctx.state.setup
  const { proposed } = lead
  const fastest = fastestOf(proposed)
  const schedule = scheduleState(ctx, lead)
  const running = runningCadence(lead, ctx.at)
  if (running !== null)
    return { fastest, ends: null, schedule, window: proposed.window, localSteps: running.steps }
  const localSteps =
    proposed.tuned === undefined ? run.localSteps : stepsForNextRound(ctx, lead, proposed.tuned.tuning)
  if (pacingOf(run) === 'quotas') {
    const stepsByMachine = stepsOfSites(proposed, ctx.state.setup, localSteps, workers)
    return { fastest, ends: null, schedule, window: proposed.window + 1, localSteps, stepsByMachine }
  }
  if (pacingOf(run) === 'timed' && fastest !== null) {
    const everyMs = roundDurationMs(lead, run, (1000 * localSteps) / fastest)
    changeRounds(ctx, { cadence: { dueAt: ctx.at + everyMs, everyMs, steps: localSteps, speed: fastest } })
  }
  const pace = paceOf(lead, { ...tunedConfig(run, lead), localSteps }, workers, ctx.at)
  return { ...pace, schedule, window: proposed.window + 1, localSteps }
}

/** The conditions for rounds that are assigned in advance. */
export const conditionsAhead = (ctx: StepContext, lead: LeaderState): RoundConditions => ({
  fastest: fastestOf(lead.proposed),
  ends: null,
  schedule: scheduleState(ctx, lead),
  window: lead.proposed.window,
  localSteps: tunedConfig(ctx.state.setup.run, lead).localSteps,
})

/** The steps of a worker's next round, unless that is timed. */
export function fixedStepsFor(
  lead: LeaderState,
  run: RunConfig,
  worker: PeerId,
  conditions: RoundConditions,
): number {
  const { stepsByMachine, localSteps } = conditions
  const text = memberOf(lead.proposed, worker).home?.text
  return (
    stepsByMachine?.get(worker) ??
    Math.max(
      text === undefined ? 0 : leastSteps(text, run),
      stepsFor(lead, { ...tunedConfig(run, lead), localSteps }, worker, conditions),
    )
  )
}

/** A timed round reserves data for this many times its expected steps, in case the worker is faster than expected. */
export const dataReserveFactor = 1.5

/**
 * Chooses the steps and data of a worker's next round, and with a recipe the rest of its plan. The result must be
 * assigned, because a request for a site's validation is recorded here.
 */
export function planRound(
  ctx: StepContext,
  lead: LeaderState,
  worker: PeerId,
  shardIndex: number,
  conditions: RoundConditions,
): Pick<Assignment, 'position' | 'steps' | 'plan' | 'sharing'> {
  const { run } = ctx.state.setup
  const { proposed } = lead
  const { cadence } = lead.rounds
  const { localSteps, window, schedule } = conditions
  const member = memberOf(proposed, worker)
  const text = member.home?.text
  const shard = shardsFor(proposed, worker)[shardIndex]
  const shared = conditions.shared?.batches.has(worker) ? conditions.shared : undefined
  const fixedSteps = shared?.steps ?? fixedStepsFor(lead, run, worker, conditions)
  if (schedule === null) return nextInterval(shard, fixedSteps)
  // A single worker takes a fixed number of steps, so that a seed gives the same model regardless of timing.
  const isAlone = presentWorkers(proposed).length === 1 && timeLimitOf(ctx) === null
  const { team, stepsByMachine } = conditions
  // Machines that share their steps need the same learning rates, so all of them get the timing of the team head.
  const timedBy = shared && team ? memberOf(proposed, team[0]) : member
  const timed =
    cadence === null || isAlone
      ? null
      : planTimedRound(
          cadence,
          lead,
          timedBy.id,
          ctx.at,
          timedBy.ahead !== undefined,
          team?.[0],
          shared?.stepMs,
        )
  const limit = recipeChooses(run, 'localSteps') ? Number.POSITIVE_INFINITY : localSteps
  const expected = timed?.steps ?? (pacingOf(run) === 'timed' ? localSteps : fixedSteps)
  const maxSteps = timed === null ? expected : Math.min(limit, Math.ceil(dataReserveFactor * expected))
  const steps = Math.min(expected, maxSteps)
  // A step ahead has to end before the next round's first step. If only one fits in a round, the team would wait for two.
  const wouldDelayTeam = team !== undefined && shared === undefined && steps === 1
  const overlaps = hasOverlap(proposed, run) && cadence !== null && commitsSlowly(proposed, ctx.state.setup)
  const ahead = overlaps && !wouldDelayTeam ? maxSteps - 1 : 0
  const overlapIntervals = (one: Member) => (one.ahead?.shard === shardIndex ? one.ahead.intervals : [])
  const others = hasOverlap(proposed, run)
    ? presentWorkers(proposed)
        .filter((one) => one !== member)
        .flatMap(overlapIntervals)
    : []
  const batch = shared?.batches.get(worker) ?? member.batch
  const batchShare = batch?.share ?? 1
  const intervals = nextIntervals(shard, maxSteps + ahead, batchShare, {
    own: overlapIntervals(member),
    others,
    isRepacked: run.inner.split === true,
  })
  const { split, codec } = schedule.tuning
  // A lookahead takes the same two vectors as overlap.
  const anticipates =
    (codec === 'int2' || codec === 'sparse') && (run.inner.overlap ?? allows(run, 'overlap'))
  const openRounds = openAssignmentsOf(proposed, worker).length
  const stride =
    team && stepsByMachine ? parallelStepFactor(team.map((id) => stepsByMachine.get(id) ?? 0)) : 1
  const span = timed?.span ?? localSteps
  return {
    position: intervals[0].position,
    steps,
    ...(shared && { sharing: shared.sharingFor(worker) }),
    plan: {
      intervals,
      rates: ratesFor(ctx.state.setup, proposed, schedule, span, openRounds, text, stride),
      ...(isLoop(run) && progressFor(schedule, span, openRounds)),
      share: steps / localSteps,
      ...(batchShare < 1 && { batch }),
      ...(split && {
        adamw: {
          ...(shared ? { beta2: run.inner.beta2 } : betasFor(run, batchShare)),
          weightDecay: split.weightDecay,
        },
      }),
      ...(stride > 1 &&
        recipeChooses(run, 'inner.beta1') && {
          adamw: { beta1: run.inner.beta1 ** stride, beta2: run.inner.beta2 },
        }),
      ...(codec && { codec }),
      ...(anticipates && {
        lookahead: lookaheadFor(schedule.tuning, shareOfSpeed(proposed, team ?? [worker])),
      }),
      ...(ahead > 0 && { ahead }),
      ...(timed !== null && { forMs: timed.forMs }),
      ...(hasWindows(pacingOf(run)) && (timed?.isDue ?? true) && { window }),
      ...(askForLoss(ctx, worker, proposed.version) && { validates: true }),
    },
  }
}
