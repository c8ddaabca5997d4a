// Decides whether this machine multiplies in int8, by a base or by the weights that it trains, and says why.

import { gigabytes } from '../../../base/gigabytes.js'
import type { Model } from '../../model/model.js'
import type { Engine } from '../engine.js'
import { availableMemory } from '../memory/available-memory.js'
import { divergenceOf, ensureWritten, int8FileOf, isWritten } from './int8-file.js'
import { int8Layout } from './layout.js'
import { exactRange, measureSpeedup, productSpeeds } from './processor-check.js'

/** The minimum layer width for int8. Below it, quantizing the activations costs most of what the products save. */
const MIN_WIDTH = 512
/** The minimum number of frozen weights for int8. A smaller base trains quickly anyway. */
const MIN_WEIGHTS = 50e6
/** The speedup that int8 must reach in one matrix product. Less would hardly show in a whole step. */
const MIN_SPEEDUP = 1.1
/** The largest accepted KL divergence from the base, in nats per token. It is several times that of SmolLM2. */
const MAX_DIVERGENCE = 0.02

/** Trained weights are rounded in every step. With less than this, a step would not be 1.3 times as fast. */
const MIN_TRAINED = { width: 256, tokens: 1024, speedup: 1.5 }

function isLargeEnough({ base, decoder, frozen = 0 }: Model): boolean {
  if (base === undefined) return (decoder?.config.width ?? 0) >= MIN_TRAINED.width
  if (frozen < MIN_WEIGHTS) return false
  return [...int8Layout(base).groups.values()].every(({ inputs }) => inputs >= MIN_WIDTH)
}

/** The checks that decide on int8. Tests replace them, to depend neither on the processor nor on a large model. */
export const int8Checks = { isLargeEnough, exactRange, measureSpeedup, productSpeeds, divergenceOf }

interface Int8Work {
  readonly model: Model
  readonly threads: number
  /** Rows in a step. */
  readonly batch: number
  readonly onlyReads?: boolean
}

const noted = (engine: Engine, note: string): Engine => ({
  ...engine,
  reason: `${note}; ${engine.reason}`,
  remarks: [note, ...(engine.remarks ?? [])],
})

/** @param open makes the engine, with a file only if the memory plan has room for it */
export async function openWithInt8(
  { model, threads, batch, onlyReads }: Int8Work,
  open: (given?: Pick<Model, 'int8' | 'trainsInInt8'>) => Promise<Engine>,
  checks = int8Checks,
): Promise<Engine> {
  const { base } = model
  if (!checks.isLargeEnough(model)) return open()
  if (base === undefined) {
    const gains =
      !onlyReads &&
      batch * model.predictions >= MIN_TRAINED.tokens &&
      (await checks.exactRange()) === 'full' &&
      (await checks.measureSpeedup(threads, MIN_TRAINED.speedup)) >= MIN_TRAINED.speedup
    return gains ? noted(await open({ trainsInInt8: true }), 'int8 products') : open()
  }
  const without = async (why: string, engine?: Engine) => noted(engine ?? (await open()), `no int8: ${why}`)
  try {
    const range = await checks.exactRange()
    if (range === null) return without('its products are wrong on this processor')
    const file = await int8FileOf(base, range)
    // Writing the file would take longer than it saves in a few answers.
    if (onlyReads && !(await isWritten(file))) return open()
    // Generation reads only the forward matrices, and always gains, as it saves widening the base for every token.
    if (onlyReads && availableMemory() < file.bytes / 2) return open()
    if (!onlyReads && (await checks.measureSpeedup(threads, MIN_SPEEDUP)) < MIN_SPEEDUP)
      return without('float32 is about as fast or faster here')
    const engine = await open({ int8: file })
    if (engine.int8 === undefined)
      return without(`there is no room in memory for its matrices of ${gigabytes(file.bytes)}`, engine)
    await ensureWritten(model, file, threads)
    const divergence = await checks.divergenceOf(base, file)
    if (!(divergence <= MAX_DIVERGENCE))
      return without(
        `it changes this model's predictions too much, by ${divergence.toPrecision(2)} nats per token`,
      )
    return noted(engine, 'int8 products')
  } catch (error) {
    return without((error as Error).message.split('\n')[0])
  }
}
