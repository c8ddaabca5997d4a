// Describes what was run: models, data, devices and links, with the differences between rows.

import { basename } from 'node:path'
import { builtinName } from '../../data/corpus/corpus.js'
import { isHubReference } from '../../data/hub/reference.js'
import { ownFile } from '../../peer/join/founding.js'
import type { EventRecord, Tuned } from '../../protocol/core/reports.js'
import { changesIn, type RecordOf, recordsOf, timeOf } from '../../protocol/records.js'
import { checked } from '../../protocol/swarmfile/parse.js'
import { isPrivate } from '../../protocol/swarmfile/private.js'
import type { RunConfig } from '../../protocol/swarmfile/run-schema.js'
import type { SwarmFile } from '../../protocol/swarmfile/schema.js'
import type { StopConfig } from '../../protocol/swarmfile/stop-schema.js'
import { type TimeSpent, timeUses } from '../../protocol/wire/time-spent.js'
import { span } from '../../views/format/clock.js'
import { bytes, count } from '../../views/format/format.js'
import { modelName } from '../../views/format/model-text.js'
import { several } from '../../views/format/numbers.js'
import { recipeText } from '../../views/format/recipe-text.js'
import { bottleneckText, byMachine, percentagesOf } from '../../views/state/bottleneck.js'
import { laterTuned } from '../../views/state/fold.js'
import { maximum } from '../experiments/statistics.js'
import { topologyOf } from './topology.js'

/** Descriptions by topic. */
export type Setup = Readonly<Record<string, string>>

/** Maximum number of different values to list; the table has them all. */
const maxValues = 4

/**
 * @param records of the run
 * @param written its swarm file; null if only the records are known
 */
export function setupOf(records: readonly EventRecord[], written: unknown): Setup {
  const [{ config, parameters, base }] = recordsOf(records, 'run-started')
  const changes = changesIn(records).map(({ stage, version, what }) => [
    `stage ${stage}`,
    `after version ${version}: ${what.join('; ')}`,
  ])
  const rule = recordsOf(records, 'stop-rule').at(-1)
  const { peers, clusters } = topologyOf(records)
  const { swarm } = written === null ? { swarm: null } : checked(written)
  return {
    ...wordsOfRun(
      { ...(config as Partial<RunConfig>), ...(rule && { stop: rule.stop }) },
      parameters,
      base,
      swarm?.run.data.corpus,
    ),
    ...recipeWords(records, config as Partial<RunConfig>),
    ...Object.fromEntries(changes),
    peers: `${peers.length} in ${clusters.length === 1 ? 'one cluster' : `the clusters ${clusters.map(({ name }) => name).join(', ')}`}`,
    ...(swarm !== null && { 'seconds per step': paceWords(swarm), links: linkWords(swarm) }),
  }
}

/** Where the time of a run's machines has gone. */
export function timeWords(records: readonly EventRecord[]): Setup {
  const rows = byMachine(recordsOf(records, 'time-spent').flatMap(({ machines }) => machines))
  const sharesOf = (ms: TimeSpent) => percentagesOf(ms).map((share, at) => `${timeUses[at]} ${share} %`)
  return {
    ...Object.fromEntries(rows.map(({ name, ms }) => [`time of ${name}`, sharesOf(ms).join(', ')])),
    ...(rows.length > 0 && { bottleneck: bottleneckText(rows) }),
  }
}

/** Combines the setups of all runs. If values differ, they are listed side by side, unless there are too many. */
export function commonSetup(setups: readonly Setup[]): Setup {
  const facts = [...new Set(setups.flatMap((setup) => Object.keys(setup)))]
  return Object.fromEntries(
    facts.map((fact) => {
      const values = [...new Set(setups.flatMap((setup) => setup[fact] ?? []))]
      const shown = values.length <= maxValues ? values.join('; or ') : `${values.length} different values`
      return [fact, shown]
    }),
  )
}

/** @param corpus as named in the swarm file, if known */
function wordsOfRun(
  config: Partial<RunConfig>,
  parameters: number,
  base?: string,
  corpus = config.data?.corpus,
): Setup {
  const { model, data, inner, localSteps, recipe, stop, adapter } = config
  if (model === undefined || data === undefined || inner === undefined) return {}
  // For a custom model, `module` is only a long hash. A pretrained one is known by its name.
  const { kind, preset: _, module: _hash, ...sizes } = model
  const changed = Object.entries(base === undefined ? sizes : {}).map(
    ([size, value]) => `${size} ${typeof value === 'object' ? JSON.stringify(value) : value}`,
  )
  const batch = isPrivate({ data })
    ? "a batch of the site's choice"
    : inner.batch === 1
      ? '1 sequence or sample'
      : `${inner.batch} sequences or samples`
  const names = new Set([base ?? kind, modelName(config as RunConfig, base), ...changed])
  return {
    model: `${[...names].join(', ')}: ${count(parameters)} parameters${adapter === undefined ? '' : ' in adapters'}`,
    data: isPrivate({ data })
      ? 'private, a dataset at each site'
      : `${corpusWords(corpus)}, in ${several(data.shards, 'shard')}`,
    ...(recipe === undefined ? { 'local steps per round': `${localSteps}, with ${batch} each` } : { batch }),
    ends: `after ${stopWords(stop ?? {})}`,
  }
}

function recipeWords(records: readonly EventRecord[], { recipe }: Partial<RunConfig>): Setup {
  if (recipe === undefined) return {}
  const choice = longestChoice(records)
  if (choice === null) return { recipe: 'its choices are not in these records' }
  return {
    recipe: `${choice.isOnly ? '' : 'for the longest time, '}${recipeText(choice)}`,
    why: choice.reason,
  }
}

/** What the recipe had in force for the most time, as peers come and go at both ends of a run. */
export function longestChoice(
  records: readonly EventRecord[],
): (Tuned & { readonly isOnly: boolean }) | null {
  const until = timeOf(records.findLast(({ type }) => type !== 'run-started') ?? records[0])
  let latest: RecordOf<'tuned'> | null = null
  const choices: RecordOf<'tuned'>[] = []
  for (const record of recordsOf(records, 'tuned')) {
    latest = laterTuned(latest, record)
    const before = choices.at(-1)
    if (before === undefined || recipeText(before) !== recipeText(latest)) choices.push(latest)
  }
  if (choices.length === 0) return null
  const ends = [...choices.slice(1).map(timeOf), until]
  const spans = choices.map((choice, at) => ends[at] - timeOf(choice))
  return { ...choices[spans.lastIndexOf(maximum(spans))], isOnly: choices.length === 1 }
}

function corpusWords(corpus: string | undefined): string {
  if (corpus === builtinName) return 'the built-in data'
  if (corpus === undefined || corpus === ownFile) return "the founder's own data"
  return isHubReference(corpus) ? corpus : basename(corpus)
}

const stopWords = (stop: StopConfig): string =>
  Object.entries(stop)
    .map(([rule, limit]) => {
      if (limit === 'auto') return 'an automatic number of epochs'
      if (typeof limit === 'string') return `the time until ${limit}`
      if (rule === 'minutes') return span(limit * 60_000)
      if (rule === 'loss') return `a loss of ${limit}`
      return limit === 1 ? `1 ${rule.slice(0, -1)}` : `${rule === 'epochs' ? limit : count(limit)} ${rule}`
    })
    .join(' or ')

function paceWords({ devices, peers }: SwarmFile): string {
  const { secondsPerStep: given = [1], changes, failures } = devices
  const pace = Array.isArray(given)
    ? given.slice(0, peers.length).join(', ')
    : `random, with a median of ${given.median} and a spread of ${given.spread}`
  const fails =
    failures &&
    `each device fails every ${failures.everyMinutes} minutes on average, for ${failures.forSeconds} seconds`
  return [pace, changes.length > 0 && 'changing during the run', fails].filter(Boolean).join('; ')
}

const linkWords = ({ links }: SwarmFile): string =>
  links.length === 0
    ? 'unlimited'
    : links
        .map(({ between, within, perCluster, bytesPerSecond, latencyMs }) => {
          const ends = within === undefined ? `between ${[between].flat().join(' and ')}` : `within ${within}`
          return `${perCluster ? 'for each cluster' : ends} ${bytes(bytesPerSecond)}/s, ${latencyMs} ms`
        })
        .join('; ')
