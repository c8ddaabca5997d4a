// The settings of runs by their dotted keys, and those in which they differ.

import { isObject } from '../../base/records.js'
import type { EventRecord } from '../../protocol/core/reports.js'
import { recordsOf } from '../../protocol/records.js'
import { canonicalJson } from '../../protocol/swarmfile/canonical-json.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { topologyOf } from './topology.js'

/** Values by topic. A topic is absent if a folder does not say. */
export type Settings = Readonly<Record<string, unknown>>

export interface Difference {
  readonly key: string
  /** One for each run. */
  readonly values: readonly string[]
}

export function recordedSettings(records: readonly EventRecord[]): Settings {
  // A resumed run may have another stop rule.
  const {
    config,
    base = null,
    parameters,
    trainTokens,
    program,
  } = recordsOf(records, 'run-started').toReversed()[0]
  const { peers, clusters } = topologyOf(records)
  // `given` only lists other keys.
  const { given: _, ...run } = config as Partial<RunConfig>
  return {
    'base model': base,
    parameters,
    'tokens of the dataset': trainTokens,
    peers: peers.length,
    clusters: clusters.length,
    run,
    skein: program,
  }
}

/** What a swarm file emulates, which is not in the records. */
export const emulatedSettings = (swarm: SwarmFile | null): Settings =>
  swarm === null
    ? {}
    : {
        devices: { ...swarm.devices, count: null },
        slowdown: Object.fromEntries(
          swarm.peers.flatMap(({ name, slowdown }) => (slowdown === 1 ? [] : [[name, slowdown]])),
        ),
        links: { ...swarm.links },
        faults: swarm.faults ?? null,
      }

export function differencesOf(all: readonly Settings[]): readonly Difference[] {
  const topics = new Set(all.flatMap(Object.keys))
  return [...topics].flatMap((topic) => {
    const flat = all.map((settings) =>
      settings[topic] === undefined ? null : new Map(flattened(topic, settings[topic])),
    )
    const known = flat.filter((one) => one !== null)
    return [...new Set(known.flatMap((one) => [...one.keys()]))]
      .filter((key) => known.some((one) => one.get(key) !== known[0].get(key)))
      .sort()
      .map((key) => ({
        key,
        values: flat.map((one) => (one === null ? 'unknown' : (one.get(key) ?? 'not set'))),
      }))
  })
}

function flattened(key: string, value: unknown): [string, string][] {
  if (value === null || value === undefined) return []
  if (isObject(value))
    return Object.entries(value).flatMap(([name, inner]) => flattened(`${key}.${name}`, inner))
  return [[key, typeof value === 'string' ? value.trim() : canonicalJson(value)]]
}
