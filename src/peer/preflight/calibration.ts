// Tries the engine before a peer asks for work, and tells the user how fast it is and what it needs.

import { apartBytes } from '../../protocol/outer/memory.js'
import type { EngineInfo, Trainer } from '../../protocol/ports/trainer.js'
import { isLoop } from '../../protocol/swarmfile/external.js'
import { onCpuWarning } from '../../training/engine/names.js'
import { preparingEngine, withNotices } from '../notices.js'
import { unlessStopped } from '../options/alarm.js'
import type { ReplicaStatesParts } from '../state/replica-states.js'
import { durationNotice } from './start-notices.js'

type Preparing = Pick<ReplicaStatesParts, 'options' | 'reporter' | 'entered'>

type Needs = NonNullable<EngineInfo['memory']>

/** A step that takes this many times as long as on the emulated device triggers a warning. */
const TOO_SLOW = 1.1

/** Times a training step, and reports the engine and its memory needs. @returns local steps per second, if they can be tried */
export async function calibrate(
  { options, reporter, entered }: Preparing,
  trainer: Trainer,
  stop: AbortSignal,
): Promise<number | null> {
  const { run: config } = entered.effectiveGenesis
  const { parameters, frozen, name: engine, reason, remarks, threads, memory, idleGpu, advice } = trainer.info
  if (isLoop(config)) {
    reporter.report({ type: 'engine', engine, reason, threads, stepsPerSecond: null })
    return null
  }
  if (idleGpu !== undefined) reporter.warn(onCpuWarning(`${idleGpu.engine}: ${idleGpu.why}`, idleGpu.remedy))
  if (advice !== undefined) reporter.warn(advice)
  const tooLong = entered.founds
    ? durationNotice(entered.effectiveGenesis, entered.dataset, trainer.info)
    : null
  if (tooLong !== null) reporter.warn(tooLong)
  // Speed does not depend on the parameters. A custom model gets its real ones, because this also checks
  // that they are usable.
  const initial = config.model.kind === 'own' ? trainer.initial() : undefined
  const speed = await withNotices(
    reporter,
    preparingEngine(frozen ?? parameters),
    unlessStopped(
      Promise.resolve(initial).then((theta) => trainer.calibrate(theta)),
      stop,
    ),
  )
  if (speed === undefined || stop.aborted) throw stop.reason
  reporter.report({ type: 'engine', engine, reason, remarks, threads, stepsPerSecond: speed, memory })
  const trainsApart = config.apart === 'train' && options.role !== 'holder'
  const shortage = memory && memoryWarning(memory, trainsApart ? apartBytes(parameters) : 0)
  if (shortage) reporter.warn(shortage)
  const { stepMs = Number.POSITIVE_INFINITY } = options
  if (1000 / speed > TOO_SLOW * stepMs)
    reporter.warn(
      `A step takes ${Math.round(1000 / speed)} ms on this machine, longer than the ${Math.round(stepMs)} ms in devices.secondsPerStep, so this peer is slower than the device it emulates.`,
    )
  return speed
}

/** @param apart the additional bytes for training without a leader */
export function memoryWarning(
  { total, available, microBatch }: Pick<Needs, 'total' | 'available' | 'microBatch'>,
  apart: number,
): string | null {
  if (available === null || total + apart <= available) return null
  if (total > available)
    return "Training and holding the run's state may need more memory than is available. Free some, or don't hold the state: --role worker."
  const remedy =
    microBatch > 1
      ? 'Free some, or use gradient accumulation with a smaller --micro-batch.'
      : 'Free some, or allow more with --max-memory.'
  return `If this peer loses its leader and keeps training, it needs another ${Math.ceil(apart / 1e6)} MB of memory, but only ${Math.floor((available - total) / 1e6)} MB is left. ${remedy}`
}
