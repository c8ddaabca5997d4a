// Compares a run with a swarm file, without the differences that come only from the release that founded it.

import { genesisDifference } from '../../protocol/swarmfile/difference.js'

/** Runs of earlier releases do not list these in `run.given`, even if their swarm file sets them. */
const laterRecipeKeys = ['inner.beta1', 'inner.beta2']

/** Like `genesisDifference`, for two values of `run` as JSON. */
export const runDifference: typeof genesisDifference = (stored, asked, places) =>
  genesisDifference(stored, asked, places, (path, value) => {
    if (path === 'apart') return value ?? 'wait'
    return path === 'given' && Array.isArray(value)
      ? value.filter((key) => !laterRecipeKeys.includes(key))
      : value
  })
