// The checks of `skein doctor --gpu`, which together are a report that a user can send in.

import { type FactAbout, isProblem } from '../../peer/doctor/facts.js'
import { PLANNED_SHARE } from '../../training/engine/memory/available-memory.js'
import { otherBuilds } from '../../training/engine/torch/installation.js'
import { bytes, milliseconds } from '../../views/format/format.js'
import { type Check, fail, pass, warn } from './doctor-check.js'

/** For the scratch space of a GPU's libraries, which is large beside the trial's model. */
const WORKSPACE = 100e6

export const machineChecks = ({ system, hasGpu, nvidia }: FactAbout<'gpu-machine'>): readonly Check[] => [
  pass('system', system),
  hasGpu
    ? pass('gpu', nvidia ?? 'nvidia-smi lists none; there may be one from another vendor')
    : fail('gpu', 'the system shows no GPU', "install the GPU's driver; in a container, pass the GPU to it"),
]

/** An engine that is missing is no failure, as one that works is enough. */
export function gpuEngineCheck({ engine, trial }: FactAbout<'gpu-engine'>): Check {
  if (isProblem(trial)) return warn(engine, trial.what, trial.remedy)
  const { description, isOnCpu, checks, stepMs, memory } = trial
  const failures = checks.flatMap(({ what, failure }) => (failure === null ? [] : `${what}: ${failure}`))
  if (stepMs === null) return fail(engine, failures.join('; '), 'use another engine, and send this report')
  const [own, cpu] = stepMs
  const what = [
    ...(description === '' ? [] : [description]),
    `correct for ${checks.map((check) => check.what).join(', ')}`,
    ...(memory === null || isOnCpu
      ? []
      : [
          `${bytes(memory.planned)} of memory planned, ${memory.used === null ? 'but the GPU does not report its use' : `${bytes(memory.used)} used`}`,
        ]),
    `a step takes ${milliseconds(own)}, and ${milliseconds(cpu)} on onnx-cpu`,
  ].join('; ')
  if (memory !== null && (memory.used ?? 0) * PLANNED_SHARE > memory.planned + WORKSPACE)
    return warn(
      engine,
      what,
      'the plan is too low, so leave more room with --max-memory, and send this report',
    )
  return isOnCpu
    ? warn(engine, what, engine === 'torch' ? otherBuilds : 'install its build for CUDA')
    : pass(engine, what)
}
