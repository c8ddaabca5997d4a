// Uses the result of a run that transformers trained: to measure it, to write with it, or to export it.

import { dirname, join } from 'node:path'
import { UserError } from '../../base/user-error.js'
import { wholeOf } from '../../base/vectors.js'
import type { TrainerSetup } from '../../protocol/ports/trainer.js'
import { requireTransformers, trainerLaunch } from '../../training/external/launches.js'
import { TrainerProgram } from '../../training/external/program.js'
import { temporaryFolder } from '../../training/external/temporary-files.js'
import {
  type TransformersTrainer,
  transformersTrainer,
} from '../../training/external/transformers-trainer.js'
import { type Tensors, tensorDifference, tensorsSchema } from '../../training/model/external.js'
import { checkpointVector } from '../checkpoints/checkpoint-file.js'
import { readJson } from '../pretrained/pretrained.js'
import { baseOfCheckpoints, type TransformersBase } from './transformers-model.js'

export interface TrainedTransformers extends TransformersBase {
  /** Those of the run; absent for a model that is used as it is. */
  readonly tensors?: Tensors
}

/** @throws UserError */
export async function loadTransformersCheckpoint(
  path: string,
  listener?: Parameters<typeof baseOfCheckpoints>[1],
) {
  const base = await baseOfCheckpoints(dirname(path), listener)
  const tensors = tensorsSchema.parse(await readJson(join(dirname(path), 'tensors.json')))
  const theta = await checkpointVector(path)
  if (theta === null)
    throw new UserError('storage', `${path} is not a checkpoint`, 'use another one of the run')
  return { theta: await wholeOf(theta), transformers: { ...base, tensors } }
}

/** @param isExact see `TransformersModel` @throws UserError if the base is no longer the one that was trained on */
export async function openTransformers(
  { tensors, ...base }: TrainedTransformers,
  setup: TrainerSetup,
  warn: (message: string) => void,
  isExact = false,
): Promise<TransformersTrainer> {
  requireTransformers("this model's architecture needs transformers")
  const devices = setup.device === null ? null : [setup.device]
  const program = await TrainerProgram.start(
    trainerLaunch({ ...base, seed: 0, isExact }, devices, setup.threads, temporaryFolder()),
  )
  const difference = tensors && tensorDifference(program.hello.tensors, tensors)
  if (!difference)
    return transformersTrainer(program, setup, warn).catch((error) =>
      program.close().then(() => Promise.reject(error)),
    )
  await program.close()
  throw new UserError(
    'storage',
    `${base.folder} is not the model that the run started from: ${difference}`,
    'put that model there again, and use the version of transformers that trained it',
  )
}
