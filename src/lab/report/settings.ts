// The settings of runs by their dotted keys, and those in which they differ.

import { isObject } from '../../base/records.js'
import { toTwoDigits } from '../../base/statistics.js'
import type { EventRecord, Tuned } from '../../protocol/core/reports.js'
import { recordsOf } from '../../protocol/records.js'
import { canonicalJson } from '../../protocol/swarmfile/canonical-json.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import { group } from '../../protocol/swarmfile/unvalidated.js'
import { longestChoice } from './setup.js'
import { topologyOf } from './topology.js'

/** Values by topic. A topic is absent if a folder does not say. */
export type Settings = Readonly<Record<string, unknown>>

export interface Difference {
  readonly key: string
  /** One for each run. */
  readonly values: readonly string[]
}

export function recordedSettings(records: readonly EventRecord[]): Settings {
  const starts = recordsOf(records, 'run-started')
  const { config, base = null, parameters, trainTokens, program } = starts[starts.length - 1]
  const { peers, clusters } = topologyOf(records)
  // `given` only lists other keys.
  const { given: _, ...run } = config as Partial<RunConfig>
  return {
    'base model': base,
    parameters,
    [datasetTokens]: trainTokens,
    peers: peers.length,
    clusters: clusters.length,
    run: {
      ...run,
      ...chosenIn(run, longestChoice(records)),
      stop: recordsOf(records, 'stop-rule').at(-1)?.stop ?? run.stop,
    },
    resumed: starts.some(({ resumed }) => resumed),
    skein: program,
  }
}

/** The keys in whose place the recipe has chosen. Its estimates are rounded, as no two runs have quite the same. */
function chosenIn({ inner, outer, validation }: Partial<RunConfig>, choice: Tuned | null): Settings {
  if (choice === null) return {}
  const { method, innerRate, localSteps, validateEvery: everyVersions, outer: step } = choice
  return {
    localSteps,
    validation: { ...validation, everyVersions },
    ...(method !== 'loop' && { inner: { ...inner, method, learningRate: toTwoDigits(innerRate) } }),
    ...(step && {
      outer: {
        ...outer,
        learningRate: toTwoDigits(step.rate),
        momentum: toTwoDigits(step.momentum),
        bufferSize: step.bufferSize,
      },
    }),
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

const unknown = Symbol('unknown')

export const differencesOf = (all: readonly Settings[]): readonly Difference[] =>
  [...new Set(all.flatMap(Object.keys))].flatMap((topic) =>
    differencesAt(
      topic,
      all.map((settings) => (settings[topic] === undefined ? unknown : settings[topic])),
      all.map((settings) => settings[topic] !== undefined),
    ),
  )

/** A larger group that only some runs have, such as `run.adapter`, gets one line instead of one for each default. */
const maxKeysListed = 4

/** @param counts for each run, whether its value can make a difference */
function differencesAt(
  key: string,
  values: readonly unknown[],
  counts: readonly boolean[],
): readonly Difference[] {
  const texts = values.map(textOf)
  const own = new Set(texts.filter((_, at) => counts[at])).size > 1 ? [{ key, values: texts }] : []
  const names = [...new Set(values.filter(isObject).flatMap(Object.keys))].sort()
  const isListed =
    names.length > 0 &&
    names.length <= maxKeysListed &&
    values.every((value) => isObject(value) || value == null || value === unknown)
  const inner = names.flatMap((name) =>
    differencesAt(
      `${key}.${name}`,
      values.map((value) => (value === unknown ? value : group(value)[name])),
      isListed ? counts : values.map(isObject),
    ),
  )
  return isListed ? inner : [...own, ...inner]
}

function textOf(value: unknown): string {
  if (value === unknown) return 'unknown'
  if (value === null || value === undefined) return 'not set'
  if (isObject(value)) return 'set'
  return typeof value === 'string' ? value.trim() : canonicalJson(value)
}

/** The name of the setting that gives the size of the training set. */
export const datasetTokens = 'tokens of the dataset'
