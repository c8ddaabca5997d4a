// Makes a trainer of a program that runs.
import type { Trainer } from '../../protocol/ports/trainer.js'
import { isLoop } from '../../protocol/swarmfile/external.js'
import type { openTrainer } from '../../training/engine/threads/thread-trainer.js'
import { LoopTrainer } from '../../training/external/loop-trainer.js'
import type { TrainerProgram } from '../../training/external/program.js'
import { TransformersTrainer } from '../../training/external/transformers-trainer.js'

/**
 * Always gives the same trainer. A second copy of the model would not fit on a GPU, so the one that trains also
 * validates, between rounds.
 */
export function openerOf(program: TrainerProgram, onValidated: (loss: number) => void): typeof openTrainer {
  let trainer: Trainer | undefined
  return async (setup, warn) => {
    trainer ??= isLoop(setup)
      ? Object.assign(new LoopTrainer(program, setup, warn), { onValidated })
      : new TransformersTrainer(program, setup, warn)
    return trainer
  }
}
