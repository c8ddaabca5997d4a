// Detects custom models that see the tokens they should predict.
// Their loss is low, but the text they generate is useless.

import { fillNormal } from '../../../base/random-stream.js'
import { shipped } from '../../../base/shipped-files.js'
import { UserError } from '../../../base/user-error.js'
import { textOf } from '../../model/architecture.js'
import type { Model } from '../../model/model.js'
import type { Engine } from '../engine.js'

/**
 * Standard deviation of the noise added to the parameters.
 * Without noise, a head initialised to 0 would hide the leak.
 */
const DEVIATION = 0.1

/** Relative change of the logits that rounding can explain. */
const TOLERANCE = 1e-3

/**
 * Compares the logits in the middle of a text before and after other tokens follow.
 *
 * @param file the file that defines the model
 * @throws UserError if they differ
 */
export async function refuseLookahead(
  engine: Pick<Engine, 'infer'>,
  model: Model,
  file: string,
): Promise<void> {
  const { context } = textOf(model)
  const { vocabulary, layout } = model
  if (context < 2 || vocabulary < 2) return
  const theta = new Float32Array(layout.size)
  fillNormal(theta, DEVIATION, 0, 0)
  for (const [i, value] of model.initial(0).entries()) theta[i] += value
  // Token 0 is avoided because it fills the positions after a short text.
  const text = Array.from({ length: context }, (_, place) => 1 + (place % (vocabulary - 1)))
  const start = text.slice(0, context >> 1)
  const session = engine.infer(theta)
  try {
    const alone = await session.nextLogits(start)
    await session.nextLogits(text)
    const followed = await session.nextLogits(start)
    const size = alone.reduce((most, value) => Math.max(most, Math.abs(value)), 0)
    if (alone.every((value, i) => !(Math.abs(value - followed[i]) > TOLERANCE * size))) return
  } finally {
    session.dispose()
  }
  throw new UserError(
    'config',
    `the model in ${file} sees the tokens that it should predict: its logits depend on later tokens`,
    `make the logits at each position depend only on that token and earlier ones, as in ${shipped('peers/own-model.mjs')}`,
  )
}
