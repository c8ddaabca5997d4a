// Measures the size of a pretrained model's weights, which differs about tenfold between families.
import { median } from '../../../base/statistics.js'
import { elements, type LazyTensor } from '../../../protocol/vectors/layout.js'
import { isLinear } from '../adapters/base-layout.js'
import type { Decoder } from './decoder.js'
import { fullName, namesOf } from './tensors.js'

/** Values read from each matrix. */
const SAMPLED = 2 ** 14
/** Narrower models keep the usual learning rate, as the correction was not measured at their sizes. */
const MIN_WIDTH = 512

/** The median, over the linear layers, of the weights' root mean square times the root of the number of inputs. */
export async function weightGainOf(
  tensors: readonly LazyTensor[],
  decoder: Decoder,
): Promise<number | undefined> {
  if (decoder.config.width < MIN_WIDTH) return undefined
  const names = namesOf(decoder)
  const byName = new Map(tensors.map((tensor) => [tensor.name, tensor]))
  const gains: number[] = []
  for (const layer of names.counterparts.filter(isLinear)) {
    const values = await byName.get(fullName(layer, names))!.read(0, Math.min(SAMPLED, elements(layer.shape)))
    const meanSquare = values.reduce((total, value) => total + value * value, 0) / values.length
    gains.push(Math.sqrt(meanSquare * layer.ours.shape[0]))
  }
  const gain = Number(median(gains).toPrecision(2))
  return gain > 0 && Number.isFinite(gain) ? gain : undefined
}
