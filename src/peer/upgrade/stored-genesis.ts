// Opens the genesis of a run that used a feature which is gone: a hierarchy, or reading in parts. Such a run is retired.
// Its models and records can be used as they are, but only its next stage can train.

import { sha256 } from '../../base/node/sha256.js'
import { isObject } from '../../base/records.js'
import { canonicalJson } from '../../protocol/swarmfile/canonical-json.js'
import { allows } from '../../protocol/swarmfile/combinations.js'
import { valuesBefore, withValues } from '../../protocol/swarmfile/fitted.js'
import { type Genesis, parseGenesis } from '../../protocol/swarmfile/genesis.js'
import type { OuterConfig, RunConfig } from '../../protocol/swarmfile/run-schema.js'
import type { GivenCodecName } from '../../protocol/vectors/codec.js'

/** In a hierarchy, each cluster was a swarm, and reported to an upper swarm after some contributions. */
export interface Hierarchy {
  readonly contributions: number
  /** The weight of the upper theta when a cluster merged it into its own. */
  readonly alpha: number
  /** Whether progress that was not reported at a merge went into the next report. */
  readonly carry: boolean
  /** The codec and the optimizer of the reports. */
  readonly codec: GivenCodecName
  readonly outer: OuterConfig
}

/** No dataset has this hash. */
const noContent = '0'.repeat(64)

/** @throws UserError if the text is no genesis */
export function parseStoredGenesis(text: string): Genesis {
  if (!/"(hierarchy|byShards)":\{/.test(text)) return parseGenesis(text)
  const stored = JSON.parse(text)
  const { heads: _, run: storedRun, data: storedData, ...rest } = stored
  const [{ hierarchy, ...run }, { byShards, ...data }] = [storedRun, storedData]
  if (!isObject(hierarchy ?? byShards)) return parseGenesis(text)
  const genesis = parseGenesis(
    JSON.stringify({ ...rest, run, data: byShards ? { ...data, content: noContent } : data }),
  )
  // Tickets name the hash of the genesis as it was stored. Without a signature, no peer accepts this one.
  const origin = sha256(new TextEncoder().encode(canonicalJson(stored)))
  const continues = { origin, stage: 1, ...genesis.continues, signature: '' }
  return { ...genesis, ...(hierarchy && flattened(genesis, hierarchy)), continues }
}

export const isRetired = ({ continues }: Genesis): boolean => continues?.signature === ''

export const wasReadInParts = (genesis: Genesis): boolean =>
  isRetired(genesis) && genesis.data.content === noContent

/** The upper swarm goes on, with each cluster as one worker. If its clusters cannot aggregate, their optimizer does. */
function flattened({ run, written }: Genesis, { outer, codec }: Hierarchy): Partial<Genesis> {
  const upper: RunConfig = { ...run, outer, compression: { ...run.compression, codec } }
  if (!allows(upper, 'aggregate')) return {}
  const aggregating = withValues(upper, { 'outer.aggregate': true })
  return { run: aggregating, written: valuesBefore(withValues(upper, written), aggregating) }
}
