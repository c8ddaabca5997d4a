// If the run allows it, a worker that has not heard from a leader for a while trains on its own. Once there is a
// leader again, its next round continues from there, so that the run gains what it learned.

import type { PeerId } from '../../base/ids.js'
import { hash32, stream, uniform } from '../../base/random.js'
import { sum } from '../../base/statistics.js'
import { draw, probabilities } from '../../outer/shard-sampling.js'
import type { Round } from '../../ports/trainer.js'
import { apartMs } from '../deadlines.js'
import type { NewEvent, TrainedApart } from '../events.js'
import { ruleOf, stopReason } from '../leading/stop.js'
import type { Apart, Manifest } from '../ledger/manifest.js'
import type { PeerSetup, PeerState } from '../state.js'
import { changeWorker, emit, report, type Turn } from '../turn.js'

/** The part of the work trained without a leader that is sent with the next round. */
export const apartOf = ({ since, ran, steps }: TrainedApart): Apart => ({ since, ran, steps })

/** Restores what was trained without a leader before a restart. */
export function restoreApart(turn: Turn, trained: TrainedApart): void {
  changeWorker(turn, { apart: { ...trained, phase: 'standing' } })
}

/** Starts another round without a leader, if there is still none. Runs repeatedly. */
export function trainApartIfDue(turn: Turn): void {
  const { apart } = turn.state.worker
  if (!mayTrainApart(turn) || apart?.phase === 'training' || apart?.phase === 'over') return
  const trained = apart === null ? progressAtParting(turn.state) : withoutPhase(apart)
  const reason = reasonToStop(turn, trained)
  if (reason !== null) return stopApart(turn, trained, reason)
  if (apart === null) report(turn, { type: 'apart', ...trained, loss: null })
  changeWorker(turn, { apart: { ...trained, phase: 'training' } })
  const from = trained.steps === 0 ? startOf(turn.state, trained) : null
  emit(turn, { type: 'train-apart', from, round: nextRound(turn.state.setup, trained), trained })
}

function mayTrainApart({ state, at }: Turn): boolean {
  const { setup, ready, finishing, leaving, lead, leader, heardLeaderAt, worker } = state
  if (setup.run.apart !== 'train' || setup.self.role === 'holder') return false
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
  const { since, ran, steps, rounds } = trained
  const order = hash32(run.seed, since, ...codesOf(self.id))
  const none = shardSizes.map(() => 0)
  const shard = draw(probabilities(shardSizes, none), uniform(order, stream.apart, rounds))
  const share = (ran + steps) / sum(scheduleSteps)
  return { shard, position: Math.floor(share * scheduleSteps[shard]), steps: run.localSteps, order }
}

type RoundApart = Omit<Round, 'theta'>

const codesOf = (id: PeerId): readonly number[] => Array.from(id, (letter) => letter.charCodeAt(0))

/** The run's stop rule also applies to a worker without a leader. Each of its rounds counts as a version. */
function reasonToStop(turn: Turn, { since, ran, steps, rounds }: TrainedApart): string | null {
  const { setup, beganAt } = turn.state
  return stopReason(ruleOf(turn), {
    ledger: { version: since + rounds, steps: ran + steps },
    tokensPerStep: setup.tokensPerStep,
    loss: null,
    elapsedMs: turn.at - beganAt,
  })
}

function stopApart(turn: Turn, trained: TrainedApart, reason: string): void {
  changeWorker(turn, { apart: { ...trained, phase: 'over' } })
  const message = `This peer has stopped training on its own: ${reason}. Its progress will be merged once it reaches the others again.`
  report(turn, { type: 'warning', message })
}

export function onTrainedApart(
  turn: Turn,
  { steps, loss }: Extract<NewEvent, { type: 'trained-apart' }>,
): void {
  const { apart } = turn.state.worker
  if (apart?.phase !== 'training') return
  const trained = { ...withoutPhase(apart), steps: apart.steps + steps, rounds: apart.rounds + 1 }
  changeWorker(turn, { apart: { ...trained, phase: 'standing' } })
  report(turn, { type: 'apart', ...trained, loss })
  trainApartIfDue(turn)
}

export function onApartFailed(turn: Turn, reason: string): void {
  const { apart } = turn.state.worker
  if (apart?.phase === 'training') stopApart(turn, withoutPhase(apart), reason)
}

/** There is other work now. A round in progress is aborted, and earlier ones are kept. */
export function pauseApart(turn: Turn): void {
  const { apart } = turn.state.worker
  if (apart === null) return
  if (apart.phase === 'training') emit(turn, { type: 'abort-training' })
  changeWorker(turn, { apart: apart.steps === 0 ? null : { ...apart, phase: 'standing' } })
}

/** The round that was to contribute this work failed. The next round includes it again, unless it was refused. */
export function keepIfNotApplied(turn: Turn, { apart: brought }: Manifest, outcome: string | null): void {
  if (brought === undefined) return
  if (outcome === 'refuse') {
    const message = `The ${brought.steps} steps that this peer trained on its own were refused, so they are not part of the model.`
    return report(turn, { type: 'warning', message })
  }
  const { apart } = turn.state.worker
  const steps = brought.steps + (apart?.steps ?? 0)
  const phase = apart?.phase ?? 'standing'
  changeWorker(turn, { apart: { ...brought, steps, rounds: apart?.rounds ?? 0, phase } })
}

/** After this many failed rounds, the parameters are a likelier cause than an accident. */
const maxFailures = 4

/** A round failed that continued from this work. If the work has diverged, so would every later round. */
export function onReturnFailed(turn: Turn): void {
  const { apart } = turn.state.worker
  if (apart === null) return
  const failures = (apart.failures ?? 0) + 1
  if (failures < maxFailures) return changeWorker(turn, { apart: { ...apart, failures } })
  changeWorker(turn, { apart: null })
  const message = `${failures} rounds failed that continued from the ${apart.steps} steps this peer trained on its own. It continues from the run's model instead; its own is still among the checkpoints.`
  report(turn, { type: 'warning', message })
}

const withoutPhase = ({ since, ran, steps, rounds }: TrainedApart): TrainedApart => ({
  since,
  ran,
  steps,
  rounds,
})
