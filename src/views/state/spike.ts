// Notices a validation loss that stays far above its lowest, in the whole run or on one source of its mixture.

import { loss } from '../format/numbers.js'
import type { LossPoint } from './loss-curve.js'
import { lossesFrom, type SwarmState } from './swarm-state.js'

export interface Spike {
  /** Absent for the loss of the whole run. */
  readonly source?: string
  readonly lowest: LossPoint
  readonly latest: LossPoint
}

/** A rate that rises again after an extension costs less than this, and so does the noise of a small model. */
const far = { share: 0.1, nats: 0.1 }
/** At a high learning rate, the loss often rises once or twice and recovers. */
const validations = 3

/** Null also where the loss may rise for other reasons: in a fine-tune, a classifier and a federated run. */
export function spikeIn(state: SwarmState): Spike | null {
  const { validation, sources, base, best, homes } = state
  const last = validation.at(-1)
  if (last === undefined || last.accuracy !== undefined || base !== undefined || best?.isResult || homes)
    return null
  const from = lossesFrom(state)
  // A mixture's first version has the mean of the earlier weights, but its sources can be compared.
  const curves = [
    { losses: validation.filter(({ version }) => version > from) },
    ...sources.map(({ name, losses }) => ({
      source: name,
      losses: losses.filter(({ version }) => version >= from),
    })),
  ]
  for (const { losses, ...whose } of curves) {
    const latest = losses.at(-1)
    if (latest?.version !== last.version) continue
    const lowest = losses.reduce((a, b) => (b.loss <= a.loss ? b : a))
    const limit = lowest.loss + Math.max(far.nats, far.share * lowest.loss)
    if (losses.slice(-validations).every((point) => point.loss > limit)) return { ...whose, lowest, latest }
  }
  return null
}

export const spikeText = ({ source, lowest, latest }: Spike): string =>
  `the validation loss${source === undefined ? '' : ` on ${source}`} stays far above its best: ${loss(latest.loss)} at version ${latest.version}, after ${loss(lowest.loss)} at version ${lowest.version}`
