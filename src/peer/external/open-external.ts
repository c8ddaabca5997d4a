// Makes a trainer of a program that runs.
import { isLoop } from '../../protocol/swarmfile/external.js'
import type { OpenTrainer } from '../../training/engine/threads/thread-trainer.js'
import { LoopTrainer } from '../../training/external/loop-trainer.js'
import type { TrainerProgram } from '../../training/external/program.js'
import { transformersTrainer } from '../../training/external/transformers-trainer.js'

export const openerOf =
  (program: TrainerProgram, onValidated: (loss: number) => void): OpenTrainer =>
  async (setup, warn) =>
    isLoop(setup)
      ? Object.assign(new LoopTrainer(program, setup, warn), { onValidated })
      : transformersTrainer(program, setup, warn)
