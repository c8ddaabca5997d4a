// Calculates what training requires: memory, and the lowest rate at which exchanges leave devices busy. The
// conditions come from scaling laws for local SGD across clusters and at the edge.

import type { GivenCodecName } from '../../base/codec-names.js'
import { decoderOf } from '../../peer/pretrained/pretrained.js'
import { exchangeBytes, roundBytes, stateBytes } from '../../protocol/outer/memory.js'
import { isExternal } from '../../protocol/swarmfile/external.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import { baseBytes, baseLayout } from '../../training/model/adapters/base-layout.js'
import { architectureOf, type DataShape } from '../../training/model/kinds.js'

/** Devices that train this share of the time count as busy; the rest is not worth longer rounds. */
export const busy = 0.9

/** What a plan chooses from, in order of decreasing precision. */
export const codecs = ['fp32', 'int8', 'int4'] as const satisfies readonly GivenCodecName[]

/** Bytes per device, with the frozen base but without activations; a replica needs `replica` bytes more. */
export interface Memory {
  readonly worker: number
  readonly replica: number
}

export function memoryOf(run: RunConfig, data: DataShape): Memory {
  const parameters = architectureOf(run.model, data, run.adapter).layout.size
  return {
    worker: frozenBytes(run, data) + roundBytes(parameters) + exchangeBytes(parameters, run),
    replica: stateBytes(parameters, run.outer),
  }
}

function frozenBytes(run: RunConfig, { vocabulary }: DataShape): number {
  if (run.adapter === undefined || isExternal(run)) return 0
  return baseBytes(baseLayout(decoderOf(run.model, vocabulary), run.adapter.baseBits))
}

export interface Exchange {
  /** Size of what each of the C parties sends per round: b N. */
  readonly bytes: number
  readonly parties: number
  /** Training time per round: H t_step. */
  readonly trainingSeconds: number
  readonly latencySeconds: number
}

/** How many times b N passes through the busiest link per round. */
const passes = {
  /** All-reduce in a ring: 2 (1 - 1 / C). */
  ring: (parties: number) => 2 * (1 - 1 / parties),
  /** A leader receives data from every party and sends the result to each: 2 C. */
  leader: (parties: number) => 2 * parties,
} as const
export type Direction = keyof typeof passes

/** t_comm: the duration of an exchange at a rate in bytes per second. */
export const exchangeSeconds = (
  { bytes, parties, latencySeconds }: Exchange,
  way: Direction,
  bytesPerSecond: number,
): number => (passes[way](parties) * bytes) / bytesPerSecond + latencySeconds

/**
 * The lowest rate, in bytes per second, at which the parties spend this share of the time training. With u =
 * H t_step / (H t_step + t_comm) and r = u / (1 - u), it is W = passes b N r / (H t_step - latency r).
 *
 * @returns null if the latency alone is too high
 */
export function minimumRate(exchange: Exchange, way: Direction, utilisation: number): number | null {
  const { bytes, parties, trainingSeconds, latencySeconds } = exchange
  const ratio = utilisation / (1 - utilisation)
  const spare = trainingSeconds - latencySeconds * ratio
  return spare <= 0 ? null : (passes[way](parties) * bytes * ratio) / spare
}
