// Waits for the end of a started peer, and then saves its state and shares the run's results.

import { lacksNewestModel } from '../../protocol/core/following/newest.js'
import { LoopTrainer } from '../../training/external/loop-trainer.js'
import { withNotices } from '../notices.js'
import { timeIsUp, unlessStopped } from '../options/alarm.js'
import { allStop, loopEnded, type PeerOutcome } from '../options/peer-options.js'
import { reasonOf } from '../runtime/reason.js'
import { outcomeOf } from './outcome.js'
import type { RunningPeer } from './start-core.js'

/** Runs until the run ends or the peer is asked to stop. @throws UserError if this peer cannot continue */
export async function runToEnd(peer: RunningPeer, stop: AbortSignal): Promise<PeerOutcome> {
  const { started, trainer, evaluation, account, ownStates, results, monitor, ends, broken, fail } = peer
  const { driver } = started
  const requestStop = () => driver.dispatch({ type: 'stop-requested', together: stop.reason === allStop })
  if (stop.aborted) requestStop()
  stop.addEventListener('abort', requestStop)
  const loop = trainer instanceof LoopTrainer ? trainer : null
  if (loop !== null) loop.hasCompany = () => driver.state.connected.length > 0
  let hasLoopEnded = false
  const leave = () => {
    hasLoopEnded = true
    driver.dispatch({ type: 'stop-requested', together: false, reason: 'its loop has ended' })
  }
  loop?.ended.then(leave, fail)
  try {
    const ending = await Promise.race([driver.ended, broken])
    account.finish()
    await ownStates.save(driver.state)
    await saveWork(peer, ending.outcome === 'finished')
    if (ending.outcome === 'finished' && peer.options.role !== 'holder')
      await unlessStopped(
        results.writeSample(evaluation, driver.state, () => startingModel(peer)),
        stop,
      )
    if (driver.state.finishing !== null && !stop.aborted) await shareEnd(peer, stop)
    monitor.status.reportTimes()
    peer.reporter.report(account.report(peer.mesh.traffic()))
    const outcome = ends.deserted ?? outcomeOf(ending, started.rounds.failure)
    const isOver = outcome.kind === 'finished'
    if (!isOver && !ends.isRunStopped) monitor.warnings.noticeIfNeeded()
    // Ctrl-C ends the user's program, as it would without skein.
    if (loop !== null && !ends.isRunStopped && (!stop.aborted || stop.reason === timeIsUp))
      await finishLoop(peer, loop, isOver, stop)
    return hasLoopEnded && !isOver ? { kind: 'finished', reason: loopEnded } : outcome
  } finally {
    stop.removeEventListener('abort', requestStop)
  }
}

/** Saves the newest model, and the optimizer's state. */
async function saveWork(peer: RunningPeer, isFinished: boolean): Promise<void> {
  const { options, reporter, warn, apart, results, workerFiles, trainer } = peer
  const leftOut = isFinished ? apart.unmergedWarning() : null
  if (leftOut !== null) warn(leftOut)
  // Written first, because the newer of the two models is the one that is used later.
  if (leftOut !== null) await apart.close()
  await results.checkpointer.close().catch((error) => warn(`Could not save a checkpoint: ${reasonOf(error)}`))
  if (trainer instanceof LoopTrainer) results.checkpointer.reportNewest()
  await apart.close()
  if (options.role === 'holder') return
  const saved = workerFiles
    .finish(trainer)
    .catch((error) => warn(`Could not save the optimizer's state: ${reasonOf(error)}`))
  await withNotices(reporter, "finishing the step and saving the optimizer's state", saved)
}

async function startingModel({ evaluation, trainer, ownStates }: RunningPeer): Promise<Float32Array> {
  const engine = await evaluation.engine()
  // Training is over, and its memory makes room for a second set of parameters.
  if (engine !== trainer) await trainer.close()
  return ownStates.startingModel(engine)
}

/** Every machine tells its user how the run ended, and where its copy of the model is. */
async function shareEnd({ reporter, history, results }: RunningPeer, stop: AbortSignal): Promise<void> {
  const shared = withNotices(reporter, 'exchanging the results with the other machines', history.finish())
  const end = await unlessStopped(shared, stop)
  if (end == null) return
  results.checkpointer.reportNewest()
  reporter.report(end)
}

/** Hands the newest model to the user's program, and waits for that to end. */
async function finishLoop(
  peer: RunningPeer,
  loop: LoopTrainer,
  isOver: boolean,
  stop: AbortSignal,
): Promise<void> {
  const { monitor, started, results } = peer
  void monitor.close()
  const isBehind = lacksNewestModel(started.driver.state)
  if (isBehind)
    peer.reporter.warn(
      "Your program keeps its own parameters, as the run's newest version did not arrive in time.\nFor that one, give skein.load a checkpoint of the leader.",
    )
  const finishing = loop.finish(isBehind ? undefined : await results.checkpointer.newest(), isOver)
  const waiting = withNotices(peer.reporter, 'waiting for your program to end', finishing)
  await (stop.aborted ? waiting : unlessStopped(waiting, stop))
}
