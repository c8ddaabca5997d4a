// The keys of `run` that its founder fits to the data and to each other. The genesis also keeps them as they were
// written, so that peers with the same swarm file still recognise the run.
import type { RunConfig } from './run-schema.js'

export const fittedKeys = [
  'data.classes',
  'data.documentMask',
  'data.homeSteps',
  'data.shards',
  'data.template',
  'inner.batch',
  'inner.beta1',
  'inner.method',
  'inner.minLearningRate',
  'inner.overlap',
  'inner.promptDropout',
  'inner.replay',
  'inner.split',
  'inner.warmupSteps',
  'inner.weightDecay',
  'model.context',
  'outer.aggregate',
  'outer.bufferSize',
] as const

/** Null for a key that is not set. */
export type FittedValues = Partial<Record<(typeof fittedKeys)[number], number | string | boolean | null>>

type Groups = Readonly<Record<string, Readonly<Record<string, number | string | boolean | undefined>>>>

export function withValues(run: RunConfig, values: FittedValues = {}): RunConfig {
  const groups = { ...(run as unknown as Groups) }
  for (const [path, value] of Object.entries(values)) {
    const [group, key] = path.split('.')
    const { [key]: _, ...others } = groups[group]
    groups[group] = value === null ? others : { ...others, [key]: value }
  }
  return groups as unknown as RunConfig
}

/** The values of `written` that differ from those of `fitted`. */
export function valuesBefore(written: RunConfig, fitted: RunConfig): FittedValues {
  const changed = fittedKeys.flatMap((path) => {
    const [group, key] = path.split('.')
    const [was, is] = [written, fitted].map((run) => (run as unknown as Groups)[group][key])
    return was === is ? [] : [[path, was ?? null]]
  })
  return Object.fromEntries(changed)
}
