// Applies the recipe, which chooses a run's settings automatically.
//
// The formulas are in protocol/recipe. This file gives them the leader's measurements, and puts the results into
// entries: the run's settings into `tune`, a round's learning rates into `assign`, and a contribution's weight and
// outer step into `apply`. Replicas only read these entries, so their results do not depend on any clock.

import type { PeerId } from '../../../../base/ids.js'
import { median, sum } from '../../../../base/statistics.js'
import type { Rates, RoundPlan } from '../../../inner/round-plan.js'
import { fastestSpeed } from '../../../outer/dylu.js'
import { type Horizon, horizonOf, roundsLeft } from '../../../outer/horizon.js'
import { hasWindows, pacingOf } from '../../../outer/pacing.js'
import { costsOf, hasSlowHost } from '../../../outer/round-costs.js'
import { type SiteDataset, sharesOfLargest, siteWeight } from '../../../outer/site-shares.js'
import { recipeChooses, tunesOuter, whitensAdapters } from '../../../recipe/choices.js'
import { ratesBetween, rewarmed } from '../../../recipe/decay.js'
import { maxTransferShare } from '../../../recipe/exchange.js'
import { warmupFor } from '../../../recipe/fitting.js'
import { rateFactorOf } from '../../../recipe/plan.js'
import { defaultSteps, runLengthInSteps } from '../../../recipe/round-length.js'
import { type Tuning, tuningFor } from '../../../recipe/tuning.js'
import {
  batchesOf,
  stepShares,
  type WorkerMeasurement,
  weightByTokens,
  weightOf,
} from '../../../recipe/worker-weights.js'
import type { RunConfig } from '../../../swarmfile/run-schema.js'
import type { LeaderState, Timing } from '../../leader-state.js'
import type { ApplyEntry, Assignment } from '../../ledger/entries.js'
import {
  commitsOverNetwork,
  hasOverlap,
  isCutShort,
  keepsFailing,
  type LedgerState,
  type Member,
  memberOf,
  mostSteps,
  siteOf,
} from '../../ledger/ledger.js'
import { sitesProgress, tokenCountIn } from '../../sites/progress.js'
import type { PeerSetup } from '../../state.js'
import { changeRounds, changeTimes, type StepContext } from '../../step-context.js'
import { shareOfTeam, teammatesIn } from '../../teams/leader/grouping.js'
import { chooseSharing, usualTeams } from '../../teams/leader/sharing.js'
import { propose } from '../raft/proposals.js'
import { currentEpochPlan, currentStopRule, timeLimitOf } from '../stop.js'
import { applyStandby, convertOverheads, measureLinks } from './links.js'
import { fastestOf, minOverheadMs, speedOf, timingsOf, typicalTransferMs } from './round-times.js'
import { changesTraffic, differSignificantly, explainTuning, hasSameWorkers } from './tuning-changes.js'
import { missedOverheadMs } from './waiting.js'

/** Proposes a `tune` entry if the current settings no longer suit the run. The caller has to check `mayPropose`. */
export function tuneIfDue(ctx: StepContext): void {
  const standby = () => `${ctx.state.lead?.proposed.tuned?.tuning.standby}`
  const before = standby()
  tuneOnce(ctx)
  applyStandby(ctx)
  // The other settings were chosen for the workers that have trained until now.
  if (standby() !== before) tuneOnce(ctx)
}

function tuneOnce(ctx: StepContext): void {
  const { lead, setup } = ctx.state
  if (lead === null || setup.run.recipe === undefined) return
  const { contributingMs, outerStepMs } = costsOf(ctx.state)
  const speed = limitingSpeed(lead, setup)
  const teams = chooseSharing(ctx, lead)
  const workers = measureWorkers(lead, setup, [], teams)
  const contributions = contributionsPerRound(workers, lead, setup, teams)
  const upkeepMs = contributingMs + contributions * outerStepMs
  const facts = {
    ...setup,
    workers,
    contributions,
    teams,
    commitsSlowly: commitsSlowly(lead.proposed, setup),
    hasSlowHost: hasSlowHost(setup),
    pause: msToSteps(minOverheadMs(lead), speed),
    upkeep: msToSteps(upkeepMs, speed),
    links: measureLinks(ctx, lead, upkeepMs, msToSteps(1, speed)),
    epochFactor: epochFactorOf(ctx, lead),
    horizon: horizonAt(ctx, lead, defaultSteps),
    keptRate:
      setup.keepsRate && recipeChooses(setup.run, 'inner.learningRate')
        ? lead.proposed.tuned?.tuning.innerRate
        : undefined,
  }
  const tuning = tuningFor(facts)
  const isUrgent = facts.links !== undefined && changesTraffic(lead.proposed.tuned?.tuning ?? tuning, tuning)
  if (!isUrgent && !shouldRetune(lead.proposed, tuning, facts.horizon)) return
  if (facts.links !== undefined) convertOverheads(ctx, tuning, facts.links, msToSteps(1, speed))
  propose(ctx, { kind: 'tune', tuning, reason: explainTuning(tuning, facts) })
}

/**
 * Whether a commit takes long enough for a worker to train meanwhile. It does if it involves another machine. Otherwise
 * the only worker is the leader itself, so the answer depends on this peer's hardware.
 */
export const commitsSlowly = (proposed: LedgerState, setup: PeerSetup): boolean =>
  commitsOverNetwork(proposed) || hasSlowHost(setup)

/**
 * The number of contributions per round, in which a team counts once. With quotas, the list already has one entry per
 * site.
 */
const contributionsPerRound = (
  { length }: readonly WorkerMeasurement[],
  { proposed }: LeaderState,
  { run }: PeerSetup,
  teams?: Tuning['teams'],
): number => Math.max(1, pacingOf(run) === 'quotas' ? length : length - teammatesIn(proposed, run, teams))

const epochFactorOf = (ctx: StepContext, { proposed }: LeaderState): number | undefined =>
  currentStopRule(ctx).epochs === 'auto' ? (proposed.tuned?.tuning.epochFactor ?? 1) : undefined

/** The maximum number of windows for which outdated settings are kept. */
const maxHoldWindows = 100
/**
 * With a split batch, unsuitable learning rates and momentum are kept for at most this share of the run, which may have
 * only two dozen rounds. They depend on the workers' shares. The first shares are often uneven, because a
 * founder is measured while it validates and serves the joiner; settings chosen for them are too timid afterwards.
 * The same limit holds for rounds that are too long, since the downloads of joiners make the first ones look slow.
 */
const maxHoldShareOfRun = 1 / 20

/**
 * Whether new settings should replace the current ones now. A change in the number of workers applies at once. Speeds
 * fluctuate throughout a run, so the wait before other changes doubles each time.
 */
function shouldRetune({ tuned, window }: LedgerState, tuning: Tuning, horizon: Horizon | null): boolean {
  if (tuned === undefined || tuned.isOutdated || !hasSameWorkers(tuned.tuning, tuning)) return true
  // Rounds are shortened at once when a slow link recovers, because long rounds add epochs to a short run.
  if (tuned.tuning.epochFactor !== undefined && 2 * tuning.localSteps < tuned.tuning.localSteps) return true
  const rounds = runLengthInSteps(horizon, tuned.tuning.localSteps) / tuned.tuning.localSteps
  const { innerRate, outerRate, momentum } = tuning
  const isUrgent = differSignificantly(tuned.tuning, {
    ...tuned.tuning,
    ...(tuning.split && { innerRate, outerRate, momentum }),
    localSteps: Math.min(tuned.tuning.localSteps, tuning.localSteps),
  })
  const limit = isUrgent ? Math.floor(maxHoldShareOfRun * rounds) : maxHoldWindows
  const hold = Math.min(maxHoldWindows, limit, tuned.window - tuned.since)
  return window - tuned.window >= hold && differSignificantly(tuned.tuning, tuning)
}

/**
 * Describes the active workers for the recipe, with speeds relative to the fastest worker and times in its steps.
 * Overhead counts only for timed rounds, as only those lose steps to a slow link.
 */
function measureWorkers(
  lead: LeaderState,
  setup: PeerSetup,
  except: readonly PeerId[] = [],
  teams = lead.proposed.tuned?.tuning.teams,
): WorkerMeasurement[] {
  const { run } = setup
  const pacing = pacingOf(run)
  if (pacing === 'quotas')
    return sharesOfLargest(sitesProgress(lead.proposed, setup).present).map((speed) => ({
      speed,
      overhead: 0,
    }))
  const all = timingsOf(lead).filter(({ trains }) => trains)
  const excepted = except.map((id) => lead.proposed.members.get(id))
  const workers = all.filter(({ member }) => !excepted.includes(member))
  const fastest = fastestSpeed(all.map(({ speed }) => speed).filter((speed) => speed !== null))
  const [pauseMs, usualMs] = [minOverheadMs(lead, all), median(lead.times.overheads)]
  // Only timed rounds whose length the recipe chooses can have more than H steps.
  const maxSpeedShare = pacing === 'timed' && recipeChooses(run, 'localSteps') ? Number.POSITIVE_INFINITY : 1
  // With a split batch, the other workers have taken over the share of a worker that keeps failing.
  const delivering = run.inner.split ? workers.filter(({ member }) => !keepsFailing(member)) : workers
  // With a split batch, the leader benchmarks the link of an expired round instead.
  const missedMs = (member: Member) => (run.inner.split ? null : missedOverheadMs(lead, setup, member))
  const sharing = usualTeams(lead, setup, teams)
  const inTeam = ({ member: { id } }: Timing): Partial<WorkerMeasurement> => {
    const team = sharing.get(id)
    if (team === undefined) return {}
    return { team: team.name, speed: 1 / msToSteps(team.stepMs, fastest), batch: team.batches.get(id)?.share }
  }
  return (delivering.length > 0 ? delivering : workers).map((timing) => ({
    speed: run.dylu ? Math.min(maxSpeedShare, speedShare(timing, fastest)) : 1,
    overhead:
      pacing === 'timed'
        ? msToSteps((missedMs(timing.member) ?? timing.overheadMs ?? usualMs) - pauseMs, fastest)
        : 0,
    transfer: run.inner.split
      ? msToSteps(typicalTransferMs(lead, timing.member.id) ?? 0, fastest)
      : undefined,
    overlaps: hasOverlap(lead.proposed, run),
    batch: run.inner.split ? timing.member.batch?.share : undefined,
    ...inTeam(timing),
  }))
}

/**
 * The speed in steps per second that determines how long a round of H steps takes; null if unknown. It is the fastest
 * worker's speed or, with quotas, that of the site that is slowest for its quota.
 */
function limitingSpeed({ proposed }: LeaderState, setup: PeerSetup): number | null {
  if (pacingOf(setup.run) !== 'quotas') return fastestOf(proposed)
  const { present } = sitesProgress(proposed, setup)
  const speeds = present.map(({ machines }) => sum(machines.map((one) => speedOf(one) ?? Infinity)))
  const paces = sharesOfLargest(present).map((share, i) => speeds[i] / share)
  return paces.some(Number.isFinite) ? Math.min(...paces) : null
}

/**
 * A worker's speed relative to `fastest`. With many workers, `fastest` is a percentile, so the ratio may exceed 1. Such
 * a ratio is trusted only once the worker has contributed.
 */
function speedShare({ member, speed }: Timing, fastest: number | null): number {
  const share = fastest === null ? 1 : (speed ?? fastest) / fastest
  return share > 1 && member.contributions === 0 ? 1 : share
}

const msToSteps = (ms: number, fastest: number | null): number => (ms / 1000) * (fastest ?? 0)

/** The duration of a round whose steps take `trainMs`, including the overhead that overlap does not hide. */
export const roundDurationMs = (lead: LeaderState, run: RunConfig, trainMs: number): number =>
  trainMs +
  Math.max(0, minOverheadMs(lead) - (hasOverlap(lead.proposed, run) ? maxTransferShare * trainMs : 0))

/** The number of batches that all workers together read while the fastest takes one step. */
const batchesPerStep = (workers: readonly WorkerMeasurement[]): number => sum(batchesOf(workers)) || 1

/**
 * The expected number of batches in the whole run. It is infinite if neither data nor time limits the run, because
 * smaller batches would then only make it learn less.
 */
export function batchesInRun(ctx: StepContext, lead: LeaderState): number {
  const horizon = horizonAt(ctx, lead, defaultSteps)
  if (horizon === null || horizon.by === 'versions') return Number.POSITIVE_INFINITY
  const batches =
    runLengthInSteps(horizon, defaultSteps) * batchesPerStep(measureWorkers(lead, ctx.state.setup))
  return batches / (epochFactorOf(ctx, lead) ?? 1)
}

/** The expected time until training ends; infinite if it cannot be foreseen. */
export function msLeft(ctx: StepContext, lead: LeaderState): number {
  const { setup } = ctx.state
  const steps = lead.proposed.tuned?.tuning.localSteps ?? defaultSteps
  const [horizon, speed] = [horizonAt(ctx, lead, steps), limitingSpeed(lead, setup)]
  // The horizon of a user's own schedule is not the end of the run, which continues beyond it.
  if (horizon === null || speed === null || setup.run.inner.scheduleSteps !== undefined)
    return Number.POSITIVE_INFINITY
  return roundsLeft(horizon) * roundDurationMs(lead, setup.run, (1000 * steps) / speed)
}

/**
 * The run's progress and expected end, if the fastest worker takes `steps` steps per round; null if no end is known.
 */
function horizonAt(ctx: StepContext, lead: LeaderState, steps: number): Horizon | null {
  const { setup } = ctx.state
  const workers = measureWorkers(lead, setup)
  const fastest = limitingSpeed(lead, setup)
  return horizonOf(
    setup.run,
    currentStopRule(ctx),
    {
      version: lead.proposed.version,
      steps: lead.proposed.steps,
      ...tokenCountIn(ctx.state),
      epochPlan: currentEpochPlan(ctx.state),
      time: timeLimitOf(ctx),
      priorSteps: setup.priorSteps,
    },
    {
      versions: contributionsPerRound(workers, lead, setup),
      steps: steps * batchesPerStep(workers),
      ms: fastest === null ? null : roundDurationMs(lead, setup.run, (1000 * steps) / fastest),
    },
  )
}

/** With a time limit, the last round ends early by this share of its length, so that it is applied before the limit. */
const timeLimitMargin = 0.1

/** Steps of the fastest worker in the round that begins now. The last round ends when the run does. */
export function stepsForNextRound(ctx: StepContext, lead: LeaderState, { localSteps }: Tuning): number {
  const { run } = ctx.state.setup
  const horizon = horizonAt(ctx, lead, localSteps)
  if (horizon === null || horizon.by === 'versions' || run.inner.scheduleSteps !== undefined)
    return localSteps
  const left = roundsLeft(horizon)
  const pause = msToSteps(minOverheadMs(lead), limitingSpeed(lead, ctx.state.setup))
  const steps =
    horizon.by === 'time'
      ? Math.floor(left * (1 - timeLimitMargin) * (localSteps + pause) - pause)
      : Math.round(left * localSteps)
  return Math.max(1, Math.min(localSteps, steps))
}

/**
 * The run's position in its schedule. Computing it visits every worker, so rounds that start together share the result.
 */
export interface ScheduleState {
  readonly tuning: Tuning
  readonly horizon: Horizon | null
}

export function scheduleState(ctx: StepContext, lead: LeaderState): ScheduleState | null {
  const tuning = lead.proposed.tuned?.tuning
  return tuning === undefined ? null : { tuning, horizon: horizonAt(ctx, lead, tuning.localSteps) }
}

/**
 * The learning rates of a round.
 *
 * @param span the round's duration, in steps of the fastest worker
 * @param openRounds the number of rounds that the worker has to finish first
 * @param text the dataset of the worker's site, in a federated run
 * @param stride the factor on the learning rate if a site's machines divide its steps
 */
export function ratesFor(
  setup: PeerSetup,
  proposed: LedgerState,
  { tuning, horizon }: ScheduleState,
  span: number,
  openRounds: number,
  text?: SiteDataset,
  stride = 1,
): Rates {
  const { localSteps } = tuning
  const innerRate = tuning.innerRate * rateFactorOf(text, setup) * stride
  const rounds = [openRounds, openRounds + span / localSteps] as const
  // The founder sized a fine-tune's warm-up for its epochs. It is resized if time or versions end the run instead,
  // or if workers with Muon take far fewer steps than one alone.
  const fitsWarmup =
    setup.isWarm &&
    recipeChooses(setup.run, 'inner.warmupSteps') &&
    horizon !== null &&
    (horizon.by === 'time' || horizon.by === 'versions' || (tuning.split && whitensAdapters(setup.run)))
  const { from, to } = ratesBetween(horizon, rounds, innerRate, setup.run)
  const { priorSteps = 0 } = setup
  const extended = proposed.extended ?? (priorSteps > 0 ? { rate: 0, steps: 0 } : null)
  const smoothed = (rate: number, ahead: number): number => {
    if (extended === null || horizon === null) return rate
    const since = (horizon.done * (priorSteps + extended.steps)) / (priorSteps + proposed.steps)
    return since < 1 ? rewarmed(rate, extended.rate, horizon.done + ahead * horizon.perRound, since) : rate
  }
  return {
    from: smoothed(from, rounds[0]),
    to: smoothed(to, rounds[1]),
    warmed: mostSteps(proposed) + openRounds * localSteps,
    ...(fitsWarmup && { warmupSteps: warmupFor(localSteps / horizon.perRound) }),
  }
}

/**
 * The completed fraction of the run at the start and the end of a round, which a user's loop needs for its own
 * schedule. It is absent if no end is known. The parameters are those of `ratesFor`.
 */
export function progressFor(
  { tuning, horizon }: ScheduleState,
  span: number,
  openRounds: number,
): Pick<RoundPlan, 'progress'> {
  if (horizon === null) return {}
  const after = (rounds: number) => Math.min(1, horizon.done + rounds * horizon.perRound)
  return { progress: [after(openRounds), after(openRounds + span / tuning.localSteps)] }
}

function weightOfSite({ proposed }: LeaderState, setup: PeerSetup, worker: PeerId): number {
  const { present } = sitesProgress(proposed, setup)
  const own = present.findIndex(({ id }) => id === siteOf(memberOf(proposed, worker)))
  return siteWeight(present, own, setup.isWarm)
}

/**
 * Chooses a contribution's weight and the settings of its outer step; null if the recipe does not tune the outer step.
 * A team's weight is the sum of the weights of its rounds. If rounds belong to windows, the last awaited contribution
 * of a window updates the momentum, which is recorded here. Otherwise every Nth contribution does (Alg. 3).
 */
export function outerStepFor(
  ctx: StepContext,
  rounds: readonly Assignment[],
  staleness: number,
): Required<Pick<ApplyEntry, 'weight' | 'tuned'>> | null {
  const { lead, setup } = ctx.state
  const [{ plan, worker }] = rounds
  const tuning = lead?.proposed.tuned?.tuning
  if (lead === null || tuning === undefined || plan === undefined || !tunesOuter(setup.run)) return null
  const { bufferSize, localSteps, outerRate: learningRate, momentum } = tuning
  const { open, version } = lead.proposed
  const byCount = { learningRate, momentum, isMilestone: (version + 1) % bufferSize === 0 }
  if (!recipeChooses(setup.run, 'outer.bufferSize'))
    return { weight: shareOfTeam(rounds, lead.proposed, setup.run) / bufferSize, tuned: byCount }
  // A round that was cut short for joiners was trained alone, so it has the full weight.
  if (bufferSize === 1 && isCutShort(rounds[0], memberOf(lead.proposed, worker)))
    return { weight: 1, tuned: byCount }
  // A stale update gets less weight.
  const roundsLate = Math.max(0, staleness / bufferSize - 1 - setup.run.roundsAhead)
  // Suspects are left out of the total, which raises the weights of the other workers.
  const suspects = lead.watch.suspects.filter((suspect) => suspect !== worker)
  changeTimes(ctx, { timings: timingsOf(lead) })
  const workers = measureWorkers(ctx.state.lead ?? lead, setup, suspects)
  const shares = stepShares(workers, localSteps)
  const inRound = sum(
    rounds.map(({ plan: { share, batch } = plan }) =>
      tuning.split
        ? weightByTokens(share, batch?.share ?? 1, workers)
        : weightOf(share * (batch?.share ?? 1), shares),
    ),
  )
  // Workers that cannot meet a window's deadline are not in its total weight, so together they count as one worker.
  const offScheduleWorkers = plan.window === undefined ? shares.filter((share) => share === 0).length : 0
  const weight =
    pacingOf(setup.run) === 'quotas'
      ? weightOfSite(lead, setup, worker)
      : inRound / Math.max(1, offScheduleWorkers) / (1 + roundsLate)
  if (!hasWindows(pacingOf(setup.run))) return { weight, tuned: byCount }
  // A suspect's contribution may be refused, so the momentum update does not wait for it.
  const isAwaited = (other: Assignment) =>
    !rounds.some(({ id }) => id === other.id) &&
    other.plan?.window === plan.window &&
    !lead.watch.suspects.includes(other.worker)
  const isMilestone =
    plan.window !== undefined && plan.window !== lead.rounds.lastMomentumWindow && !open.some(isAwaited)
  if (isMilestone) changeRounds(ctx, { lastMomentumWindow: plan.window })
  return { weight, tuned: { learningRate, momentum, isMilestone } }
}
