// Runs whose trainer is another process: a user's own loop, or transformers.
import type { ModelChoice } from './model-schema.js'

interface Run {
  readonly model: Pick<ModelChoice, 'kind'>
}

/** Whether each peer's own program brings model, data and inner optimizer. */
export const isLoop = ({ model }: Run): boolean => model.kind === 'loop'

export const isExternal = ({ model }: Run): boolean => model.kind === 'loop' || model.kind === 'transformers'
