// Checks that a custom model has a finite loss and gradient with its initial parameters. If not, the fault is
// in the model's file, not in how it is trained.

import { viewOf } from '../../../protocol/vectors/layout.js'
import { wrongFile } from '../../model/custom/errors.js'
import { asNamed } from '../../model/custom/names.js'
import type { Model } from '../../model/model.js'
import { isFiniteStep, type StepMetrics, type TrainingSession } from '../engine.js'

const REMEDY =
  'look for a division by 0, a logarithm or root of a number that is not positive, an overflow, or initial values that are too large'

/**
 * @param metrics those of a step from the initial parameters
 * @throws UserError if they are not finite; it names the parameters whose gradient is not
 */
export async function requireFiniteStart(
  session: TrainingSession,
  tokens: Int32Array,
  metrics: StepMetrics,
  { file = '', layout }: Pick<Model, 'layout' | 'file'>,
): Promise<void> {
  if (isFiniteStep(metrics)) return
  const { loss } = metrics
  if (!Number.isFinite(loss))
    throw wrongFile(file, `has a loss of ${loss} with its initial parameters`, REMEDY)
  const { gradient } = await session.gradient(tokens)
  const broken = layout.tensors.filter((tensor) => !viewOf(gradient, tensor).every(Number.isFinite))
  const names = Object.keys(asNamed(Object.fromEntries(broken.map(({ name }) => [name, null]))))
  const of = names.length > 0 ? ` in ${names.join(', ')}` : ''
  throw wrongFile(file, `has a gradient that is not finite${of}, with its initial parameters`, REMEDY)
}
