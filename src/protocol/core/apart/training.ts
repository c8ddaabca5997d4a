// If the run allows it, a worker that has not heard from a leader for a while trains on without one.

import type { PeerId } from '../../../base/ids.js'
import { hash32, stream, uniform } from '../../../base/random.js'
import { sum } from '../../../base/statistics.js'
import { draw, probabilities } from '../../outer/shard-sampling.js'
import type { Round } from '../../ports/trainer.js'
import { horizonOf } from '../../recipe/horizon.js'
import { leastSteps } from '../../recipe/site-shares.js'
import { innerRate, lengthOf, rateFactorOf, ratesBetween } from '../../recipe/tuning.js'
import { apartMs } from '../deadlines.js'
import type { NewEvent } from '../events.js'
import { passIn, ruleOf, stopReason, timeLimitOf } from '../leading/stop.js'
import { siteOf } from '../ledger/ledger.js'
import { type Apart, stepsBeyond } from '../ledger/stints.js'
import type { PeerSetup, PeerState } from '../state.js'
import { changeApart, changeWorker, emit, report, type StepContext, warn } from '../step-context.js'
import { branchSize, exchangeOf, offerCopy, tendBranch } from './branch.js'
import { noBranch, type TrainedApart } from './state.js'

/** Also for what was trained before a restart. */
export function restoreApart(ctx: StepContext, trained: TrainedApart): void {
  changeWorker(ctx, { apart: { trained, phase: 'standing', failures: 0, branch: noBranch } })
}

/** Starts another round without a leader, if there is still none. Runs repeatedly. */
export function trainApartIfDue(ctx: StepContext): void {
  if (!mayTrainApart(ctx)) return
  const isFirst = ctx.state.worker.apart === null
  if (isFirst) restoreApart(ctx, progressAtParting(ctx.state))
  const {
    worker: { apart },
    setup,
  } = ctx.state
  if (apart?.phase !== 'standing') return tendBranch(ctx)
  const { trained } = apart
  const reason = reasonToStop(ctx, trained)
  if (reason !== null) return stopApart(ctx, reason)
  if (isFirst) reportProgress(ctx, trained, null)
  changeApart(ctx, { phase: 'training' })
  const from = trained.steps === 0 ? startOf(ctx.state, trained) : null
  emit(ctx, {
    type: 'train-apart',
    from,
    round: withPlan(ctx, nextRound(setup, trained), trained),
    ...exchangeOf(setup.self.id, apart),
  })
  tendBranch(ctx)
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
function progressAtParting({ replica, worker, ran }: PeerState): TrainedApart {
  const isSound = replica !== null && replica.healing === null
  const since = isSound ? replica.applied : worker.base
  return { since, ran: replica?.ledger.steps ?? ran, steps: 0, rounds: 0 }
}

/** Starts from everything that this worker has moved, even if the version does not include all of it. */
function startOf({ worker }: PeerState, { since: base }: Apart) {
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
  const order = hash32(run.seed, since, ...codesOf(self.id))
  const none = shardSizes.map(() => 0)
  const shard = draw(probabilities(shardSizes, none), uniform(order, stream.apart, rounds))
  const share = (ran + steps + stepsBeyond(others)) / sum(scheduleSteps)
  const position = Math.floor(share * scheduleSteps[shard])
  if (self.home === undefined) return { shard, position, steps: run.localSteps, order }
  const most = Math.min(run.localSteps, Math.ceil(self.home.passSteps))
  return { shard: 0, position: steps, steps: Math.max(leastSteps(self.home, run), most), order }
}

/** With a recipe, the learning rate follows the run's end as far as this worker can tell. */
function withPlan(ctx: StepContext, round: RoundApart, trained: TrainedApart): RoundApart {
  const { setup, replica, worker } = ctx.state
  const { run, tokensPerStep } = setup
  if (run.recipe === undefined) return round
  const { position, steps } = round
  const reached = reachedBy(setup, trained)
  const horizon = horizonOf(
    run,
    ruleOf(ctx),
    { ...reached, tokensPerStep, pass: passIn(ctx.state), time: timeLimitOf(ctx) },
    { versions: 1, steps, ms: worker.speed ? (1000 * steps) / worker.speed : null },
  )
  // These steps take whole batches.
  const tuned = run.inner.split ? undefined : replica?.ledger.tuned
  const usual = tuned?.tuning.innerRate ?? innerRate(setup, lengthOf(horizon, steps))
  const peak = usual * rateFactorOf(setup.self.home, setup)
  const rates = { ...ratesBetween(horizon, [0, 1], peak, run), warmed: reached.steps }
  return { ...round, plan: { intervals: [{ position, steps }], rates } }
}

type RoundApart = Omit<Round, 'theta'>

const codesOf = (id: PeerId): readonly number[] => Array.from(id, (letter) => letter.charCodeAt(0))

/** How far the run is with what a branch has trained. Each round of each peer counts as a version. */
function reachedBy({ run }: PeerSetup, { since, ran, steps, rounds, others = [] }: TrainedApart) {
  const more = stepsBeyond(others)
  return { version: since + rounds + Math.floor(more / run.localSteps), steps: ran + steps + more }
}

/** Epochs that a site takes without a leader. More would outweigh the sites that are not in its branch. */
const passesOfHome = 2

/** The run's stop rule also applies to a branch. */
function reasonToStop(ctx: StepContext, trained: TrainedApart): string | null {
  const { setup, beganAt, worker } = ctx.state
  const { home } = setup.self
  // Each machine would share its own model, and the site's steps would count several times.
  if (siteOf(setup.self) !== setup.self.id) return 'only the first machine of a site trains without one'
  if (home !== undefined && worker.base === 0 && trained.ran === 0) return 'the run has not begun'
  if (home !== undefined && trained.steps >= passesOfHome * home.passSteps)
    return `a site trains for at most ${passesOfHome} epochs without the others`
  return stopReason(ruleOf(ctx), {
    ledger: reachedBy(setup, trained),
    tokensPerStep: setup.tokensPerStep,
    pass: passIn(ctx.state),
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
      : `This peer has stopped training on its own: ${reason}. Its progress will be merged once it reaches the others again.`
  warn(ctx, message)
}

export function onTrainedApart(
  ctx: StepContext,
  { trained, loss, copy }: Extract<NewEvent, { type: 'trained-apart' }>,
): void {
  if (ctx.state.worker.apart?.phase !== 'training') return
  changeApart(ctx, { trained, phase: 'standing' })
  reportProgress(ctx, trained, loss)
  if (copy !== null) offerCopy(ctx, copy)
  trainApartIfDue(ctx)
}

export function onApartFailed(ctx: StepContext, reason: string): void {
  if (ctx.state.worker.apart?.phase === 'training') stopApart(ctx, reason)
}

/** There is other work now. A round in progress is aborted, and earlier ones are kept. */
export function pauseApart(ctx: StepContext): void {
  const { apart } = ctx.state.worker
  if (apart === null) return
  if (apart.phase === 'training') emit(ctx, { type: 'abort-training' })
  if (apart.trained.steps > 0) return changeApart(ctx, { phase: 'standing', branch: noBranch })
  changeWorker(ctx, { apart: null })
}

/** There is a leader again. A worker on standby gets no round that would reset this, but may train in the next partition. */
export function resetApartIfUnused(ctx: StepContext): void {
  const { apart } = ctx.state.worker
  if (apart?.phase === 'over' && apart.trained.steps === 0) pauseApart(ctx)
}
