// Why the recipe chose what it did, in words.

import { isLoop } from '../swarmfile/external.js'
import { pacingOf } from './pacing.js'
import { lengthOf, type RunFacts, type Tuning } from './tuning.js'
import { machinesOf, sharesOf } from './worker-weights.js'

export function reasonFor({ localSteps, split, epochFactor }: Tuning, facts: RunFacts): string {
  const { run, workers, horizon, isWarm, newData } = facts
  const shares = sharesOf(workers, localSteps)
  const late = shares.filter((share) => share === 0).length
  const length = Number(lengthOf(horizon, localSteps).toPrecision(2))
  const { given = [] } = run
  const [many, foremost, one] =
    pacingOf(run) === 'quotas' ? ['datasets', 'largest', 'dataset'] : ['workers', 'fastest', 'machine']
  const start = isWarm ? 'from a model with nothing to forget' : 'from scratch'
  return [
    workers.length <= 1
      ? 'one worker trains alone'
      : split !== undefined
        ? `${workers.length} workers split a batch of ${split.globalBatch} times a single machine's`
        : `${workers.length} ${many} count as ${machinesOf(shares).toFixed(1)} of the ${foremost}`,
    ...(late > 0 ? [`${late} of them on a link too slow for these rounds`] : []),
    ...(epochFactor ? [`about ${epochFactor} times the epochs, to make up for long rounds`] : []),
    ...(isLoop(run) ? [] : [newData === undefined ? start : `a fine-tune on ${newData}`]),
    horizon === null
      ? 'no end in sight'
      : `about ${length} step${length === 1 ? '' : 's'} in all on the ${foremost} ${one}`,
    ...(given.length > 0 ? [`you set ${given.map((key) => `run.${key}`).join(', ')}`] : []),
  ].join('; ')
}
