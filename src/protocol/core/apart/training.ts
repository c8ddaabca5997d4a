// Training without a leader, which `run.apart: train` allows.
//
// A worker that has not heard a leader for `apartMs` plans its own rounds, and follows the run's schedule and stop rule
// as far as it knows them. It writes nothing to the ledger, so Raft's guarantees are not affected. It averages its
// model with the peers that it can reach (branch.ts), and merges the result once there is a leader again
// (returning.ts).

import type { PeerId } from '../../../base/ids.js'
import { hash32, stream, uniform } from '../../../base/random.js'
import { sum } from '../../../base/statistics.js'
import type { StreamPlace } from '../../inner/token-stream.js'
import { horizonOf } from '../../outer/horizon.js'
import { draw, probabilities } from '../../outer/shard-sampling.js'
import { leastSteps } from '../../outer/site-shares.js'
import type { Round } from '../../ports/trainer.js'
import { ratesBetween } from '../../recipe/decay.js'
import { innerRate, rateFactorOf } from '../../recipe/plan.js'
import { runLengthInSteps } from '../../recipe/round-length.js'
import { apartMs } from '../deadlines.js'
import type { EventOf } from '../events.js'
import { currentEpochPlan, currentStopRule, stopReason, timeLimitOf } from '../leading/stop.js'
import { nextInterval, openAssignmentsOf, siteOf } from '../ledger/ledger.js'
import { type Apart, stepsBeyond } from '../ledger/stints.js'
import type { PeerSetup, PeerState, RunEnd } from '../state.js'
import { change, changeApart, changeWorker, emit, report, type StepContext, warn } from '../step-context.js'
import { branchSize, offerCopy, planExchange, refreshBranch } from './branch.js'
import { noBranch, type TrainedApart } from './state.js'

/** Sets up the state for training without a leader, either afresh or from what was saved before a restart. */
export function restoreApart(ctx: StepContext, trained: TrainedApart): void {
  changeWorker(ctx, { apart: { trained, phase: 'standing', failures: 0, branch: noBranch } })
}

/** Starts another round if there is still no leader. It is called by the rejoin timer and after each such round. */
export function trainApartIfDue(ctx: StepContext): void {
  if (!mayTrainApart(ctx)) return
  const isFirst = ctx.state.worker.apart === null
  if (isFirst) restoreApart(ctx, progressAtLeaderLoss(ctx.state))
  const {
    worker: { apart },
    setup,
  } = ctx.state
  if (apart?.phase !== 'standing') return refreshBranch(ctx)
  const { trained } = apart
  const reason = reasonToStop(ctx, trained)
  if (reason !== null) return stopApart(ctx, reason)
  if (isFirst) reportProgress(ctx, trained, null)
  changeApart(ctx, { phase: 'training' })
  const from = trained.steps === 0 ? startingPoint(ctx.state, trained) : null
  const round = nextRound(setup, trained)
  emit(ctx, {
    type: 'train-apart',
    ...placeInStream(ctx.state, round.shard),
    from,
    round: withPlan(ctx, round, trained),
    ...planExchange(setup.self.id, apart),
  })
  refreshBranch(ctx)
}

function reportProgress(
  ctx: StepContext,
  { since, ran, steps, rounds }: TrainedApart,
  loss: number | null,
): void {
  report(ctx, { type: 'apart', since, ran, steps, rounds, loss, ...branchSize(ctx.state) })
}

function mayTrainApart({ state, at }: StepContext): boolean {
  const { setup, ready, finishing, leaving, lead, leader, heardLeaderAt, worker } = state
  if (setup.run.apart !== 'train' || setup.self.role === 'holder') return false
  if (state.paused || state.finishedBefore !== null) return false
  if (!ready || finishing !== null || leaving || worker.now.phase === 'training') return false
  return lead === null && leader === null && at - heardLeaderAt >= apartMs
}

/**
 * The state of the run when this worker lost its leader. A replica takes it from its ledger, other workers
 * from what they last heard.
 */
function progressAtLeaderLoss({ replica, worker, runSteps }: PeerState): TrainedApart {
  const isSound = replica !== null && replica.healing === null
  const since = isSound ? replica.applied : worker.base
  return { since, ran: replica?.ledger.steps ?? runSteps, steps: 0, rounds: 0 }
}

/** The starting point of the first round: the base version, and the worker's own contributions that it lacks. */
function startingPoint({ worker }: PeerState, { since: base }: Apart) {
  const lacking = worker.pending.filter(({ version }) => version === null || version > base)
  return { base, without: lacking.map(({ manifest }) => manifest.assignment) }
}

/**
 * Chooses the next round's position: as far into each shard's schedule as the run would be after these steps.
 * The shard is drawn at random, and the data comes in an order that no other peer uses, because the less the
 * work of different peers overlaps, the more merging it is worth.
 */
function nextRound({ self, run, shardSizes, scheduleSteps }: PeerSetup, trained: TrainedApart): RoundApart {
  const { since, ran, steps, rounds, others = [] } = trained
  const order = hash32(run.seed, since, ...charCodes(self.id))
  const none = shardSizes.map(() => 0)
  const shard = draw(probabilities(shardSizes, none), uniform(order, stream.apart, rounds))
  const share = (ran + steps + stepsBeyond(others)) / sum(scheduleSteps)
  const position = Math.floor(share * scheduleSteps[shard])
  if (self.siteDataset === undefined) return { shard, position, steps: run.localSteps, order }
  const most = Math.min(run.localSteps, Math.ceil(self.siteDataset.passSteps))
  return { shard: 0, position: steps, steps: Math.max(leastSteps(self.siteDataset, run), most), order }
}

/**
 * A replica that is restarted without a leader has only its ledger to tell it where it was in a streamed dataset.
 *
 * @param drawn the shard to take if it had none
 */
function placeInStream(
  { replica, setup: { self, isStreamed } }: PeerState,
  drawn: number,
): { place?: StreamPlace } {
  if (replica === null || !isStreamed) return {}
  const shard = replica.ledger.members.get(self.id)?.shard ?? drawn
  const own = replica.ledger.shards[shard]
  const { position } = openAssignmentsOf(replica.ledger, self.id).at(0) ?? nextInterval(own, 1)
  return { place: { shard, position, cursor: own.cursor } }
}

/** With a recipe, adds the round's learning rates, which decay towards this worker's estimate of the run's end. */
function withPlan(ctx: StepContext, round: RoundApart, trained: TrainedApart): RoundApart {
  const { setup, replica, worker } = ctx.state
  const { run, tokensPerStep } = setup
  if (run.recipe === undefined) return round
  const { position, steps } = round
  const reached = progressWithBranch(setup, trained)
  const horizon = horizonOf(
    run,
    currentStopRule(ctx),
    {
      ...reached,
      tokensPerStep,
      epochPlan: currentEpochPlan(ctx.state),
      time: timeLimitOf(ctx),
      priorSteps: setup.priorSteps,
    },
    { versions: 1, steps, ms: worker.speed ? (1000 * steps) / worker.speed : null },
  )
  // These steps read whole batches, so a learning rate that was tuned for a split batch does not apply.
  const tuned = run.inner.split ? undefined : replica?.ledger.tuned
  const usual = tuned?.tuning.innerRate ?? innerRate(setup, runLengthInSteps(horizon, steps))
  const peak = usual * rateFactorOf(setup.self.siteDataset, setup)
  const rates = { ...ratesBetween(horizon, [0, 1], peak, run), warmed: reached.steps }
  return { ...round, plan: { intervals: [{ position, steps }], rates } }
}

type RoundApart = Omit<Round, 'theta'>

const charCodes = (id: PeerId): readonly number[] => Array.from(id, (letter) => letter.charCodeAt(0))

/** The run's progress including this branch's work. Each round of each peer counts as a version. */
function progressWithBranch({ run }: PeerSetup, { since, ran, steps, rounds, others = [] }: TrainedApart) {
  const more = stepsBeyond(others)
  return { version: since + rounds + Math.floor(more / run.localSteps), steps: ran + steps + more }
}

/**
 * The maximum number of epochs that a site trains without a leader. More would outweigh the sites outside its branch.
 */
const maxSiteEpochs = 2

/** Returns why no further round may start without a leader, or null. The run's stop rule also applies to a branch. */
function reasonToStop(ctx: StepContext, trained: TrainedApart): string | null {
  const { setup, beganAt, worker } = ctx.state
  const { siteDataset } = setup.self
  // If all machines of a site trained, each would expose its own model, and the site's steps would count several times.
  if (siteOf(setup.self) !== setup.self.id) return 'only the first machine of a site trains without one'
  if (siteDataset !== undefined && worker.base === 0 && trained.ran === 0) return 'the run has not begun'
  if (siteDataset !== undefined && trained.steps >= maxSiteEpochs * siteDataset.passSteps)
    return `a site trains for at most ${maxSiteEpochs} epochs without the others`
  return stopReason(currentStopRule(ctx), {
    ledger: progressWithBranch(setup, trained),
    tokensPerStep: setup.tokensPerStep,
    epochPlan: currentEpochPlan(ctx.state),
    loss: null,
    elapsedMs: ctx.at - beganAt,
    date: ctx.date,
  })
}

function stopApart(ctx: StepContext, reason: string): void {
  changeApart(ctx, { phase: 'over', branch: noBranch })
  const message =
    ctx.state.worker.apart?.trained.steps === 0
      ? `This peer does not train on its own, and waits for a leader: ${reason}.`
      : `This peer has stopped training on its own: ${reason}. If the run has not ended meanwhile, its next leader merges this work. Otherwise press Ctrl-C; this peer's own model stays among its checkpoints.`
  warn(ctx, message)
}

/** Handles a replica's word that the run has finished. An end that this peer has trained beyond is outdated. */
export function onRunFinished(ctx: StepContext, end: RunEnd): void {
  const { worker, finishedBefore } = ctx.state
  if (worker.apart === null || finishedBefore !== null || end.version <= worker.apart.trained.since) return
  change(ctx, { finishedBefore: end })
  pauseApart(ctx)
  const message = `This peer has stopped training on its own: the run has finished at version ${end.version} without it. Its own model stays among its checkpoints.`
  if (worker.apart.trained.steps > 0) warn(ctx, message)
}

export function onTrainedApart(ctx: StepContext, { trained, loss, copy }: EventOf<'trained-apart'>): void {
  if (ctx.state.worker.apart?.phase !== 'training') return
  changeApart(ctx, { trained, phase: 'standing' })
  reportProgress(ctx, trained, loss)
  if (copy !== null) offerCopy(ctx, copy)
  trainApartIfDue(ctx)
}

export function onApartFailed(ctx: StepContext, reason: string): void {
  if (ctx.state.worker.apart?.phase === 'training') stopApart(ctx, reason)
}

/** Suspends training without a leader. A round in progress is aborted, and finished rounds are kept for the merge. */
export function pauseApart(ctx: StepContext): void {
  const { apart } = ctx.state.worker
  if (apart === null) return
  if (apart.phase === 'training') emit(ctx, { type: 'abort-training' })
  if (apart.trained.steps > 0) return changeApart(ctx, { phase: 'standing', branch: noBranch })
  changeWorker(ctx, { apart: null })
}

/**
 * Forgets, once there is a leader again, that this worker could not train without one. Its next round would do that
 * too, but a worker on standby gets no round, and may have to train in the next partition.
 */
export function resetApartIfUnused(ctx: StepContext): void {
  const { apart } = ctx.state.worker
  if (apart?.phase === 'over' && apart.trained.steps === 0) pauseApart(ctx)
}
