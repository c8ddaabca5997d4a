// Provides a Python with PyTorch for the engine `torch`: the one that SKEIN_PYTHON names, or else one installed here.
import { trainerLaunch } from '../../../src/training/external/launches.js'
import { TrainerProgram } from '../../../src/training/external/program.js'
import { temporaryFolder } from '../../../src/training/external/temporary-files.js'
import { python, whyNoPython } from './python.js'

/** Why there is none; null if there is one. */
export const missingTorch = process.env.SKEIN_PYTHON === undefined ? whyNoPython() : null

if (missingTorch === null) process.env.SKEIN_PYTHON ??= python
// Results are compared in float32, also on a processor that has bfloat16.
process.env.SKEIN_TORCH_PRECISION ??= 'fp32'

/** Starts skein's trainer with so many ranks on the CPU. */
export function startRanks(ranks: number): Promise<TrainerProgram> {
  const launch = trainerLaunch(null, null, 1, temporaryFolder())
  const SKEIN_SETTINGS = JSON.stringify({ needsGpu: false, ranks, folder: temporaryFolder() })
  return TrainerProgram.start({ ...launch, env: { ...launch.env, SKEIN_SETTINGS } })
}
